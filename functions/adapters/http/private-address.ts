import { BlockList, isIPv6 } from 'node:net'

/** This machine, its link, and the ranges of RFC 1918 and RFC 6598. */
const IPV4_RANGES = [
  ['0.0.0.0', 8],
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
] as const

const IPV6_RANGES = [
  ['::', 127],
  ['fc00::', 7],
  ['fe80::', 10],
] as const

const ranges = new BlockList()
for (const [network, bits] of IPV6_RANGES) ranges.addSubnet(network, bits, 'ipv6')
for (const [network, bits] of IPV4_RANGES) {
  ranges.addSubnet(network, bits, 'ipv4')
  // A NAT64 gateway leads from this prefix to the IPv4 address (RFC 6052).
  ranges.addSubnet(`64:ff9b::${network}`, 96 + bits, 'ipv6')
}

/** True for an IP address of this machine or of a private network. */
export function isPrivateAddress(address: string): boolean {
  return ranges.check(address, isIPv6(address) ? 'ipv6' : 'ipv4')
}
