import { type JsonObject, stringifyJson } from '../../../json.ts'
import { listAddedImages, listPinnedTexts } from '../../../seal/added-digests.ts'
import { RESOURCE_QUOTA } from '../../apiserver/kinds/plugins/resource-quota.ts'
import type { PolicyInvocation } from '../../apiserver/policies/select.ts'
import { StatusError } from '../../apiserver/status.ts'
import type { ChainRequest } from '../../apiserver/types.ts'
import { grouped } from '../../grouped.ts'
import { toWrittenFields } from '../attribution/written.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { ClusterView } from '../cluster/views.ts'
import type { JudgedRequest, PolicyJudgement } from '../ports.ts'
import { combineVerdicts } from './assumed.ts'
import {
  createFinding,
  createTrackingContext,
  SERVER_LABEL,
  type TrackingContext,
} from './context.ts'
import { reviseForDigests } from './digests.ts'
import { describeStop, type Followed, type Hear, PodFollower, withFields } from './follow.ts'
import { UNKNOWN_REMOVAL, withWatches } from './guesses.ts'
import { watchParams } from './placeholders.ts'
import { PolicyJudge } from './policy.ts'
import { PolicySelector } from './selection.ts'
import { type ScanServer, type ServedRequest, withCatalog } from './server.ts'
import { ObjectVerdicts } from './verdicts.ts'

export interface JudgedManifest extends Followed {
  verdicts: ObjectVerdicts
  asked: JudgedRequest | undefined
}

type JudgedCluster = ClusterView & Pick<ScanCluster, 'kyverno' | 'policies' | 'flux'>

type TrackedRequest = JudgedRequest & { context: TrackingContext }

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
  readonly #follower: PodFollower
  readonly #names: ReadonlySet<string>

  constructor(cluster: JudgedCluster, server: ScanServer, settings: JudgeSettings) {
    this.#cluster = cluster
    this.#server = server
    this.#settings = settings
    this.#selector = new PolicySelector(cluster.applied)
    this.#follower = new PodFollower(cluster, server, settings, (...all) => this.#ask(...all))
    this.#names = new Set(cluster.policies.map(({ name }) => name))
  }

  /** `alternatives` are the same manifest under the other CRDs that it may have. */
  async judge(
    served: ServedRequest,
    alternatives: readonly ServedRequest[],
  ): Promise<JudgedManifest> {
    const judged = await this.#judge(served)
    const { asked } = judged
    if (served.assumed === undefined && !asked?.request.resource.kind.custom) return judged
    const all = [judged.verdicts]
    for (const each of alternatives) all.push((await this.#judge(each)).verdicts)
    const verdicts = served.assumed
      ? combineVerdicts(all, this.#settings.isForBaseline)
      : judged.verdicts
    // The Pods are the same under every CRD, so they are judged and charged once.
    const followed = await this.#follower.rollOutCustom(
      asked?.request.object ?? null,
      served,
      this.#selectForPods(verdicts),
      (judgement, via) => verdicts.add(judgement, via),
    )
    return { asked, verdicts, ...followed }
  }

  #selectForPods({ refusing }: ObjectVerdicts): JudgedRequest['asks'] {
    return (policy) =>
      this.#names.has(policy) && (this.#settings.isForBaseline || !refusing.has(policy))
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
    const asks = this.#selectForPods(verdicts)
    // Follow a refused workload too: its finding may be suppressed, and must not hide its Pod's.
    const followed = await this.#follower.rollOut(
      asked.request.object,
      { ...served, addedImages: asked.addedImages },
      asks,
      hear,
    )
    if (served.afresh) await this.#askAfresh(served, served.afresh, verdicts)
    return { verdicts, asked, ...followed }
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
    await this.#follower.rollOut(object, served, asks, hear)
    ledger.cancel(ledger.listSince(mark))
  }

  async #ask(
    served: ServedRequest,
    asks: JudgedRequest['asks'],
    hear: Hear,
  ): Promise<JudgedRequest | undefined> {
    const { seen, isUserKnown, isOldKnown } = served
    for (const finding of served.findings) hear(finding)
    for (const each of served.mutations) if (asks(each.policy)) hear(each)
    if (seen === undefined) return undefined
    const { chain, kyverno } = this.#cluster
    const watch: JudgedRequest['watch'] = (request, markUnknown) =>
      withWatches(request, served, { cluster: chain.cluster, markUnknown })
    const start = (object: JsonObject | null, asks: JudgedRequest['asks']): TrackedRequest => {
      const context = createTrackingContext(
        withCatalog(chain.cluster, served.assumed),
        this.#settings.now,
      )
      return {
        request: object === seen.object ? seen : { ...seen, object },
        context,
        isUserKnown,
        isOldKnown,
        asks,
        watch,
        addedImages: served.addedImages,
      }
    }
    const first = start(seen.object, asks)
    const { judgements: own = [], pinned, guessed } = (await kyverno?.judge(first)) ?? {}
    const asked = pinned ? { ...first, request: { ...seen, object: pinned } } : first
    const { judgements, due } = this.#validate(asked, served, own)
    const { object } = asked.request
    const addedImages = [
      ...(served.addedImages ?? []),
      ...((guessed ?? pinned) ? listAddedImages(seen.object, guessed ?? object) : []),
    ]
    const added = listPinnedTexts(addedImages.length > 0 ? object : null).filter((image) =>
      addedImages.includes(image),
    )
    const revised =
      kyverno && object && (guessed || added.length > 0)
        ? reviseForDigests(judgements, {
            ...{ object, added, guessed, hasRegistry: kyverno.hasRegistry },
            sources: new Map(listSources(due)),
            evaluate: (other, isWanted) => {
              const again = start(other, (policy) => asks(policy) && isWanted(policy))
              return this.#validate(again, served, []).judgements
            },
          })
        : judgements
    for (const each of revised) hear(each)
    return { ...asked, addedImages }
  }

  /** Evaluates the ValidatingAdmissionPolicies, and adds the results of the project's `own` policies. */
  #validate(
    { request, context, asks }: TrackedRequest,
    served: ServedRequest,
    own: readonly PolicyJudgement[],
  ): { judgements: PolicyJudgement[]; due: PolicyInvocation[] } {
    const { seen, written, placeholders } = served
    const guarded = withWatches(request, served, context)
    const { invocations, settled } = this.#selector.select(guarded, served, context)
    const due = invocations.filter(({ policy }) => asks(policy.name))
    const judge = new PolicyJudge(guarded, written, context)
    const judgements: PolicyJudgement[] = []
    try {
      for (const invocation of due) {
        const params =
          invocation.params &&
          watchParams(invocation.params, this.#cluster.flux, context.markUnknown)
        const watched = params === invocation.params ? invocation : { ...invocation, params }
        judgements.push(...judge.judge(watched))
      }
    } catch (thrown) {
      if (!(thrown instanceof StatusError)) throw thrown
      judgements.push(createFinding(SERVER_LABEL, 'unknown', 'policies', thrown.message))
    }
    judgements.push(...settled.filter(({ policy }) => asks(policy)))
    for (const each of own) {
      const placed = withFields(each, (fields) =>
        toWrittenFields(fields, seen?.object ?? {}, written),
      )
      judgements.push(placeholders?.revisePolicy(placed) ?? placed)
    }
    return { judgements, due }
  }
}

/** The spec of each policy, with the parameters of all its bindings. */
function listSources(due: readonly PolicyInvocation[]): [string, string][] {
  return [...grouped(due, ({ policy }) => policy.name)].map(([name, same]) => [
    name,
    stringifyJson([same[0].policy.spec, ...same.map(({ params }) => params)]),
  ])
}
