import { listFieldOwners } from '../../admission/field-manager.ts'
import { isControllerOwned } from '../../admission/owner.ts'
import type { JsonPatchOperation } from '../../admission/types.ts'
import { denies } from '../../policy/decide.ts'
import { getPinScopeOf } from '../../policy/pin-scope.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { findTags, isNewAt } from '../../policy/tags.ts'
import { type PolicyScope, policyKey } from '../../policy/types.ts'
import { showDigests } from '../../policy/written-names.ts'
import { FactSet } from '../../seal/facts.ts'
import { cancelled, withTimeout } from '../../timeout.ts'
import { type Applied, applyPolicies } from '../apply-policies.ts'
import { evaluateWithEvidence } from '../evaluate-with-evidence.ts'
import type { Finding } from '../finding.ts'
import { CallCache } from '../host-calls/call-cache.ts'
import type { EngineRun } from '../instance.ts'
import { checkMirroredTags } from '../mirrored-tags.ts'
import { patchView, resolvePins } from '../pinning.ts'
import { applyPins, type Pin } from '../pins.ts'
import { planPins, policiesToPin } from '../plan-pins.ts'
import type { EngineCall } from '../types.ts'
import { isFromTerraform, listManagers } from '../unsealed-workloads.ts'
import { changesTemplate, mayUnpin } from './unchanged.ts'

// During an outage, the verified list admits only images with a digest. So in a cluster with such a
// list, mutate pins a workload's existing tags as soon as an update replaces its Pods anyway.

/**
 * How long an update waits for old tags to be resolved and verified, in milliseconds. That is enough
 * for a cold function, and leaves at least half of the deadline to the images that the update brings.
 */
const OLD_TAGS_TIMEOUT_MS = 4000

/** The field managers of `kubernetes_manifest`, and of the provider's typed resources. */
const TERRAFORM_MANAGERS: ReadonlySet<string> = new Set(['Terraform', 'HashiCorp'])

export interface OldTags {
  patch: JsonPatchOperation[]
  warnings: string[]
}

/** The digests of the tags, or why the update has to keep its tags. */
type PinOutcome = { digests: ReadonlyMap<string, string> } | { obstacle: string }

/**
 * Pins the tags that an update keeps from the old object, if the update changes the Pod template.
 *
 * Adding a digest makes an image new, and an update with a new image is no longer excused for the
 * failures that the old object had. So either all tags are pinned or none, and only if the pinned
 * object would be admitted.
 */
export async function pinOldTags(view: RequestView, run: EngineRun): Promise<OldTags> {
  const pins = mayPinOldTags(view, run) ? await planOldPins(view, run) : []
  if (pins.length === 0) return { patch: [], warnings: [] }
  const outcome = findSharedField(pins, view) ?? (await tryInTime(view, run))
  if ('digests' in outcome) return { patch: applyPins(pins, outcome.digests), warnings: [] }
  const tags = [...new Set(pins.map(({ image }) => image))].join(', ')
  const warning = `no digest was added to ${tags}, so this workload does not come back in an outage: ${outcome.obstacle}`
  return { patch: [], warnings: [warning] }
}

/**
 * True if the update's old tags may be pinned. Workloads that Terraform manages are excluded, even
 * when another client updates them: Terraform cannot apply one whose image has been changed.
 */
function mayPinOldTags(view: RequestView, { call }: EngineRun): boolean {
  const { request } = view
  return (
    getPinScopeOf(request.object, call.pin) === 'workloads' &&
    mayUnpin(request) &&
    !isControllerOwned(request) &&
    changesTemplate(view) &&
    !isFromTerraform(request) &&
    !listManagers(request.oldObject).some((name) => TERRAFORM_MANAGERS.has(name))
  )
}

/**
 * A server-side apply of the tag changes a pinned field. That is a conflict if another manager owns
 * the field too, and the API server refuses it before any webhook can write the digest back.
 */
function findSharedField(pins: readonly Pin[], { request }: RequestView): PinOutcome | undefined {
  const owners = pins
    .map(({ pointer }) => listFieldOwners(request.object, pointer))
    .find(({ length }) => length > 1)
  return (
    owners && {
      obstacle: `the field managers ${owners.join(' and ')} share the image, so write the digest into the manifest, and apply it with --force-conflicts`,
    }
  )
}

/** Lists the old tags that the policies of this webhook would pin in a new workload. */
async function planOldPins(view: RequestView, run: EngineRun): Promise<Pin[]> {
  const selected = await run.instance.select(view.request, run.call)
  const withTags = selected.filter((each) => findTags(each, view).length > 0)
  const { applied, pins } = await planAsNew(withTags, view, run)
  const isOld = (pin: Pin) =>
    applied.policies.some((each) => each.policy === pin.policy && !isNewAt(each, view, pin))
  return pins.filter((pin) => pin.isWritten && !pin.onlyTo && isOld(pin))
}

async function planAsNew(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<{ applied: Applied; pins: Pin[] }> {
  const applied = await applyPolicies(await policiesToPin(policies, view, run), view, run)
  const { update: _, ...asCreation } = view
  return { applied, pins: (await planPins(applied, asCreation, run)).pins }
}

/**
 * Runs `tryPins` with a timeout. It gets its own resolver, so that its failed lookups do not affect
 * the rest of the mutate phase.
 */
function tryInTime(view: RequestView, { call, instance }: EngineRun): Promise<PinOutcome> {
  const timeMs = Math.min(OLD_TAGS_TIMEOUT_MS, (call.timeMs ?? Number.POSITIVE_INFINITY) / 2)
  const what = 'pinning old tags'
  const run = (signal: AbortSignal) => {
    const own = { ...call, signal }
    return tryPins(view, {
      call: own,
      instance,
      resolver: instance.createResolver(own, view.request),
    })
  }
  return withTimeout(call.signal, timeMs, what, run, () => cancelled({ what })).catch(() => ({
    obstacle: 'its images could not be verified in time',
  }))
}

/** Evaluates the policies of every webhook on the workload as it would be with all its digests. */
async function tryPins(view: RequestView, run: EngineRun): Promise<PinOutcome> {
  const { resolver } = run
  const calls = await listCalls(['ivpol', 'nivpol'], view, run)
  const selected = await Promise.all(calls.map((each) => run.instance.select(view.request, each)))
  const policies = selected.flat()
  const { applied, pins } = await planAsNew(policies, view, run)
  const resolved = await resolvePins(pins, resolver)
  const unresolved = resolved.errors.find(({ image }) =>
    pins.some((pin) => pin.isWritten && !pin.onlyTo && pin.image === image),
  )
  if (unresolved !== undefined) return { obstacle: `${unresolved.image} could not be resolved` }
  const callCache = new CallCache(new FactSet(), { isSealed: () => false })
  const mirrored = { applied, view, pins, resolver, callCache }
  const digests = await checkMirroredTags(resolved.digests, mirrored)
  const pinned = patchView(view, applyPins(pins, digests))
  const call = { ...run.call, scope: 'ivpol', policies: [], stale: undefined } as const
  const isPinning = ({ prepared }: Finding) =>
    pins.some(({ policy, isWritten }) => isWritten && policy === prepared.policy)
  for (const spelled of [pinned, showDigests(pinned)]) {
    const again = await applyPolicies(policies, spelled, run)
    const { findings } = await evaluateWithEvidence(again, spelled, { ...run, call, callCache })
    const failed =
      findings.find(
        (each) => isFailure(each) && (denies(each.prepared.policy) || isPinning(each)),
      ) ?? (await findValidatingDenial(spelled, run))
    if (failed)
      return { obstacle: `its images do not pass policy ${policyKey(failed.prepared.policy)}` }
  }
  return { digests }
}

/**
 * Builds one call for each matching policy in these scopes. Without a login to the cluster, the
 * namespace's labels are unknown, and only a call that names a policy assumes that its namespace
 * selector matches. That is the safe assumption here.
 */
async function listCalls(
  scopes: readonly PolicyScope[],
  { request }: RequestView,
  { call, instance }: EngineRun,
): Promise<EngineCall[]> {
  const calls: EngineCall[] = []
  for (const scope of scopes) {
    const forAll = { ...call, scope, policies: [], stale: undefined }
    const names = new Set((await instance.select(request, forAll)).map(({ policy }) => policy.name))
    calls.push(...[...names].map((name) => ({ ...forAll, policies: [name] })))
  }
  return calls
}

/**
 * Finds a ValidatingPolicy that would deny the pinned object. A policy that reads images excuses an
 * old violation only while the images stay the same, so pinning can cause a denial.
 */
async function findValidatingDenial(
  view: RequestView,
  run: EngineRun,
): Promise<Finding | undefined> {
  for (const call of await listCalls(['vpol', 'nvpol'], view, run)) {
    const { evaluateValidatingPolicies } = await import('../validating.ts')
    const findings = await evaluateValidatingPolicies(view, { ...run, call })
    const denial = findings.find((each) => isFailure(each) && denies(each.prepared.policy))
    if (denial !== undefined) return denial
  }
  return undefined
}

function isFailure({ status }: Finding): boolean {
  return status === 'fail' || status === 'error'
}
