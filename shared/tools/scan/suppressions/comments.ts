import { parseTimestamp } from '../../../cel/library/time.ts'
import { Timestamp } from '../../../cel/values.ts'
import type { InputError } from '../../apiserver/source.ts'
import type { ScanPolicy, ScanRegion } from '../report.ts'
import type { SuppressionScope, SuppressionSource } from './source.ts'
import { Grant, type GrantTerms } from './source.ts'

const KEYWORD = 'countersign-ignore'
const UNTIL = 'until='
const USAGE = `# ${KEYWORD} POLICY[,POLICY] ${UNTIL}YYYY-MM-DD REASON`

/**
 * Distinguishes a suppression comment, even a misspelled one, from prose that starts with our name.
 */
const ATTEMPT = /^countersign(?:[-_:] ?ignore| ignore\b)|\suntil=/i

/** Reads the `countersign-ignore` comments. Each applies to the object that contains it. */
export function createCommentSuppressions(scope: SuppressionScope): SuppressionSource {
  const errors: InputError[] = []
  // By place, because the items of a List can share a comment.
  const seen = new Map<string, Grant | undefined>()

  function grantAt(text: string, place: ScanRegion): Grant | undefined {
    const key = `${place.line}:${place.file}:${text}`
    if (seen.has(key)) return seen.get(key)
    const read = readDirective(text, place)
    if (read && 'message' in read) errors.push(read)
    const grant = read && 'names' in read ? new Grant(read, scope, isNamed) : undefined
    seen.set(key, grant)
    return grant
  }

  return {
    open({ directives }) {
      if (directives.length === 0) return undefined
      const grants = directives.flatMap(({ text, place }) => grantAt(text, place) ?? [])
      return ({ policy }) =>
        grants.filter((grant) => grant.covers(policy)).map((grant) => grant.use(policy))[0]
    },
    finish: () => ({
      errors,
      notices: [...seen.values()].flatMap((grant) => grant?.notices() ?? []),
    }),
  }
}

function isNamed(policy: ScanPolicy, name: string): boolean {
  return policy.name === name || policy.control === name
}

/** The terms of a comment, or what is wrong with it. Undefined for an ordinary comment. */
function readDirective(text: string, place: ScanRegion): GrantTerms | InputError | undefined {
  if (!ATTEMPT.test(text.trim())) return undefined
  const invalid = (why: string) => ({ message: `the comment ${why}; write "${USAGE}"`, place })
  const [keyword, ...words] = text.trim().split(/\s+/)
  if (keyword !== KEYWORD) return invalid(`does not start with the word ${KEYWORD}`)
  const at = words.findIndex((word) => word.startsWith(UNTIL))
  const until = words[at]?.slice(UNTIL.length)
  if (until === undefined) return invalid('has no end date')
  const names = words.slice(0, at).join(' ').split(/ ?, ?/)
  if (names.some((name) => !/^[^ *?]+$/.test(name))) {
    return invalid('must list policies or control IDs, separated by commas and without wildcards')
  }
  const expiresAt = lastInstant(until)
  if (expiresAt === undefined) return invalid('has an invalid end date')
  const reason = words.slice(at + 1).join(' ')
  if (!/[\p{L}\p{N}]/u.test(reason)) return invalid('gives no reason')
  return { title: KEYWORD, names, expiresAt, waiver: { by: 'comment', reason, until, place } }
}

/** A date lasts to the end of its day in UTC. */
function lastInstant(until: string): number | undefined {
  const time = parseTimestamp(until.includes('T') ? until : `${until}T23:59:59.999Z`)
  return time instanceof Timestamp ? Number(time.ns / 1_000_000n) : undefined
}
