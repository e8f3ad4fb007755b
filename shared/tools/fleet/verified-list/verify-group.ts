import type { CallNode } from '../../../cel/ast.ts'
import type { AppliedPolicy, Engine } from '../../../engine/types.ts'
import { AdmissionError } from '../../../errors.ts'
import { isPinned } from '../../../image/pin.ts'
import type { SignerSetting } from '../../../policy/default-deny.ts'
import { IMAGE_CALLS } from '../../../policy/host-functions.ts'
import { type CompiledPolicy, POLICY_SCOPES, policyKey } from '../../../policy/types.ts'
import { remember } from '../../../remember.ts'
import { listUses, mayTestBeside } from '../../webhook/verified-list/name-uses.ts'
import type { ListingPorts } from '../audit/listing.ts'
import type { AuditPlan } from '../audit/policies.ts'
import { Replay } from '../audit/replay.ts'
import { type EntryPod, listContainerImages } from './entry-pod.ts'
import {
  assumeVerified,
  failsRegardlessOfOutage,
  isUndecided,
  lacksAccess,
  lacksLogin,
  mayFailByAssuming,
} from './outage.ts'
import { createWatchedValidate, type TimeChange, type WatchedValidate } from './time-watch.ts'
import type { EntryVerdict } from './verdicts.ts'

export type EntryPorts = Omit<ListingPorts, 'context'> & { until: number }

/** Policies that are evaluated in one request, and so can satisfy each other's `required`. */
export interface Members {
  policies: readonly CompiledPolicy[]
  /** Further signers' policies in the webhook of a default-deny policy. Their results do not count. */
  sharing: readonly CompiledPolicy[]
  /** The signers' policies of other webhooks, which the engine evaluates if it needs them. */
  outside: readonly CompiledPolicy[]
  setting: SignerSetting
}

interface Group extends Members {
  plan: AuditPlan
  validate: WatchedValidate
}

export function createGroup(members: Members, ports: EntryPorts): Group {
  const { policies, sharing, outside, setting } = members
  const called = [...policies, ...sharing]
  const routes = policies.slice(0, 1).map(({ kind, namespace }) => ({
    scope: POLICY_SCOPES[kind],
    namespace,
    policies: called.map(({ name }) => name),
  }))
  return {
    ...members,
    plan: { policies: new Map(), routes, exceptions: undefined, signerSetting: setting },
    // There is no cluster or HTTP client, so a policy that tries to use one fails and gets no
    // entry.
    validate: createWatchedValidate(
      [...called, ...outside],
      { ...ports, context: {} },
      ports.until,
    ),
  }
}

/** Returns a verdict for each policy of the group, and adds to `changes`. */
export async function verifyGroup(
  pod: EntryPod,
  group: Group,
  ports: EntryPorts,
  changes: TimeChange[],
): Promise<EntryVerdict[]> {
  const { results, all: own } = await evaluate(pod, group, ports.signal, changes)
  const { policies, sharing, outside } = group
  const isInDoubt = results.some(isUndecided)
  // The engine does not report what it has asked for the signers of other webhooks.
  const together = { ...group, sharing: [...sharing, ...outside], outside: [] }
  const { all } =
    isInDoubt && outside.length > 0
      ? await evaluate(pod, createGroup(together, ports), ports.signal)
      : { all: own }
  const members = [...policies, ...together.sharing]
  const live = results.every(({ status }) => status === 'pass')
    ? undefined
    : assumeVerified(ports.live, all, members)
  const assumed = live
    ? (await evaluate(pod, createGroup(group, { ...ports, live }), ports.signal)).results
    : results
  return results.map((result, at): EntryVerdict => {
    const { status, policy, message } = result
    if (status === 'pass') return { status }
    const best = assumed[at] ?? result
    const isRejected =
      failsRegardlessOfOutage(best) &&
      (failsRegardlessOfOutage(result) || !mayFailByAssuming(policies[at], members, all))
    if (isRejected) {
      const access = lacksAccess(best) && ({ lacksAccess: true } as const)
      return { status: 'rejected', policy, message: best.message, ...access }
    }
    const unseen = [result, best].find(lacksLogin)
    return unseen
      ? { status: 'rejected', policy, message: unseen.message, lacksAccess: true, lacksLogin: true }
      : { status: 'unavailable', policy, message }
  })
}

/**
 * `results` are in the order of the policies. Throws if one has none, because a skipped policy has
 * not passed.
 */
async function evaluate(
  pod: EntryPod,
  { policies, sharing, outside, plan, validate }: Group,
  signal: AbortSignal,
  changes: TimeChange[] = [],
): Promise<Record<'results' | 'all', AppliedPolicy[]>> {
  const watched = validate((change) => changes.push(change))
  const run = (each: Engine['validate']) =>
    new Replay(pod, plan, each, signal).runWithUnmatched(listContainerImages(pod))
  const found = new Map(await run(watched))
  // The API server cannot tell who wrote a digest, so the images also have to pass as tags.
  if ([...policies, ...sharing, ...outside].some(mayReadTags)) {
    const addedDigests = pod.images.filter(isPinned)
    const asTags = await run((request, call) => watched({ ...request, addedDigests }, call))
    for (const [key, result] of asTags)
      if (found.get(key)?.status === 'pass') found.set(key, result)
  }
  const results = policies.map(policyKey).map((key) => {
    const result = found.get(key)
    if (result) return result
    throw new AdmissionError('INTERNAL', `policy ${key} is not about namespace ${pod.namespace}`)
  })
  return { results, all: [...found.values()] }
}

/** False if the policy only gives names to the registry's functions, or tests their repositories. */
const mayReadTags = remember(
  ({ validations, variables }: CompiledPolicy) =>
    validations.some(({ expression }) =>
      mayTestBeside(listUses(expression, variables, toImageCall), expression, variables),
    ),
  ({ validations, variables }) => [validations, variables],
)

function toImageCall(node: CallNode) {
  const [subject] = node.args
  return subject && IMAGE_CALLS.has(node.fn) ? { node, subject } : undefined
}
