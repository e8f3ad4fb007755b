import { isRecord } from '#shared/json.ts'
import { ALIASES } from '#shared/policy/document/attestations.ts'

/** One field whose value is a string without escapes, so without interpolation. */
const PREDICATE_TYPE =
  /^(?:predicateType|"predicateType")[ \t]*:[ \t]*"([^"\\]*)"[ \t]*,?[ \t]*(?:\/\/.*)?$/

/**
 * True if an attestation's policy is CUE that every statement of its type satisfies, because it
 * only names that type. CUE sees the statement, which has the URI where the authority has an alias.
 */
export function repeatsPredicateType(policy: unknown, type: string): boolean {
  if (!isRecord(policy)) return false
  const { type: language, data, ...rest } = policy
  if (language !== 'cue' || typeof data !== 'string' || Object.keys(rest).length > 0) return false
  const [line = '', ...more] = data
    .split('\n')
    .map((each) => each.trim())
    .filter((each) => each !== '' && !each.startsWith('//'))
  const uri = Object.hasOwn(ALIASES, type) ? ALIASES[type] : type
  return more.length === 0 && PREDICATE_TYPE.exec(line)?.[1] === uri
}
