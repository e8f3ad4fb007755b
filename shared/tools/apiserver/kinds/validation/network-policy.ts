import { getPrefix, Ip, parseIp } from '../../../../cel/library/ip.ts'
import type { KindCheck, ObjectField, TextRule } from './field.ts'
import { checkSelector } from './selector.ts'
import { checkPort, cidrErrors, getSpellingRule, isCidr, withoutLeadingZeros } from './values.ts'

const PEERS = { ingress: 'from', egress: 'to' }

export const checkNetworkPolicy: KindCheck = (policy, old, { cluster }) => {
  const spec = policy.at('spec')
  const spelling = getSpellingRule(cluster.minor, listCidrs(old.at('spec')))
  checkSelector(spec.at('podSelector'))
  for (const [direction, peers] of Object.entries(PEERS)) {
    for (const rule of spec.at(direction).items) {
      rule.at('ports').items.forEach(checkPortRange)
      for (const peer of rule.at(peers).items) checkPeer(peer, spelling)
    }
  }
  const types = spec.at('policyTypes')
  if (types.size > 2) types.invalid('may not specify more than two policyTypes')
  else for (const type of types.items) type.oneOf('Ingress', 'Egress')
}

function listCidrs(spec: ObjectField): string[] {
  return Object.entries(PEERS)
    .flatMap(([direction, peers]) =>
      spec.at(direction).items.flatMap((rule) => rule.at(peers).items),
    )
    .map((peer) => peer.at('ipBlock'))
    .flatMap((block) => [block.at('cidr').text, ...block.at('except').texts])
}

function checkPortRange(range: ObjectField): void {
  const [port, end] = [range.at('port'), range.at('endPort').ifSet]
  range.at('protocol').oneOf('TCP', 'UDP', 'SCTP')
  if (!port.isSet) end?.invalid('may not be specified when `port` is not specified')
  else if (typeof port.value === 'string') {
    end?.invalid('may not be specified when `port` is non-numeric')
    checkPort(port)
  } else {
    checkPort(port)
    if (end === undefined) return
    if (end.number < port.number) end.invalid('must be greater than or equal to `port`', port.value)
    checkPort(end)
  }
}

function checkPeer(peer: ObjectField, spelling: TextRule): void {
  peer.require('must specify a peer')
  checkSelector(peer.at('podSelector'))
  checkSelector(peer.at('namespaceSelector'))
  if (!peer.has('ipBlock')) return
  checkBlock(peer.at('ipBlock'), spelling)
  if (peer.size > 1) peer.forbidden('may not specify both ipBlock and another peer')
}

function checkBlock(block: ObjectField, spelling: TextRule): void {
  const cidr = block.at('cidr')
  cidr.require()?.satisfies(cidrErrors)
  if (!isCidr(cidr.text)) return
  cidr.satisfies(spelling)
  for (const except of block.at('except').items) {
    except.satisfies(cidrErrors)
    if (isCidr(except.text)) except.satisfies(spelling)
    if (isCidr(except.text) && !isStrictSubnet(except.text, cidr.text))
      except.invalid('must be a strict subset of `cidr`')
  }
}

function isStrictSubnet(inner: string, outer: string): boolean {
  const [small, large] = [getNetwork(inner), getNetwork(outer)]
  if (small.bits <= large.bits) return false
  // Of IPv4-mapped addresses, which the parser does not take, only the sizes are compared.
  if (!(small.ip instanceof Ip && large.ip instanceof Ip)) return true
  return (
    small.ip.width === large.ip.width &&
    getPrefix(small.ip, large.bits) === getPrefix(large.ip, large.bits)
  )
}

function getNetwork(cidr: string) {
  const [address = '', bits] = cidr.split('/')
  return { ip: parseIp(withoutLeadingZeros(address)), bits: Number(bits) }
}
