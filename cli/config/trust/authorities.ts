import { createHash, X509Certificate } from 'node:crypto'
import { type Bytes, fromBase64 } from '#shared/bytes.ts'
import { fieldAt } from '#shared/json/fields.ts'
import type { JsonValue } from '#shared/json.ts'
import { DAY_MS } from '#shared/limits/units.ts'
import { parseTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'

/** Warn this long before the last key of a kind expires, days: time for a refresh and a rollout. */
const TRUST_ENDS_SOON_DAYS = 30

/** The kinds of entry in a trusted root. `log` is Rekor and `certificate log` is a CT log. */
export type AuthorityKind =
  'certificate authority' | 'log' | 'certificate log' | 'timestamp authority'

export interface TrustedAuthority {
  kind: AuthorityKind
  /** Its URL, or else its subject name. */
  name: string
  /** The first 16 hex characters of the SHA-256 of the key or chain. */
  id: string
  /** RFC 3339. */
  from: string
  /** RFC 3339. Absent if it does not expire. */
  until?: string
}

export type Change =
  | ({ change: 'added' | 'removed' } & TrustedAuthority)
  | ({ change: 'validity'; was: { from: string; until?: string } } & TrustedAuthority)

const MEMBERS: readonly [string, AuthorityKind][] = [
  ['certificateAuthorities', 'certificate authority'],
  ['tlogs', 'log'],
  ['ctlogs', 'certificate log'],
  ['timestampAuthorities', 'timestamp authority'],
]

/** Lists the authorities of each root that `loadTrustedRoots` has accepted. Throws `CONFIG_INVALID`. */
export function listAuthoritiesByRoot(trustedRoot: Uint8Array): TrustedAuthority[][] {
  return parseTrustedRoots(trustedRoot).map((json) =>
    MEMBERS.flatMap(([member, kind]) =>
      listOf(fieldAt(json, member)).map((each) => read(kind, each)),
    ),
  )
}

/** The same as one list. */
export function listAuthorities(trustedRoot: Uint8Array): TrustedAuthority[] {
  return listAuthoritiesByRoot(trustedRoot).flat()
}

function read(kind: AuthorityKind, value: JsonValue): TrustedAuthority {
  const key = fieldAt(value, 'publicKey')
  const validity = fieldAt(key ?? value, 'validFor')
  const certificates = listOf(fieldAt(value, 'certChain', 'certificates'))
  const raw = (key === undefined ? certificates : [key]).map((each) =>
    bytesOf(fieldAt(each, 'rawBytes')),
  )
  const hash = createHash('sha256')
  for (const bytes of raw) hash.update(bytes)
  const until = earliest([
    textOf(fieldAt(validity, 'end')),
    ...(key === undefined ? raw.map(certificateEnd) : []),
  ])
  return {
    kind,
    name: getName(value) || subjectOf(raw[0]) || 'unnamed',
    id: hash.digest('hex').slice(0, 16),
    from: textOf(fieldAt(validity, 'start')),
    ...(until === undefined ? {} : { until }),
  }
}

/** A chain is unusable once any of its certificates expires, regardless of `validFor`. */
function earliest(ends: readonly string[]): string | undefined {
  const times = ends.map((end) => Date.parse(end)).filter((at) => !Number.isNaN(at))
  return times.length === 0 ? undefined : new Date(Math.min(...times)).toISOString()
}

const certificateEnd = (der: Bytes) => readCertificate(der)?.validTo ?? ''

/** A certificate's subject, such as `CN=Example CA`. */
const subjectOf = (der: Bytes | undefined) =>
  der && readCertificate(der)?.subject?.replaceAll('\n', ', ')

function readCertificate(der: Bytes): X509Certificate | undefined {
  try {
    return new X509Certificate(der)
  } catch {
    // This runtime cannot parse it, so its expiry is unknown. The verifier checks it later.
    return undefined
  }
}

function getName(value: JsonValue): string {
  const address = textOf(fieldAt(value, 'baseUrl')) || textOf(fieldAt(value, 'uri'))
  const subject = ['commonName', 'organization'].map((part) =>
    textOf(fieldAt(value, 'subject', part)),
  )
  return address || subject.filter(Boolean).join(', ')
}

/** Additions and validity changes in the new root's order, then removals in the old root's. */
export function diffAuthorities(
  before: readonly TrustedAuthority[],
  after: readonly TrustedAuthority[],
): Change[] {
  const keyOf = ({ kind, id }: TrustedAuthority) => `${kind} ${id}`
  const old = new Map(before.map((each) => [keyOf(each), each]))
  const current = new Set(after.map(keyOf))
  const changes = after.flatMap((each): Change[] => {
    const was = old.get(keyOf(each))
    if (was === undefined) return [{ change: 'added', ...each }]
    if (was.from === each.from && was.until === each.until) return []
    const { from, until } = was
    return [{ change: 'validity', ...each, was: { from, ...(until && { until }) } }]
  })
  const gone = before.filter((each) => !current.has(keyOf(each)))
  return [...changes, ...gone.map((each): Change => ({ change: 'removed', ...each }))]
}

/**
 * Why new signatures cannot be verified, if so: all certificate authorities have expired, or all
 * logs and timestamp authorities have.
 */
export function describeExpired(
  authorities: readonly TrustedAuthority[],
  now: number,
): string | undefined {
  const groups: [string, readonly AuthorityKind[]][] = [
    ['certificate authorities', ['certificate authority']],
    ['logs and timestamp authorities', ['log', 'timestamp authority']],
  ]
  for (const [name, kinds] of groups) {
    const end = lastEnd(authorities.filter(({ kind }) => kinds.includes(kind)))
    if (end < now) return `all of its ${name} have expired, the last on ${dayOf(end)}`
  }
  return undefined
}

/** One message for each kind whose last authority has expired or expires soon. */
export function describeExpiring(authorities: readonly TrustedAuthority[], now: number): string[] {
  return MEMBERS.flatMap(([, kind]) => {
    const end = lastEnd(authorities.filter((each) => each.kind === kind))
    if (end > now + TRUST_ENDS_SOON_DAYS * DAY_MS) return []
    return [`its last ${kind} ${end < now ? 'expired' : 'expires'} on ${dayOf(end)}`]
  })
}

/** The latest expiry. Infinity if the list is empty or one entry never expires. */
function lastEnd(authorities: readonly TrustedAuthority[]): number {
  if (authorities.length === 0) return Number.POSITIVE_INFINITY
  const ends = authorities.map(({ until }) =>
    until === undefined ? Number.NaN : Date.parse(until),
  )
  return ends.some(Number.isNaN) ? Number.POSITIVE_INFINITY : Math.max(...ends)
}

/** `2026-11-30`, or `unknown` for an invalid time. */
export const dayOf = (at: number) =>
  Number.isNaN(new Date(at).getTime()) ? 'unknown' : new Date(at).toISOString().slice(0, 10)

const listOf = (value: JsonValue | undefined): readonly JsonValue[] =>
  Array.isArray(value) ? value : []
const textOf = (value: JsonValue | undefined) => (typeof value === 'string' ? value : '')
const bytesOf = (value: JsonValue | undefined) => fromBase64(textOf(value)) ?? new Uint8Array()
