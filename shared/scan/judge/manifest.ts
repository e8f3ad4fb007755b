import type { RequestAttributes } from '../../chain/context.ts'
import { stringAt } from '../../chain/fields.ts'
import { fixedRandom } from '../../chain/generated.ts'
import { controllerRequests } from '../../chain/input/controllers.ts'
import { stepsOf } from '../../chain/input/objects.ts'
import { StatusError } from '../../chain/status.ts'
import type { JsonObject } from '../../json.ts'
import { asWritten } from '../blame/written.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { JudgedRequest, PolicyJudgement } from '../ports.ts'
import type { FaultyField } from '../report.ts'
import { type DoubtingContext, doubtingContext } from './context.ts'
import { findingOf, SERVER_LABEL } from './finding.ts'
import { CLIENT_DOUBT, guessedFields, OLD_DOUBT, USER_DOUBT } from './guesses.ts'
import { PolicyJudge } from './policy.ts'
import { PolicySelector } from './selection.ts'
import type { ScanServer, ServedRequest } from './server.ts'
import { ObjectVerdicts } from './verdicts.ts'
import { watched, withWatchedFields } from './watch.ts'

type Hear = (judgement: PolicyJudgement, via?: string) => void

/** Asks every policy about a manifest, and about the objects that controllers make of it. */
export class ManifestJudge {
  readonly #cluster: ScanCluster
  readonly #server: ScanServer
  readonly #settings: { now: number; hasControllers: boolean }
  readonly #selector: PolicySelector
  readonly #names: ReadonlySet<string>

  constructor(
    cluster: ScanCluster,
    server: ScanServer,
    settings: { now: number; hasControllers: boolean },
  ) {
    this.#cluster = cluster
    this.#server = server
    this.#settings = settings
    this.#selector = new PolicySelector(cluster.applied)
    this.#names = new Set(cluster.policies.map(({ name }) => name))
  }

  async judge(
    served: ServedRequest,
  ): Promise<{ verdicts: ObjectVerdicts; asked: JudgedRequest | undefined }> {
    const verdicts = new ObjectVerdicts()
    const hear: Hear = (judgement, via) => verdicts.add(judgement, via)
    const asked = await this.#ask(served, (policy) => this.#names.has(policy), hear)
    if (asked === undefined) {
      const reason = 'the object does not get as far as the policies'
      for (const policy of this.#names) hear({ verdict: 'skip', policy, reason })
    } else if (this.#settings.hasControllers) {
      // Even if the workload is refused: that finding may be waived, and must not hide its Pod's.
      const asks = (policy: string) => this.#names.has(policy) && !verdicts.refusing.has(policy)
      await this.#follow(asked.request.object, served.written, asks, hear)
    }
    return { verdicts, asked }
  }

  async #ask(
    served: ServedRequest,
    asks: JudgedRequest['asks'],
    hear: Hear,
  ): Promise<JudgedRequest | undefined> {
    const { seen, written, isUserKnown, isOldKnown } = served
    for (const finding of served.findings) hear(finding)
    if (seen === undefined) return undefined
    const { chain, images } = this.#cluster
    const context = doubtingContext(chain.cluster, this.#settings.now)
    const watch: JudgedRequest['watch'] = (request, doubt) =>
      withWatches(request, served, { ...context, doubt })
    const { judgements = [], pinned } =
      (images &&
        (await images.judge({ request: seen, context, isUserKnown, isOldKnown, asks, watch }))) ??
      {}
    const request = pinned ? { ...seen, object: pinned } : seen
    const guarded = withWatches(request, served, context)
    const { invocations, settled } = this.#selector.select(guarded, served.isOldKnown, context)
    const due = invocations.filter(({ policy }) => asks(policy.name))
    const matched = settled.filter(({ policy }) => asks(policy))
    const judge = new PolicyJudge(guarded, written, context)
    try {
      for (const invocation of due) for (const each of judge.judge(invocation)) hear(each)
    } catch (thrown) {
      if (!(thrown instanceof StatusError)) throw thrown
      hear(findingOf(SERVER_LABEL, 'unknown', 'policies', thrown.message))
    }
    for (const each of matched) hear(each)
    for (const each of judgements)
      hear(withFields(each, (fields) => asWritten(fields, seen.object ?? {}, written)))
    return { request, context, isUserKnown, asks }
  }

  async #follow(
    owner: JsonObject | null,
    written: JsonObject,
    asks: JudgedRequest['asks'],
    hear: Hear,
  ): Promise<void> {
    if (owner === null) return
    const view = {
      cluster: this.#cluster.chain.cluster,
      startedAt: this.#settings.now,
      random: fixedRandom(),
    }
    for (const { request: sent, object, template } of controllerRequests({ object: owner }, view)) {
      const inOwner = (fields: readonly FaultyField[]) =>
        asWritten(
          fields.map((each) => inTemplate(each, template, owner)),
          owner,
          written,
        )
      const kind = stringAt(object, 'kind')
      const passOn: Hear = (judgement, via = kind) => hear(withFields(judgement, inOwner), via)
      const served = await this.#server.serve({
        sent,
        written: object,
        isUserKnown: true,
        isOldKnown: true,
      })
      const asked = await this.#ask(served, asks, passOn)
      await this.#follow(asked?.request.object ?? null, object, asks, passOn)
    }
  }
}

function withWatches(
  request: RequestAttributes,
  { written, isUserKnown, isOldKnown }: ServedRequest,
  { cluster, doubt }: DoubtingContext,
): RequestAttributes {
  const { user, object, oldObject, options } = request
  const whole = <Value extends object>(value: Value, text: string) =>
    watched(
      value,
      () => true,
      () => doubt(text),
    )
  return {
    ...request,
    user: isUserKnown ? user : whole(user, USER_DOUBT),
    object: object && withWatchedFields(object, guessedFields(request, written, cluster), doubt),
    options:
      options &&
      watched(
        options,
        (key) => key.startsWith('field'),
        () => doubt(CLIENT_DOUBT),
      ),
    oldObject: isOldKnown ? oldObject : oldObject && whole(oldObject, OLD_DOUBT),
  }
}

function withFields(
  judgement: PolicyJudgement,
  change: (fields: readonly FaultyField[]) => readonly FaultyField[],
): PolicyJudgement {
  return 'fields' in judgement ? { ...judgement, fields: change(judgement.fields) } : judgement
}

function inTemplate(field: FaultyField, template: string, owner: JsonObject): FaultyField {
  const { path } = field
  // A ReplicaSet has the spec of its Deployment, but the labels of its Pods.
  const isPodLabel = template === '' && path[0] === 'metadata' && path[1] === 'labels'
  return { ...field, path: [...stepsOf(isPodLabel ? 'spec.template' : template, owner), ...path] }
}
