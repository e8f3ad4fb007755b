import type { Host } from '../../cel/types.ts'
import { evaluate } from '../../policy/evaluate.ts'
import { COUNTS } from '../../policy/image-library.ts'
import { getImages } from '../../policy/images.ts'
import { matchConditions } from '../../policy/match-conditions.ts'
import { looksUp, type PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { matchesObject } from '../../policy/selector.ts'
import { changesVerdict } from '../../policy/update/affected.ts'
import { addedTo } from '../../policy/update/new-images.ts'
import { applyConditions } from '../apply-policies.ts'
import { evaluateAll } from '../evaluation.ts'
import type { Finding } from '../finding.ts'
import type { CallCache } from '../host-calls/call-cache.ts'
import { withLookups } from '../host-calls/lookups.ts'
import type { Resolver } from '../host-calls/resolver.ts'
import { requireEvidence } from '../required.ts'
import type { EngineCall } from '../types.ts'

/**
 * The call cache is the request's own, so that the old and the new object are evaluated with the same
 * facts.
 */
export interface PreexistingOptions extends Pick<EngineCall, 'signers'> {
  callCache: CallCache
  resolver: Resolver
  now: () => number
  enabled: ReadonlySet<string> | undefined
}

/**
 * Marks the failures that the object already had before an UPDATE without a new image: scaling it,
 * labelling it or removing a finalizer did not cause them. If an outage prevents evaluating the old
 * object, the update is excused only when no answer could have changed the verdict.
 */
export async function markPreexisting(
  findings: readonly Finding[],
  view: RequestView,
  options: PreexistingOptions,
): Promise<Finding[]> {
  if (view.update === undefined) return [...findings]
  const { unchanged } = view.update
  const bad = findings.filter(
    (each) => isBad(each) && !mayBringUnlisted(each.prepared, view, unchanged),
  )
  const before = await evaluateOldObject(
    bad.map(({ prepared }) => prepared),
    unchanged,
    options,
  )
  return findings.map((finding) => {
    const old = before.get(finding.prepared)
    const isPreexisting =
      bad.includes(finding) && old !== undefined && failedBefore(old, finding, view, options)
    return isPreexisting ? { ...finding, excuse: 'preexisting' } : finding
  })
}

function failedBefore(
  old: Finding,
  found: Finding,
  view: RequestView,
  { resolver: { isInconclusive }, callCache }: PreexistingOptions,
): boolean {
  // A failure that names an image means missing evidence. That is a known breach only if
  // verification was attempted and conclusive.
  const isSure =
    old.image === undefined ||
    (callCache.evidence(old.prepared.policy, old.image) === 'attempted' && !isInconclusive)
  if (old.status === 'fail' && isSure) return true
  if (old.status !== found.status || old.message !== found.message) return false
  if (!isInconclusive) return true
  // Without the namespace, or what a condition looks up, it is unknown whether the policy even
  // matched the old object.
  const isMatchKnown =
    view.namespace.state.status !== 'unknown' &&
    !found.prepared.policy.matchConditions.some(looksUp)
  return isMatchKnown && !changesVerdict(found.prepared, view)
}

/** The findings for the old object; none for policies that did not match it. */
async function evaluateOldObject(
  policies: readonly PreparedPolicy[],
  unchanged: RequestView,
  { callCache, resolver, now, enabled, signers }: PreexistingOptions,
): Promise<Map<PreparedPolicy, Finding>> {
  const created = createView(
    { ...unchanged.request, operation: 'CREATE', oldObject: null },
    unchanged,
  )
  const selected = policies.filter(({ policy }) =>
    matchesObject(policy.matchConstraints.objectSelector, created.request),
  )
  const applied = await withLookups({ resolver, callCache }, (lookups) =>
    selected.map((each) => {
      const view = viewForConditions(each, created, unchanged, lookups(each.policy))
      return applyConditions([each], view, { now, enabled, lookups })
    }),
  )
  const evaluated = await evaluateAll(
    applied.flatMap((each) => each.policies),
    unchanged,
    { callCache, resolver, exemptions: new Map(applied.flatMap((each) => [...each.exemptions])) },
  )
  const settled = applied.flatMap((each) => each.findings)
  const found = requireEvidence([...settled, ...evaluated], { view: unchanged, callCache, signers })
  return new Map(found.map((finding) => [finding.prepared, finding]))
}

/**
 * The request with which match conditions are evaluated for the old object: its creation, because
 * conditions often skip what an update leaves alone. Conditions that need `oldObject` get a no-op
 * update instead.
 */
function viewForConditions(
  prepared: PreparedPolicy,
  created: RequestView,
  unchanged: RequestView,
  host: Host,
): RequestView {
  return matchConditions(prepared, created, host).status === 'error' ? unchanged : created
}

function isBad({ status, failedOpen }: Finding): boolean {
  return (status === 'fail' || status === 'error') && failedOpen === undefined
}

/** True where an UPDATE may bring in an image that no extractor lists, as in `verifyImageSignatures(object.spec.image, …)`. */
function mayBringUnlisted(
  prepared: PreparedPolicy,
  view: RequestView,
  unchanged: RequestView,
): boolean {
  if (prepared.policy.attestors.length === 0 || !changesVerdict(prepared, view)) return false
  const listed = getImages(prepared, view)
  // Without any list, each field that the policy reads may be an image.
  if (listed.status === 'error' || Object.keys(listed.map).length === 0) return true
  const added = addedTo(askedAbout(prepared, unchanged), askedAbout(prepared, view))
  return added.some((image) => !listed.all.includes(image))
}

/**
 * The images that the validations pass to verification functions, found with a host that never
 * answers. Each validation runs alone, since a failing one hides those after it.
 */
function askedAbout(prepared: PreparedPolicy, view: RequestView): string[] {
  const images: string[] = []
  const host: Host = ({ name, args: [image] }) => {
    if (COUNTS.has(name) && typeof image === 'string') images.push(image)
    return { kind: 'pending' }
  }
  for (const validation of prepared.validations)
    evaluate({ ...prepared, validations: [validation] }, view, host)
  return images
}
