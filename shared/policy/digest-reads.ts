import { type JsonValue, stringifyJson } from '../json.ts'
import { listReached } from './digest-use.ts'
import type { RequestView } from './request-view.ts'
import type { CompiledPolicy } from './types.ts'

// A tag that cannot be resolved is evaluated with a placeholder for its digest. The verdict holds
// for the real digest too, unless the policy compares digests.

export const STAND_IN_DIGEST = `sha256:${'5ca9'.repeat(16)}`

export function withoutStandIns(text: string): string {
  return text.replaceAll(`@${STAND_IN_DIGEST}`, '').replaceAll(STAND_IN_DIGEST, 'sha256:…')
}

const DIGEST = /sha256:[0-9a-f]|[0-9a-f]{64}/
const IMAGE_FIELD = /"image":"[^"]*"/g

/** Policies share equal expressions, and the same validation may read other variables in each. */
const known = new WeakMap<CompiledPolicy, string[]>()

/** The source of a validation, followed by those of the variables that it may read. */
export function getSource(policy: CompiledPolicy, index: number): string {
  const root = policy.validations[index]?.expression
  if (root === undefined) return ''
  const sources = known.get(policy) ?? []
  known.set(policy, sources)
  sources[index] ??= listReached(root, policy.variables)
    .map(({ source }) => source)
    .join('\n')
  return sources[index]
}

/**
 * True if a validation could compare an image's digest with one in its source, in the objects that
 * it names or among the `given` values.
 */
export function mayCompareDigests(
  source: string,
  { request, namespace: { state } }: RequestView,
  given: JsonValue[],
): boolean {
  const texts = [
    source,
    stringifyJson(given),
    /\bobject\b/.test(source) ? stringifyJson(request.object).replace(IMAGE_FIELD, '') : '',
    source.includes('oldObject') ? stringifyJson(request.oldObject) : '',
    source.includes('namespaceObject') && state.status === 'known'
      ? stringifyJson(state.object)
      : '',
  ]
  return texts.some((text) => DIGEST.test(text))
}
