import { MARK, readMark } from '../../admission/digest-mark.ts'
import type { JsonObject } from '../../json.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '../../seal/annotation.ts'

// The model runs the policy of Countersign's digest map like any other MutatingAdmissionPolicy, and
// only words its explanations differently.

/** The name of the ClusterRole, of the MutatingAdmissionPolicy and of its binding. */
export const DIGEST_MAP = 'countersign-digests'

/** Says what a pass of the policy has made of a Pod. */
export function describeMapPass(before: JsonObject | null, after: JsonObject | null): string {
  const [old, mark] = [readMark(before), readMark(after)]
  if (mark === undefined) return "the Pod's annotations leave no room for the digest map's mark"
  if (old === undefined && mark.state === MARK.waiting)
    return 'the digest map has a digest for the Pod, so it marks the Pod, and leaves the tags to mutate for now'
  if (mark.state !== MARK.used)
    return 'the digest map has no digest for a tag that mutate has left bare'
  const cause =
    old?.state === MARK.waiting ? 'mutate did not answer' : 'mutate could not reach the registry'
  return `${cause}, so the digest map supplies the digest of ${mark.tags.join(' and ')}`
}

/** Says why the policy skips a Pod when the named match condition is false. */
export function describeMapSkip(condition: string, pod: JsonObject | null): string | undefined {
  if (condition !== 'undecided') return undefined
  const mark = readMark(pod)
  if (mark === undefined && getAnnotation(pod, OUTCOMES_ANNOTATION) === undefined)
    return "the digest map has neither the Pod's owner nor a fallback for its tags"
  return mark?.state === MARK.refused
    ? 'mutate has refused a tag, and the digest map does not overrule that'
    : 'mutate has answered, so the digest map is not needed'
}
