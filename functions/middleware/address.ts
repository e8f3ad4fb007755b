import type { Bytes } from '#shared/bytes.ts'
import { parseIpv4, parseIpv6 } from '#shared/ip.ts'

/** The first bytes of `::ffff:a.b.c.d`. */
const MAPPED_PREFIX = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]

/** An IP range: the network address (4 or 16 bytes) and the prefix length. */
export interface AddressRange {
  network: Bytes
  bits: number
}

/**
 * The bytes of an IPv4 (4) or IPv6 (16) address, or undefined. An IPv4 address mapped into IPv6 (`::ffff:192.0.2.1`)
 * gives its four bytes, so that a dual-stack listener and an IPv4 range agree. Zones (`%eth0`) are refused.
 */
export function parseAddress(text: string): Bytes | undefined {
  const bytes = text.includes(':') ? parseIpv6(text) : parseIpv4(text)
  if (typeof bytes === 'string') return undefined
  const isMapped = bytes.length === 16 && MAPPED_PREFIX.every((byte, at) => bytes[at] === byte)
  return new Uint8Array(isMapped ? bytes.slice(12) : bytes)
}

/** Parses a CIDR. Undefined if it is malformed or has host bits set. */
export function parseRange(text: string): AddressRange | undefined {
  const [address = '', length = '', ...more] = text.split('/')
  const network = parseAddress(address)
  if (network === undefined || more.length > 0 || !/^(0|[1-9]\d{0,2})$/.test(length))
    return undefined
  const given = Number(length)
  // The prefix length of an IPv4-mapped network includes the 96 mapping bits.
  const bits = address.includes(':') && network.length === 4 ? given - 96 : given
  if (bits < 0 || bits > network.length * 8) return undefined
  const range = { network, bits }
  return network.every((byte, index) => (byte & ~mask(bits, index)) === 0) ? range : undefined
}

/** True when the address lies in the range. Addresses of the other family never do. */
export function isInRange(address: Bytes, range: AddressRange): boolean {
  return (
    address.length === range.network.length &&
    address.every((byte, index) => (byte & mask(range.bits, index)) === range.network[index])
  )
}

/** The part of byte `index` that belongs to the first `bits` bits. */
function mask(bits: number, index: number): number {
  const own = Math.min(8, Math.max(0, bits - index * 8))
  return (0xff << (8 - own)) & 0xff
}
