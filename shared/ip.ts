/** Returns the four bytes of a dotted address, or the message of Go's `netip.ParseAddr`. */
export function parseIpv4(text: string): number[] | string {
  if (!/^[\d.]*$/.test(text) || !text.includes('.')) return 'unable to parse IP'
  const octets = text.split('.')
  if (octets.includes('')) return 'IPv4 field must have at least one digit'
  if (/(^|\.)0\d/.test(text)) return 'IPv4 field has octet with leading zero'
  const bytes = octets.map(Number)
  if (bytes.some((byte) => byte > 255)) return 'IPv4 field has value >255'
  if (bytes.length === 4) return bytes
  return bytes.length < 4 ? 'IPv4 address too short' : 'IPv4 address too long'
}

/** Returns the 16 bytes of an IPv6 address without a zone, or Go's error message. */
export function parseIpv6(text: string): number[] | string {
  const halves = text.split('::')
  if (halves.length > 2) return 'multiple :: in address'
  const head = parseGroups(halves[0] ?? '', halves.length === 1)
  if (typeof head === 'string') return head
  const tail = parseGroups(halves[1] ?? '', true)
  if (typeof tail === 'string') return tail
  const missing = 16 - head.length - tail.length
  // `::` stands for at least one group; without it nothing may be missing.
  if (halves.length === 1 ? missing !== 0 : missing < 2) {
    return missing > 0 ? 'address string too short' : 'trailing garbage after address'
  }
  return head.concat(Array<number>(missing).fill(0), tail)
}

/** Returns the bytes of `a:b:c`, where the last group may be a dotted IPv4 address. */
function parseGroups(text: string, mayEndInIpv4: boolean): number[] | string {
  const groups = text === '' ? [] : text.split(':')
  const bytes: number[] = []
  for (const [index, group] of groups.entries()) {
    if (mayEndInIpv4 && index === groups.length - 1 && group.includes('.')) {
      const ipv4 = parseIpv4(group)
      return typeof ipv4 === 'string' ? ipv4 : bytes.concat(ipv4)
    }
    if (group.length > 4) return 'each group must have 4 or less digits'
    if (!/^[0-9a-f]+$/i.test(group)) {
      return 'each colon-separated field must have at least one digit'
    }
    const value = Number.parseInt(group, 16)
    bytes.push(value >> 8, value & 0xff)
  }
  return bytes
}

/** Takes off the brackets that an IPv6 address has in a URL. */
export function unbracket(host: string): string {
  return host.startsWith('[') && host.endsWith(']') ? host.slice(1, -1) : host
}
