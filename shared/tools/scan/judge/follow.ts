import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { isPolicyKind } from '../../../policy/document/kinds.ts'
import { isImagePolicy } from '../../../policy/types.ts'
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
import { toWrittenFields } from '../attribution/written.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { JudgedRequest, PolicyJudgement } from '../ports.ts'
import { API_SERVER, type FailingField } from '../report.ts'
import { type PodPlan, planCustomPods } from './custom/pods.ts'
import { findCustomPods } from './custom/templates.ts'
import { getAdmitted, type ScanServer, type ServedRequest } from './server.ts'

export type Hear = (judgement: PolicyJudgement, via?: string) => void

type Asks = JudgedRequest['asks']

/** Evaluates the policies on a request. Undefined if the request does not reach them. */
type Ask = (served: ServedRequest, asks: Asks, hear: Hear) => Promise<JudgedRequest | undefined>

type FollowedCluster = Pick<ScanCluster, 'chain' | 'policies'>

interface FollowSettings {
  now: number
  hasControllers: boolean
}

/** Where and why a workload was not followed as far as its Pod. */
interface DeadEnd extends FailingField {
  message: string
}

export interface Followed {
  deadEnd?: DeadEnd | undefined
  assumptions?: readonly string[]
  /** True if the update leaves the workload's Pods as they are. */
  isUnchanged?: boolean
  /** Present for a custom resource of which Pods are made. */
  customPods?: {
    /** The policies that one of its Pods passed. */
    passed: readonly string[]
    /** True if it has Pods that were not judged, because only its operator knows them. */
    hasOthers: boolean
  }
}

/** Follows a workload to the Pods that a write starts, and charges their quota. */
export class PodFollower {
  readonly #cluster: FollowedCluster
  readonly #server: ScanServer
  readonly #settings: FollowSettings
  readonly #ask: Ask

  constructor(cluster: FollowedCluster, server: ScanServer, settings: FollowSettings, ask: Ask) {
    this.#cluster = cluster
    this.#server = server
    this.#settings = settings
    this.#ask = ask
  }

  rollOut(
    owner: JsonObject | null,
    served: ServedRequest,
    asks: Asks,
    hear: Hear,
  ): Followed | Promise<Followed> {
    if (owner === null || !this.#settings.hasControllers || !isWorkload(owner)) return {}
    const rollout = planRollout(owner, served.isOldKnown ? served.seen?.oldObject : undefined)
    return this.#start(owner, served, this.#plan(owner, rollout), asks, hear)
  }

  /** Follows each whole Pod template of a custom resource. */
  async rollOutCustom(
    owner: JsonObject | null,
    served: ServedRequest,
    asks: Asks,
    hear: Hear,
  ): Promise<Followed> {
    const found = owner && findCustomPods(owner)
    if (!found) return {}
    let { hasOthers } = found
    const passed: string[] = []
    const all: Followed[] = []
    const listen: Hear = (judgement, via) => {
      if (judgement.verdict === 'pass') passed.push(judgement.policy)
      hear(judgement, via)
    }
    for (const path of this.#settings.hasControllers ? found.templates : []) {
      const plan = planCustomPods(owner, path, served, this.#createView())
      if (plan) all.push(await this.#start(owner, served, plan, asks, listen))
      else hasOthers = true
    }
    return {
      deadEnd: all.find(({ deadEnd }) => deadEnd)?.deadEnd,
      assumptions: all.flatMap(({ assumptions = [] }) => assumptions),
      isUnchanged: all.some(({ isUnchanged }) => isUnchanged),
      customPods: { passed, hasOthers },
    }
  }

  #createView() {
    const { chain } = this.#cluster
    return { cluster: chain.cluster, startedAt: this.#settings.now, random: fixedRandom() }
  }

  #plan(workload: JsonObject, rollout: Rollout): PodPlan {
    const requests = listControllerRequests({ object: workload }, this.#createView(), rollout)
    return { workload, rollout, requests }
  }

  async #start(
    owner: JsonObject,
    served: ServedRequest,
    plan: PodPlan,
    asks: Asks,
    hear: Hear,
  ): Promise<Followed> {
    const { rollout, assumption } = plan
    const { ledger } = this.#server
    const { mark } = ledger
    let isRefused = false
    ledger.beginRollout(rollout)
    const deadEnd = await this.#follow(owner, served, plan, asks, (judgement, via) => {
      isRefused ||= judgement.verdict === 'fail' && judgement.policy === API_SERVER
      hear(judgement, via)
    })
    if (isRefused || rollout.isScheduled) ledger.cancel(ledger.listSince(mark))
    const isUnchanged = isSettled(rollout) && !deadEnd
    const assumptions = ledger.listAssumptions(owner, rollout)
    if (isUnchanged) assumptions.unshift(UNCHANGED_WORKLOAD)
    if (assumption) assumptions.push(assumption)
    return { deadEnd, assumptions, isUnchanged }
  }

  async #follow(
    owner: JsonObject,
    { written, placeholders, addedImages }: ServedRequest,
    { workload, rollout, requests }: PodPlan,
    asks: Asks,
    hear: Hear,
  ): Promise<DeadEnd | undefined> {
    let deadEnd = idleAt(workload)
    for (const { request: sent, object, template, open } of requests) {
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
        ...open,
      }
      const served = { ...(await this.#server.serve(request)), addedImages }
      const asked = await this.#ask(served, asks, this.#withUnknownImages(served, passOn))
      await this.#server.ledger.chargeReplicas(sent, rollout, async (replica) => {
        if (replica === undefined) return getAdmitted(served)
        const again = await this.#server.serve(request)
        for (const each of again.findings.filter(({ verdict }) => verdict === 'fail'))
          passOn({ ...each, message: `${each.message} (${replica})` })
        return getAdmitted(again)
      })
      const created = asked?.request.object
      const inner = created
        ? await this.#follow(created, served, this.#plan(created, rollout), asks, passOn)
        : {
            path: [],
            message: `no policy was evaluated for this workload's ${kind}: it ${describeStop(served)}`,
          }
      if (inner) deadEnd = { ...inner, path: inTemplate(inner, template, owner).path }
    }
    return deadEnd
  }

  /** An image policy reads the images through the engine, which no watch sees. */
  #withUnknownImages({ unknownImages }: ServedRequest, hear: Hear): Hear {
    const message = unknownImages?.[0]?.unknownReason
    if (unknownImages === undefined || message === undefined) return hear
    const fields = unknownImages.map(({ parent }) => ({ path: [...parent, 'image'] }))
    const told = new Set<string>()
    return (judgement) => {
      const { policy, verdict } = judgement
      const kind = this.#cluster.policies.find(({ name }) => name === policy)?.kind ?? ''
      if (verdict === 'skip' || !isPolicyKind(kind) || !isImagePolicy({ kind }))
        return hear(judgement)
      if (!told.has(policy)) hear({ verdict: 'unknown', policy, check: 'images', message, fields })
      told.add(policy)
    }
  }
}

export function describeStop({ isMutationUnknown, isNotModelled }: ServedRequest): string {
  if (isNotModelled) return 'uses a feature of Kubernetes that is not modelled'
  return isMutationUnknown
    ? 'may be mutated in a way that is not known'
    : 'is rejected by the API server before the policies run'
}

function idleAt(workload: JsonObject): DeadEnd | undefined {
  const setting = idleSetting(workload)
  if (setting === undefined) return undefined
  const [field, value] = setting
  const message = `no policy was evaluated for this workload's Pods: with "${field}: ${value}" it creates none`
  return { path: ['spec', field], message }
}

export function withFields(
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
