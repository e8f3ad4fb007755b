import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { fixedRandom } from '../../apiserver/generated.ts'
import {
  idleSetting,
  isWorkload,
  listControllerRequests,
} from '../../apiserver/input/controllers.ts'
import { splitFieldPath } from '../../apiserver/input/objects.ts'
import {
  isSettled,
  planRollout,
  type Rollout,
  UNCHANGED_WORKLOAD,
} from '../../apiserver/input/rollout.ts'
import { RESOURCE_QUOTA } from '../../apiserver/kinds/plugins/resource-quota.ts'
import { StatusError } from '../../apiserver/status.ts'
import type { ChainRequest } from '../../apiserver/types.ts'
import { toWrittenFields } from '../attribution/written.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { ClusterView } from '../cluster/views.ts'
import type { JudgedRequest, PolicyJudgement } from '../ports.ts'
import type { FailingField } from '../report.ts'
import { combineVerdicts } from './assumed.ts'
import { createFinding, createTrackingContext, SERVER_LABEL } from './context.ts'
import { UNKNOWN_REMOVAL, withWatches } from './guesses.ts'
import { watchParams } from './placeholders.ts'
import { PolicyJudge } from './policy.ts'
import { PolicySelector } from './selection.ts'
import { getAdmitted, type ScanServer, type ServedRequest, withCatalog } from './server.ts'
import { ObjectVerdicts } from './verdicts.ts'

type Hear = (judgement: PolicyJudgement, via?: string) => void

/** Where and why a workload was not followed as far as its Pod. */
interface DeadEnd extends FailingField {
  message: string
}

interface JudgedManifest {
  verdicts: ObjectVerdicts
  asked: JudgedRequest | undefined
  deadEnd?: DeadEnd | undefined
  assumptions?: readonly string[]
}

type JudgedCluster = ClusterView & Pick<ScanCluster, 'images' | 'policies' | 'flux'>

/** What stays the same on the way from a workload down to its Pods. */
interface Following {
  rollout: Rollout
  asks: JudgedRequest['asks']
}

export interface JudgeSettings {
  now: number
  hasControllers: boolean
  isForBaseline: boolean
}

/** Evaluates every policy on a manifest, and on the objects that controllers create from it. */
export class ManifestJudge {
  readonly #cluster: JudgedCluster
  readonly #server: ScanServer
  readonly #settings: JudgeSettings
  readonly #selector: PolicySelector
  readonly #names: ReadonlySet<string>

  constructor(cluster: JudgedCluster, server: ScanServer, settings: JudgeSettings) {
    this.#cluster = cluster
    this.#server = server
    this.#settings = settings
    this.#selector = new PolicySelector(cluster.applied)
    this.#names = new Set(cluster.policies.map(({ name }) => name))
  }

  /** `alternatives` are the same manifest under the other CRDs that it may have. */
  async judge(
    served: ServedRequest,
    alternatives: readonly ServedRequest[],
  ): Promise<JudgedManifest> {
    const judged = await this.#judge(served)
    if (served.assumed === undefined) return judged
    const all = [judged.verdicts]
    for (const each of alternatives) all.push((await this.#judge(each)).verdicts)
    return { ...judged, verdicts: combineVerdicts(all) }
  }

  async #judge(served: ServedRequest): Promise<JudgedManifest> {
    const verdicts = new ObjectVerdicts(this.#settings.isForBaseline)
    const hear: Hear = (judgement, via) => verdicts.add(judgement, via)
    const asked = await this.#ask(served, (policy) => this.#names.has(policy), hear)
    if (asked === undefined) {
      const reason = `the object ${describeStop(served)}`
      for (const policy of this.#names) hear({ verdict: 'skip', policy, reason })
      return { verdicts, asked }
    }
    const asks = (policy: string) =>
      this.#names.has(policy) && (this.#settings.isForBaseline || !verdicts.refusing.has(policy))
    // Follow a refused workload too: its finding may be suppressed, and must not hide its Pod's.
    const followed = await this.#rollOut(asked.request.object, served, asks, hear)
    if (served.afresh) await this.#askAfresh(served, served.afresh, verdicts)
    return { verdicts, asked, ...followed }
  }

  /** Follows a workload to the Pods that this write starts, and charges their quota. */
  async #rollOut(
    owner: JsonObject | null,
    served: ServedRequest,
    asks: JudgedRequest['asks'],
    hear: Hear,
  ): Promise<Pick<JudgedManifest, 'deadEnd' | 'assumptions'>> {
    if (owner === null || !this.#settings.hasControllers || !isWorkload(owner)) return {}
    const { ledger } = this.#server
    const rollout = planRollout(owner, served.isOldKnown ? served.seen?.oldObject : undefined)
    const { mark } = ledger
    let isRefused = false
    ledger.beginRollout(rollout)
    const deadEnd = await this.#follow(owner, served, { rollout, asks }, (judgement, via) => {
      isRefused ||= judgement.verdict === 'fail' && judgement.policy === SERVER_LABEL.name
      hear(judgement, via)
    })
    if (isRefused || rollout.isScheduled) ledger.cancel(ledger.listSince(mark))
    const unchanged = isSettled(rollout) && !deadEnd ? [UNCHANGED_WORKLOAD] : []
    return { deadEnd, assumptions: [...unchanged, ...ledger.listAssumptions(owner, rollout)] }
  }

  /**
   * Helm and server-side apply remove fields they once wrote. A policy that this affects is
   * unknown.
   */
  async #askAfresh(
    served: ServedRequest,
    sent: ChainRequest,
    verdicts: ObjectVerdicts,
  ): Promise<void> {
    const object = (await this.#server.serve({ ...served, sent })).seen?.object
    if (!object || served.seen === undefined) return
    const decided = new Set(
      verdicts.findings
        .filter(({ finding }) => finding.verdict !== 'warn')
        .map(({ finding }) => finding.policy),
    )
    const asks = (policy: string) => this.#names.has(policy) && !decided.has(policy)
    const hear: Hear = (judgement, via) => {
      if (judgement.verdict !== 'fail' || decided.has(judgement.policy)) return
      // The quota already includes the Pods of the update itself.
      if (judgement.check === RESOURCE_QUOTA.name) return
      const fields = judgement.fields.map(({ path }) => ({ path }))
      const message = `${UNKNOWN_REMOVAL}: ${judgement.message}`
      verdicts.add({ ...judgement, verdict: 'unknown', message, fields }, via)
    }
    await this.#ask({ ...served, findings: [], seen: { ...served.seen, object } }, asks, hear)
    const { ledger } = this.#server
    const { mark } = ledger
    await this.#rollOut(object, served, asks, hear)
    ledger.cancel(ledger.listSince(mark))
  }

  async #ask(
    served: ServedRequest,
    asks: JudgedRequest['asks'],
    hear: Hear,
  ): Promise<JudgedRequest | undefined> {
    const { seen, written, isUserKnown, isOldKnown, placeholders } = served
    for (const finding of served.findings) hear(finding)
    for (const each of served.mutations) if (asks(each.policy)) hear(each)
    if (seen === undefined) return undefined
    const { chain, images, flux } = this.#cluster
    const context = createTrackingContext(
      withCatalog(chain.cluster, served.assumed),
      this.#settings.now,
    )
    const watch: JudgedRequest['watch'] = (request, markUnknown) =>
      withWatches(request, served, { cluster: chain.cluster, markUnknown })
    const { judgements = [], pinned } =
      (images &&
        (await images.judge({ request: seen, context, isUserKnown, isOldKnown, asks, watch }))) ??
      {}
    const request = pinned ? { ...seen, object: pinned } : seen
    const guarded = withWatches(request, served, context)
    const { invocations, settled } = this.#selector.select(guarded, served, context)
    const due = invocations.filter(({ policy }) => asks(policy.name))
    const matched = settled.filter(({ policy }) => asks(policy))
    const judge = new PolicyJudge(guarded, written, context)
    try {
      for (const invocation of due) {
        const params =
          invocation.params && watchParams(invocation.params, flux, context.markUnknown)
        const watched = params === invocation.params ? invocation : { ...invocation, params }
        for (const each of judge.judge(watched)) hear(each)
      }
    } catch (thrown) {
      if (!(thrown instanceof StatusError)) throw thrown
      hear(createFinding(SERVER_LABEL, 'unknown', 'policies', thrown.message))
    }
    for (const each of matched) hear(each)
    for (const each of judgements) {
      const placed = withFields(each, (fields) =>
        toWrittenFields(fields, seen.object ?? {}, written),
      )
      hear(placeholders?.revisePolicy(placed) ?? placed)
    }
    return { request, context, isUserKnown, asks, watch }
  }

  async #follow(
    owner: JsonObject | null,
    { written, placeholders }: ServedRequest,
    following: Following,
    hear: Hear,
  ): Promise<DeadEnd | undefined> {
    if (owner === null) return undefined
    const { rollout, asks } = following
    let deadEnd = idleAt(owner)
    const view = {
      cluster: this.#cluster.chain.cluster,
      startedAt: this.#settings.now,
      random: fixedRandom(),
    }
    for (const { request: sent, object, template } of listControllerRequests(
      { object: owner },
      view,
      rollout,
    )) {
      const inOwner = (fields: readonly FailingField[]) =>
        toWrittenFields(
          fields.map((each) => inTemplate(each, template, owner)),
          owner,
          written,
        )
      const kind = stringAt(object, 'kind')
      const passOn: Hear = (judgement, via = kind) => hear(withFields(judgement, inOwner), via)
      const request = {
        sent,
        written: object,
        placeholders: placeholders?.inTemplate(splitFieldPath(template, owner)),
        isUserKnown: true,
        isOldKnown: true,
      }
      const served = await this.#server.serve(request)
      const asked = await this.#ask(served, asks, passOn)
      await this.#server.ledger.chargeReplicas(sent, rollout, async (replica) => {
        if (replica === undefined) return getAdmitted(served)
        const again = await this.#server.serve(request)
        for (const each of again.findings.filter(({ verdict }) => verdict === 'fail'))
          passOn({ ...each, message: `${each.message} (${replica})` })
        return getAdmitted(again)
      })
      const inner = asked
        ? await this.#follow(asked.request.object, served, following, passOn)
        : {
            path: [],
            message: `no policy was evaluated for this workload's ${kind}: it ${describeStop(served)}`,
          }
      if (inner) deadEnd = { ...inner, path: inTemplate(inner, template, owner).path }
    }
    return deadEnd
  }
}

function describeStop({ isMutationUnknown }: ServedRequest): string {
  return isMutationUnknown
    ? 'may be mutated in a way that is not known'
    : 'is refused before the policies run'
}

function idleAt(workload: JsonObject): DeadEnd | undefined {
  const setting = idleSetting(workload)
  if (setting === undefined) return undefined
  const [field, value] = setting
  const message = `no policy was evaluated for this workload's Pods: with "${field}: ${value}" it creates none`
  return { path: ['spec', field], message }
}

function withFields(
  judgement: PolicyJudgement,
  change: (fields: readonly FailingField[]) => readonly FailingField[],
): PolicyJudgement {
  return 'fields' in judgement ? { ...judgement, fields: change(judgement.fields) } : judgement
}

function inTemplate(field: FailingField, template: string, owner: JsonObject): FailingField {
  const { path } = field
  // A controller ignores the namespace of a template.
  if (path[0] === 'metadata' && path[1] === 'namespace') return field
  // A ReplicaSet has the spec of its Deployment, but the labels of its Pods.
  const isPodLabel = template === '' && path[0] === 'metadata' && path[1] === 'labels'
  return {
    ...field,
    path: [...splitFieldPath(isPodLabel ? 'spec.template' : template, owner), ...path],
  }
}
