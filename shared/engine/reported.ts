import { getImages } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { type CompiledPolicy, compareTexts, isImagePolicy, policyKey } from '../policy/types.ts'
import type { Finding } from './finding.ts'
import type { EngineCall } from './types.ts'

/**
 * The findings that a request's response, annotations, log lines and events tell of, in the order of
 * their policies. A policy that was skipped gets the finding of the one that was evaluated in its place.
 *
 * @param before the old object, if the policies of its images are to be reported too
 */
export function listReported(
  findings: readonly Finding[],
  view: RequestView,
  { forCommand }: EngineCall,
  before?: RequestView,
): readonly Finding[] {
  const views = before ? [view, before] : [view]
  const isReported = (each: Finding) =>
    views.some((of) => !isLeftOut(each.prepared, of)) || tells(each)
  const reported = forCommand?.listsUnmatched ? findings : findings.filter(isReported)
  return reported
    .flatMap((each) => copyForSkipped(withSkippedImages(each, view)))
    .sort(compareFindings)
}

/** An exception can spare a policy its whole evaluation, and the log still has to say what got in. */
function withSkippedImages(found: Finding, view: RequestView): Finding {
  if (!found.exempt || !isImagePolicy(found.prepared.policy)) return found
  const images = getImages(found.prepared, view)
  return images.status === 'ok' ? { ...found, skippedImages: images.all } : found
}

/** True for an image policy that matches no image. It is reported and sealed only if it has something to tell. */
export function isLeftOut(prepared: PreparedPolicy, view: RequestView): boolean {
  if (!isImagePolicy(prepared.policy)) return false
  const images = getImages(prepared, view)
  // Without any list, the policy's expressions may name the object's images themselves.
  return images.status === 'ok' && images.all.length === 0 && Object.keys(images.map).length > 0
}

function tells({ status, failedOpen, auditAnnotations }: Finding): boolean {
  const isBad = status === 'fail' || status === 'error' || failedOpen === true
  return isBad || Object.keys(auditAnnotations).length > 0
}

function copyForSkipped(found: Finding): Finding[] {
  if (found.prepared.standsFor === undefined) return [found]
  const { standsFor, ...prepared } = found.prepared
  return standsFor.load().map((policy) => ({ ...found, prepared: { ...prepared, policy } }))
}

function compareFindings({ prepared: a }: Finding, { prepared: b }: Finding): number {
  return comparePolicies(a.policy, b.policy)
}

/** Cluster-wide policies come first. Then the order is that of the keys and autogen variants. */
export function comparePolicies(a: CompiledPolicy, b: CompiledPolicy): number {
  return (
    Number(a.namespace !== undefined) - Number(b.namespace !== undefined) ||
    compareTexts(policyKey(a), policyKey(b)) ||
    compareTexts(a.autogen ?? '', b.autogen ?? '')
  )
}
