import { formatIp, Ip, parseIp } from '../../../../cel/library/ip.ts'
import type { KindCheck, ObjectField, TextRule } from './field.ts'
import {
  dnsLabelErrors,
  dnsSubdomainErrors,
  labelValueErrors,
  qualifiedNameErrors,
} from './names.ts'
import { quoted } from './printed.ts'
import {
  checkPort,
  getSpellingRule,
  ipErrors,
  isIp,
  joined,
  PROTOCOLS,
  reachableIpErrors,
  spellingErrors,
} from './values.ts'

const MAX_ENDPOINTS = 1000
const MAX_ADDRESSES = 100
const MAX_PORTS = 20_000
const MAX_HINTS = 8

export const checkEndpoints: KindCheck = (endpoints, old, { cluster }) => {
  const subsets = endpoints.at('subsets')
  if (subsets.equals(old.at('subsets'))) return
  for (const subset of subsets.items) {
    const addresses = [...subset.at('addresses').items, ...subset.at('notReadyAddresses').items]
    if (addresses.length === 0) subset.missing('must specify `addresses` or `notReadyAddresses`')
    for (const address of addresses) {
      const ip = address.at('ip')
      ip.satisfies(ipErrors)
      ip.satisfies(getSpellingRule(cluster.minor))
      address.at('hostname').ifFilled?.satisfies(dnsLabelErrors)
      address.at('nodeName').ifSet?.satisfies(dnsSubdomainErrors)
      ip.satisfies(isIp(ip.text) ? reachableIpErrors : () => ['must be a valid IP address'])
    }
    const ports = subset.at('ports')
    for (const port of ports.items) {
      const name = ports.size > 1 ? port.at('name').require() : port.at('name').ifFilled
      name?.satisfies(dnsLabelErrors)
      checkPort(port.at('port'))
      checkProtocols(port)
    }
  }
}

function checkProtocols(port: ObjectField): void {
  port.at('protocol').oneOf(...PROTOCOLS)
  port.at('appProtocol').ifSet?.satisfies(qualifiedNameErrors)
}

export const checkEndpointSlice: KindCheck = (slice, old, { cluster }) => {
  const [type, endpoints] = [slice.at('addressType'), slice.at('endpoints')]
  type.require()?.oneOf('FQDN', 'IPv4', 'IPv6')
  const names = new Set<string>()
  for (const port of slice.at('ports').atMost(MAX_PORTS).items) {
    port.at('name').ifFilled?.satisfies(dnsLabelErrors)
    port.at('name').uniqueIn(names)
    checkProtocols(port)
  }
  const isChanged = !endpoints.equals(old.at('endpoints'))
  for (const endpoint of isChanged ? endpoints.atMost(MAX_ENDPOINTS).items : []) {
    const addresses = endpoint.at('addresses').atMost(MAX_ADDRESSES)
    for (const address of addresses.require('must contain at least 1 address')?.items ?? []) {
      if (type.text === 'FQDN') checkDomain(address)
      else if (/^IPv[46]$/.test(type.text)) checkIp(address, type.text, addresses, cluster.minor)
    }
    endpoint.at('nodeName').ifSet?.satisfies(dnsSubdomainErrors)
    endpoint.at('hostname').ifSet?.satisfies(dnsLabelErrors)
    checkHints(endpoint.at('hints').at('forZones'), labelValueErrors)
    checkHints(endpoint.at('hints').at('forNodes'), dnsSubdomainErrors)
  }
  if (old.isSet) type.immutable(old.at('addressType'))
}

function checkIp(address: ObjectField, family: string, list: ObjectField, minor: number): void {
  for (const rule of family === 'IPv6' ? [strictIpErrors] : [ipErrors, getSpellingRule(minor)])
    if (!address.passes(() => address.satisfies(rule))) return
  const isV6 = address.text.includes(':') && !/^::ffff:[\d.]+$/i.test(address.text)
  if (isV6 !== (family === 'IPv6')) list.invalid(`must be an ${family} address`, address.text)
  address.satisfies(reachableIpErrors)
}

function strictIpErrors(text: string): string[] {
  if (!isIp(text)) return ipErrors(text)
  const ip = parseIp(text)
  if (ip instanceof Ip)
    return formatIp(ip) === text ? [] : [`must be in canonical form (${quoted(formatIp(ip))})`]
  return spellingErrors(text)
}

function checkDomain(address: ObjectField): void {
  const name = address.require()?.holding(address.text.replace(/\.$/, ''))
  if (!name?.passes(() => name.satisfies(joined(dnsSubdomainErrors)))) return
  const labels = name.text.split('.')
  if (labels.length < 2)
    name.invalid('should be a domain with at least two segments separated by dots')
  else for (const label of labels) name.satisfies(joined(dnsLabelErrors), label)
}

function checkHints(hints: ObjectField, rule: TextRule): void {
  const seen = new Set<string>()
  for (const hint of hints.atMost(MAX_HINTS).items) {
    hint.at('name').uniqueIn(seen)
    hint.at('name').satisfies(rule)
  }
}
