import { parseIpv4, parseIpv6 } from '../../ip.ts'
import { type Guard, instance, type Library, overload, string } from '../run/implementation.ts'
import { CelError, type CelResult, Opaque } from '../values.ts'

/** An IPv4 or IPv6 address: its bits as one number. */
export class Ip extends Opaque {
  readonly type = 'net.IP'
  readonly bits: bigint
  readonly width: 32 | 128
  constructor(bits: bigint, width: 32 | 128) {
    super()
    this.bits = bits
    this.width = width
  }

  get key(): string {
    return formatIp(this)
  }

  override get size(): number {
    return this.width / 8
  }
}

/** Formats an address canonically; IPv6 omits the longest run of zeros. */
export function formatIp(ip: Ip): string {
  if (ip.width === 32) {
    return [24n, 16n, 8n, 0n].map((shift) => (ip.bits >> shift) & 0xffn).join('.')
  }
  const groups = toGroups(ip.bits)
  const run = longestZeroRun(groups)
  const text = (part: number[]) => part.map((group) => group.toString(16)).join(':')
  if (run === undefined) return text(groups)
  return `${text(groups.slice(0, run.start))}::${text(groups.slice(run.end))}`
}

function toGroups(bits: bigint): number[] {
  return Array.from({ length: 8 }, (_, i) => Number((bits >> BigInt(16 * (7 - i))) & 0xffffn))
}

/** The first longest run of two or more zero groups. */
function longestZeroRun(groups: readonly number[]): { start: number; end: number } | undefined {
  let best: { start: number; end: number } | undefined
  for (let start = 0; start < groups.length; start++) {
    let end = start
    while (groups[end] === 0) end++
    if (end - start >= 2 && end - start > (best === undefined ? 1 : best.end - best.start)) {
      best = { start, end }
    }
    if (end > start) start = end
  }
  return best
}

/** Parses an address. Like the API server, it rejects zones and IPv4-mapped IPv6 addresses. */
export function parseIp(text: string): Ip | CelError {
  const bytes = text.includes(':') ? parseIpv6(text.replace(/%.+$/s, '')) : parseIpv4(text)
  if (typeof bytes === 'string') {
    return new CelError(
      `IP Address ${JSON.stringify(text)} parse error during conversion from string: ParseAddr(${JSON.stringify(text)}): ${bytes}`,
    )
  }
  if (text.includes('%')) {
    return new CelError(`IP address ${JSON.stringify(text)} with zone value is not allowed`)
  }
  const bits = bytes.reduce((high, byte) => (high << 8n) | BigInt(byte), 0n)
  const ip = new Ip(bits, text.includes(':') ? 128 : 32)
  if (isMapped(ip)) {
    return new CelError(`IPv4-mapped IPv6 address ${JSON.stringify(text)} is not allowed`)
  }
  return ip
}

/** True for `::ffff:a.b.c.d`. */
function isMapped(ip: Ip): boolean {
  return ip.width === 128 && ip.bits >> 32n === 0xffffn
}

/** The leading `count` bits of an address. */
export function getPrefix(ip: Ip, count: number): bigint {
  return ip.bits >> BigInt(ip.width - count)
}

function hasPrefix(ip: Ip, width: 32 | 128, bits: bigint, count: number): boolean {
  return ip.width === width && getPrefix(ip, count) === bits
}

export function isLoopback(ip: Ip): boolean {
  return hasPrefix(ip, 32, 127n, 8) || (ip.width === 128 && ip.bits === 1n)
}

export function isLinkLocalUnicast(ip: Ip): boolean {
  return hasPrefix(ip, 32, 0xa9fen, 16) || hasPrefix(ip, 128, 0x3fan, 10)
}

/** 224.0.0.0/24, or ff02::/16 whatever the flag bits. */
export function isLinkLocalMulticast(ip: Ip): boolean {
  if (ip.width === 32) return getPrefix(ip, 24) === 0xe00000n
  return (getPrefix(ip, 16) & 0xff0fn) === 0xff02n
}

function isMulticast(ip: Ip): boolean {
  return hasPrefix(ip, 32, 0xen, 4) || hasPrefix(ip, 128, 0xffn, 8)
}

/** Private and unique-local addresses are global unicast too. */
function isGlobalUnicast(ip: Ip): boolean {
  const broadcast = ip.width === 32 && ip.bits === 0xffff_ffffn
  const special = isLoopback(ip) || isMulticast(ip) || isLinkLocalUnicast(ip)
  return ip.bits !== 0n && !broadcast && !special
}

function isCanonical(text: string): CelResult {
  const ip = parseIp(text)
  return ip instanceof CelError ? ip : ip.key === text
}

const ip: Guard<Ip> = instance(Ip)

/** IP addresses. */
export const ips: Library = {
  string_to_ip: overload('ip', [string], parseIp),
  is_ip: overload('isIP', [string], (text) => parseIp(text) instanceof Ip),
  ip_is_canonical: overload('ip.isCanonical', [string], isCanonical),
  ip_family: overload('family', [ip], (value) => (value.width === 32 ? 4 : 6)),
  ip_is_unspecified: overload('isUnspecified', [ip], (value) => value.bits === 0n),
  ip_is_loopback: overload('isLoopback', [ip], isLoopback),
  ip_is_link_local_multicast: overload('isLinkLocalMulticast', [ip], isLinkLocalMulticast),
  ip_is_link_local_unicast: overload('isLinkLocalUnicast', [ip], isLinkLocalUnicast),
  ip_is_global_unicast: overload('isGlobalUnicast', [ip], isGlobalUnicast),
  ip_to_string: overload('string', [ip], (value) => value.key),
}
