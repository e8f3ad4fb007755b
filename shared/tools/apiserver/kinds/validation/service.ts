import { objectAt } from '../../../../json/fields.ts'
import { internalError } from '../../status.ts'
import {
  hasHealthCheck,
  hasNodePorts,
  isExternal,
  NODE_PORTS,
  nodePortsOfOthers,
} from '../strategy/service.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { dnsLabelErrors, dnsSubdomainErrors, qualifiedNameErrors } from './names.ts'
import { internal } from './printed.ts'
import { checkLabels } from './selector.ts'
import {
  checkPort,
  cidrErrors,
  getSpellingRule,
  ipErrors,
  messagesIf,
  PROTOCOLS,
  reachableIpErrors,
} from './values.ts'

/**
 * New node ports have to be free and, except in a dry run, in the cluster's range. Throws
 * `StatusError` for that of the health check, which the API server does not report as a field.
 */
const checkAllocation: KindCheck = (service, old, context, isDryRun) => {
  const [spec, stored] = [service.at('spec'), old.at('spec')]
  if (!hasNodePorts(objectAt(spec.value))) return
  const { first, last } = NODE_PORTS
  const held = nodePortsOfOthers(objectAt(service.value), context)
  const whyRefused = (port: number) => {
    if (held.has(port)) return 'provided port is already allocated'
    if (isDryRun || (port >= first && port <= last)) return undefined
    context.assume('the cluster has the default range of node ports')
    return `provided port is not in the valid range. The range of valid ports is ${first}-${last}`
  }
  held.add(stored.at('healthCheckNodePort').value)
  const own = new Set(getPorts(stored).map(({ number }) => number))
  for (const port of getPorts(spec)) {
    const cause = own.has(port.number) ? undefined : whyRefused(port.number)
    if (cause !== undefined) return port.invalid(cause)
  }
  if (!hasHealthCheck(objectAt(spec.value)) || hasHealthCheck(objectAt(stored.value))) return
  // A port that this update gives up is released only afterwards.
  for (const { number } of [...getPorts(stored), ...getPorts(spec)]) held.add(number)
  const { number } = spec.at('healthCheckNodePort')
  const cause = whyRefused(number)
  if (cause !== undefined)
    throw internalError(`failed to allocate requested HealthCheck NodePort ${number}: ${cause}`)
}

function getPorts(spec: ObjectField): ObjectField[] {
  return spec.at('ports').items.flatMap((port) => port.at('nodePort').ifSet ?? [])
}

const PORT = { Name: '', Protocol: '', AppProtocol: null, Port: 0, TargetPort: 0, NodePort: 0 }
const ONLY_BALANCED = "may only be used when `type` is 'LoadBalancer'"
const NOT_EXTERNAL_NAME = 'may not be set for ExternalName services'
const TOPOLOGY_MODE = 'service.kubernetes.io/topology-mode'
const TOPOLOGY_HINTS = 'service.kubernetes.io/topology-aware-hints'
const SOURCE_RANGES = 'service.beta.kubernetes.io/load-balancer-source-ranges'
const MAX_AFFINITY_SECONDS = 86_400

const isHeadless = (spec: ObjectField) => spec.at('clusterIP').text === 'None'

export const checkService: KindCheck = (service, old, context, isDryRun) => {
  const spec = service.at('spec')
  const type = spec.at('type')
  // Allocation comes first, and ends the request if it fails.
  if (type.text !== 'ExternalName' && !spec.passes(() => checkAddresses(spec))) return
  if (!spec.passes(() => checkSingleStack(spec))) return
  if (!spec.passes(() => checkAllocation(service, old, context, isDryRun))) return
  const [address] = spec.at('clusterIPs').items
  const stored = old.at('spec').at('clusterIP')
  if (stored.isFilled && !address?.equals(stored))
    address?.invalid('may not change once set', spec.at('clusterIPs').value)
  const annotations = service.at('metadata').at('annotations')
  const [mode, hints] = [annotations.key(TOPOLOGY_MODE), annotations.key(TOPOLOGY_HINTS)]
  if (hints.isSet && !mode.equals(hints))
    mode.ifSet?.invalid(`must match annotations[${TOPOLOGY_HINTS}] when both are specified`)
  if (!isHeadless(spec) && type.text !== 'ExternalName') spec.requireAll('ports')
  if (isHeadless(spec) && hasNodePorts(objectAt(spec.value)))
    address?.invalid(`may not be set to 'None' for ${type.text} services`)
  if (type.text === 'ExternalName') checkExternalName(spec)
  checkPorts(spec.at('ports'))
  checkLabels(spec.at('selector'))
  checkAffinity(spec)
  for (const ip of spec.at('externalIPs').items) ip.satisfies(reachableIpErrors)
  type.oneOf('ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort')
  checkNodePorts(spec)
  checkDistinctPorts(spec.at('ports'))
  checkBalancer(spec, annotations.key(SOURCE_RANGES))
  checkTraffic(spec, old.at('spec'))
  checkSpellings(service, old, context.cluster.minor)
}

function checkSpellings(service: ObjectField, old: ObjectField, minor: number): void {
  const spec = service.at('spec')
  for (const [name, reportedAs] of [
    ['clusterIPs', 'clusterIPs'],
    ['externalIPs', 'externalIPs'],
    ['loadBalancerSourceRanges', 'LoadBalancerSourceRanges'],
  ] as const) {
    const stored = old
      .at('spec')
      .at(name)
      .texts.map((text) => text.trim())
    for (const item of spec.at(name, reportedAs).items)
      item.satisfies(getSpellingRule(minor, stored), item.text.trim())
  }
  const rangesOf = (each: ObjectField) => each.at('metadata').at('annotations').key(SOURCE_RANGES)
  const annotated = rangesOf(service)
  if (spec.has('loadBalancerSourceRanges') || annotated.equals(rangesOf(old))) return
  for (const range of annotated.text.split(','))
    annotated.satisfies(getSpellingRule(minor), range.trim())
}

function checkAddresses(spec: ObjectField): void {
  const addresses = spec.at('clusterIPs')
  if (!spec.has('clusterIP')) addresses.invalid('must be empty when `clusterIP` is not specified')
  else if (addresses.texts[0] !== spec.at('clusterIP').text)
    addresses.invalid('first value must match `clusterIP`')
  const seen = new Set<string>()
  for (const family of spec.at('ipFamilies').items) {
    family.oneOf('IPv4', 'IPv6')
    family.uniqueIn(seen)
  }
  spec.at('ipFamilyPolicy').oneOf('PreferDualStack', 'RequireDualStack', 'SingleStack')
  if (isHeadless(spec)) {
    if (addresses.size > 1) addresses.invalid("'None' must be the first and only value")
  } else if (spec.passes(() => addresses.items.forEach((each) => void each.satisfies(ipErrors))))
    checkFamilies(addresses, spec.at('ipFamilies').texts)
}

function checkFamilies(addresses: ObjectField, families: readonly string[]): void {
  const found = addresses.texts.map((text) => (text.includes(':') ? 'IPv6' : 'IPv4'))
  if (found.length > 2) addresses.invalid('may only hold up to 2 values')
  if (found.length > 1 && new Set(found).size === 1)
    addresses.invalid('may specify no more than one IP for each IP family')
  for (const [at, address] of addresses.items.entries()) {
    const family = families[at] ?? ''
    if (/^IPv[46]$/.test(family) && family !== found[at])
      address.invalid(`expected an ${family} value as indicated by \`ipFamilies[${at}]\``)
  }
}

function checkSingleStack(spec: ObjectField): void {
  const policy = spec.at('ipFamilyPolicy')
  if (policy.text !== 'SingleStack' || spec.at('ipFamilies').size !== 2) return
  policy.invalid(
    "must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified",
  )
}

function checkExternalName(spec: ObjectField): void {
  for (const name of ['clusterIPs', 'ipFamilies', 'ipFamilyPolicy'])
    spec.at(name).ifSet?.forbidden(NOT_EXTERNAL_NAME)
  const name = spec.at('externalName')
  name.holding(name.text.replace(/\.$/, '')).require()?.satisfies(dnsSubdomainErrors)
}

function checkPorts(ports: ObjectField): void {
  const names = new Set<string>()
  for (const port of ports.items) {
    const name = ports.size > 1 ? port.at('name').require() : port.at('name').ifFilled
    name?.satisfies(dnsLabelErrors)
    name?.uniqueIn(names)
    checkPort(port.at('port'))
    port.at('protocol').oneOf(...PROTOCOLS)
    checkPort(port.at('targetPort'))
    port.at('appProtocol').ifSet?.satisfies(qualifiedNameErrors)
  }
}

function checkAffinity(spec: ObjectField): void {
  spec.at('sessionAffinity').oneOf('ClientIP', 'None')
  const seconds = spec.at('sessionAffinityConfig').at('clientIP').at('timeoutSeconds')
  if (seconds.number > 0 && seconds.number <= MAX_AFFINITY_SECONDS) return
  seconds.ifSet?.invalid(`must be greater than 0 and less than ${MAX_AFFINITY_SECONDS}`)
}

function checkNodePorts(spec: ObjectField): void {
  const seen = new Set<string>()
  for (const port of spec.at('ports').items.filter((each) => each.has('nodePort'))) {
    const node = port.at('nodePort')
    const key = `${node.number}/${port.at('protocol').text}`
    if (spec.at('type').text === 'ClusterIP')
      node.forbidden("may not be used when `type` is 'ClusterIP'")
    if (seen.has(key)) node.duplicate()
    seen.add(key)
  }
}

function checkDistinctPorts(ports: ObjectField): void {
  const seen = new Set<string>()
  for (const each of ports.items) {
    const [port, protocol] = [each.at('port').number, each.at('protocol').text]
    if (seen.has(`${port}/${protocol}`)) each.duplicate(internal({ port, protocol }, PORT))
    seen.add(`${port}/${protocol}`)
  }
}

function checkBalancer(spec: ObjectField, annotated: ObjectField): void {
  const isBalanced = spec.at('type').text === 'LoadBalancer'
  const ranges = spec.at('loadBalancerSourceRanges', 'LoadBalancerSourceRanges')
  if (!isBalanced) (ranges.ifSet ?? annotated.ifSet)?.forbidden(ONLY_BALANCED)
  if (!ranges.isSet && annotated.text.trim())
    for (const range of annotated.text.split(',')) annotated.satisfies(cidrErrors, range.trim())
  for (const range of ranges.items) range.satisfies(cidrErrors, range.text.trim())
  if (isBalanced) spec.at('loadBalancerClass').ifSet?.satisfies(qualifiedNameErrors)
  else
    for (const name of ['allocateLoadBalancerNodePorts', 'loadBalancerClass'])
      spec.at(name).ifSet?.forbidden(ONLY_BALANCED)
}

function checkTraffic(spec: ObjectField, old: ObjectField): void {
  const external = spec.at('externalTrafficPolicy').ifSet
  if (isExternal(objectAt(spec.value))) external?.oneOf('Cluster', 'Local')
  else external?.invalid('may only be set for externally-accessible services')
  const health = spec.at('healthCheckNodePort')
  if (!hasHealthCheck(objectAt(spec.value))) {
    health.ifSet?.invalid(
      "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
    )
  } else {
    checkPort(health)
    const stored = old.at('healthCheckNodePort')
    if (stored.isSet && !health.equals(stored)) health.forbidden('field is immutable')
  }
  spec.at('internalTrafficPolicy').ifSet?.oneOf('Cluster', 'Local')
  spec.at('trafficDistribution').ifSet?.oneOf('PreferClose', 'PreferSameZone', 'PreferSameNode')
}

const PREFER_CLOSE_DEPRECATED_SINCE = 35
const EXTERNAL_IPS_DEPRECATED_SINCE = 36

export function serviceWarnings(service: ObjectField, minor: number): string[] {
  const spec = service.at('spec')
  const isAlias = spec.at('type').text === 'ExternalName'
  const isRouted = !isAlias && !isHeadless(spec)
  return messagesIf(
    [
      isHeadless(spec) && spec.has('loadBalancerIP'),
      'spec.loadBalancerIP is ignored for headless services',
    ],
    [
      isHeadless(spec) && spec.has('externalIPs'),
      'spec.externalIPs is ignored for headless services',
    ],
    [
      isHeadless(spec) && spec.at('sessionAffinity').text !== 'None',
      'spec.SessionAffinity is ignored for headless services',
    ],
    [
      minor >= EXTERNAL_IPS_DEPRECATED_SINCE && isRouted && spec.has('externalIPs'),
      'spec.externalIPs is deprecated and may no longer be implemented in some clusters',
    ],
    [
      isAlias && spec.has('externalIPs'),
      'spec.externalIPs is ignored when spec.type is "ExternalName"',
    ],
    [
      !isAlias && spec.has('externalName'),
      'spec.externalName is ignored when spec.type is not "ExternalName"',
    ],
    [
      minor >= PREFER_CLOSE_DEPRECATED_SINCE &&
        spec.at('trafficDistribution').text === 'PreferClose',
      'spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone"',
    ],
  )
}
