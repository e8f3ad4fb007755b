import { utf8Length } from '../../../../cel/code-points.ts'
import {
  getPrefix,
  Ip,
  isLinkLocalMulticast,
  isLinkLocalUnicast,
  isLoopback,
  parseIp,
} from '../../../../cel/library/ip.ts'
import { mismatch } from '../../../../cel/library/named-formats.ts'
import type { ObjectField, TextRule } from './field.ts'

/** A rule from one of Kubernetes' own patterns, which its message quotes. */
export function patternRule(pattern: string, message: string, ...examples: string[]): TextRule {
  const regex = new RegExp(`^(?:${pattern})$`)
  return (text) => (regex.test(text) ? [] : [mismatch(message, pattern, ...examples)])
}

/** A rule whose messages the API server reports as one. */
export function joined(rule: TextRule): TextRule {
  return (text) => [rule(text).join(',')].filter(Boolean)
}

/** The messages whose condition holds. */
export function messagesIf(...rows: (readonly [boolean, string])[]): string[] {
  return rows.filter(([holds]) => holds).map(([, message]) => message)
}

const configKeyCharacters = patternRule(
  '[-._a-zA-Z0-9]+',
  "a valid config key must consist of alphanumeric characters, '-', '_' or '.'",
  'key.name',
  'KEY_NAME',
  'key-name',
)

/** A key of a ConfigMap or Secret, which may become a file name. */
export function configKeyErrors(key: string): string[] {
  const isDots = key === '.' || key === '..'
  return [
    ...messagesIf([utf8Length(key) > 253, 'must be no more than 253 characters']),
    ...configKeyCharacters(key),
    ...messagesIf(
      [isDots, `must not be '${key}'`],
      [!isDots && key.startsWith('..'), "must not start with '..'"],
    ),
  ]
}

export function portNameErrors(name: string): string[] {
  return messagesIf(
    [utf8Length(name) > 15, 'must be no more than 15 characters'],
    [
      !/^[-a-z0-9]+$/.test(name),
      'must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)',
    ],
    [!/[a-z]/.test(name), 'must contain at least one letter (a-z)'],
    [name.includes('--'), 'must not contain consecutive hyphens'],
    [/^-|-$/.test(name), 'must not begin or end with a hyphen'],
  )
}

export function checkGroupVersion(version: ObjectField): void {
  if (version.text.split('/').length > 2)
    version.invalid(`unexpected GroupVersion string: ${version.text}`)
}

export const MAX_PORT = 65_535
export const MAX_INT32 = 2 ** 31 - 1
export const PROTOCOLS = ['SCTP', 'TCP', 'UDP']

export function checkPort(port: ObjectField): void {
  if (typeof port.value === 'string') port.satisfies(portNameErrors)
  else port.between(1, MAX_PORT)
}

/** Older fields still take leading zeros and IPv4-mapped addresses, which CEL's parser does not. */
export function isIp(text: string): boolean {
  return parseIp(withoutLeadingZeros(text).replace(/ffff/gi, 'fffe')) instanceof Ip
}

export function withoutLeadingZeros(address: string): string {
  return address.replace(/\b0+(?=\d)/g, '')
}

export function isCidr(text: string): boolean {
  const [, address = '', bits] = /^([^/]+)\/(\d+)$/.exec(text) ?? []
  return isIp(address) && Number(bits) <= (address.includes(':') ? 128 : 32)
}

export function ipErrors(text: string): string[] {
  return isIp(text) ? [] : ['must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)']
}

/** An address that other machines can reach. */
export function reachableIpErrors(text: string): string[] {
  const ip = parseIp(withoutLeadingZeros(text).replace(/^::ffff:(?=\d+\.)/i, ''))
  if (!(ip instanceof Ip)) return ipErrors(text)
  const outside = (range: string) => `may not be in the ${range}`
  return messagesIf(
    [ip.bits === 0n, `may not be unspecified (${text})`],
    [isLoopback(ip), outside('loopback range (127.0.0.0/8, ::1/128)')],
    [isLinkLocalUnicast(ip), outside('link-local range (169.254.0.0/16, fe80::/10)')],
    [isLinkLocalMulticast(ip), outside('link-local multicast range (224.0.0.0/24, ff02::/10)')],
  )
}

export function cidrErrors(text: string): string[] {
  return isCidr(text) ? [] : ['must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)']
}

/** The feature gate StrictIPCIDRValidation is on from this version. */
const STRICT_ADDRESSES_SINCE = 36

/**
 * Returns a rule that refuses ambiguous spellings of an IP address or CIDR, which programs parse
 * differently. An update may keep the values in `stored`.
 */
export function getSpellingRule(minor: number, stored: readonly string[] = []): TextRule {
  return (text) =>
    minor < STRICT_ADDRESSES_SINCE || stored.includes(text) ? [] : spellingErrors(text)
}

export function spellingErrors(text: string): string[] {
  if (!isIp(text) && !isCidr(text)) return []
  const [address = '', bits] = text.split('/')
  const ip = parseIp(address)
  const isMapped = !(parseIp(withoutLeadingZeros(address)) instanceof Ip)
  if (isMapped) return [`must not ${bits ? 'have' : 'be'} an IPv4-mapped IPv6 address`]
  if (!(ip instanceof Ip) || /^0\d/.test(bits ?? ''))
    return [`must not have leading 0s${bits ? ' in IP or prefix length' : ''}`]
  const length = Number(bits ?? ip.width)
  const network = getPrefix(ip, length) << BigInt(ip.width - length)
  return messagesIf([network !== ip.bits, 'must not have bits set beyond the prefix length'])
}

export function backstepErrors(path: string): string[] {
  return messagesIf([path.split('/').includes('..'), "must not contain '..'"])
}

/** A path that stays inside its volume. */
export function relativePathErrors(path: string): string[] {
  return [...messagesIf([path.startsWith('/'), 'must be a relative path']), ...backstepErrors(path)]
}

const percentErrors = patternRule(
  '[0-9]+%',
  "a valid percent string must be a numeric string followed by an ending '%'",
  '1%',
  '93%',
)

export function checkCountOrPercent(field: ObjectField): void {
  if (typeof field.value === 'string') field.satisfies(percentErrors)
  else field.nonNegative()
}

/** The number in `3` or `25%`; zero for any other text. */
export function countOrPercent(field: ObjectField): number {
  return field.number || Number(/^(-?\d+)%?$/.exec(field.text)?.[1] ?? 0)
}

export function checkAtMostAll(field: ObjectField): void {
  if (field.text.endsWith('%') && countOrPercent(field) > 100)
    field.invalid('must not be greater than 100%')
}

/** The check of each member of a struct, in the API server's order. */
export type MemberChecks = Readonly<Record<string, (member: ObjectField) => unknown>>

/** Checks the members that are set, and counts them. */
export function checkMembers(holder: ObjectField, checks: MemberChecks): number {
  const names = checkedMembers(holder, checks)
  for (const name of names) checks[name]?.(holder.at(name))
  return names.length
}

/** The members that have a check, in the order of the checks. */
function checkedMembers({ keys }: ObjectField, checks: MemberChecks): string[] {
  const names = keys.filter((name) => Object.hasOwn(checks, name))
  return names.length < 2 ? names : Object.keys(checks).filter((name) => names.includes(name))
}

/** A struct of which exactly one member is set: a `volume` or a `handler`. */
export function checkUnion(holder: ObjectField, checks: MemberChecks, noun: string): void {
  const [first, ...others] = checkedMembers(holder, checks)
  if (first === undefined) holder.missing(`must specify a ${noun} type`)
  else checks[first]?.(holder.at(first))
  for (const name of others) holder.at(name).forbidden(`may not specify more than 1 ${noun} type`)
}
