import { objectAt, objectsAt, stringAt, stringsAt, withFields } from '../../../../json/fields.ts'
import { isJsonEqual, type JsonObject, type JsonValue } from '../../../../json.ts'
import type { ChainContext } from '../../context.ts'
import { editAt, type Preparation, withValue } from './edit.ts'

/** Stand-ins for what the API server draws at random, from its default ranges. */
const CLUSTER_IPS = { IPv4: '10.0.0.10', IPv6: 'fd00::a' }
export const NODE_PORTS = { first: 30_000, last: 32_767 }
/**
 * This avoids the round numbers that a later manifest may use. A dry run starts at the first port.
 */
const FIRST_DRAWN_PORT = 30_617

type Condition = (spec: JsonObject) => boolean

const hasClusterIp: Condition = ({ type }) => type !== 'ExternalName'
const isBalanced: Condition = ({ type }) => type === 'LoadBalancer'
export const hasNodePorts: Condition = (spec) => spec.type === 'NodePort' || isBalanced(spec)
const getsNodePorts: Condition = (spec) =>
  hasNodePorts(spec) && spec.allocateLoadBalancerNodePorts !== false
export const hasHealthCheck: Condition = (spec) =>
  isBalanced(spec) && spec.externalTrafficPolicy === 'Local'
export const isExternal: Condition = (spec) =>
  hasNodePorts(spec) || (spec.type === 'ClusterIP' && 'externalIPs' in spec)

/** Fields that go when a Service stops needing them, unless the same update changes them. */
const NEEDED_WHILE: Readonly<Record<string, Condition>> = {
  clusterIP: hasClusterIp,
  clusterIPs: hasClusterIp,
  ipFamilies: hasClusterIp,
  ipFamilyPolicy: hasClusterIp,
  internalTrafficPolicy: hasClusterIp,
  healthCheckNodePort: hasHealthCheck,
  allocateLoadBalancerNodePorts: isBalanced,
  loadBalancerClass: isBalanced,
  externalTrafficPolicy: isExternal,
}

/** Allocates cluster IPs and node ports. An update keeps those that it does not name. */
export const prepareService: Preparation = (service, { oldObject, dryRun }, context) => {
  const old = objectAt(oldObject, 'spec')
  let spec = objectAt(service, 'spec')
  if (oldObject) spec = withoutLeftovers(withAllocated(spec, old), old)
  if (spec.clusterIP && !spec.clusterIPs) spec = { ...spec, clusterIPs: [spec.clusterIP] }
  if (hasClusterIp(spec)) spec = withAddresses(spec, old, context)
  if (hasNodePorts(spec))
    spec = withNodePorts(
      spec,
      new Set([
        ...nodePortsOfOthers(service, context),
        ...getNodePorts(old),
        old.healthCheckNodePort,
      ]),
      dryRun ? NODE_PORTS.first : FIRST_DRAWN_PORT,
    )
  const result = { ...service, spec }
  return isBalanced(spec) ? result : withValue(result, 'status.loadBalancer', {})
}

function withAllocated(written: JsonObject, old: JsonObject): JsonObject {
  let spec = written
  for (const name of ['clusterIP', 'clusterIPs', 'healthCheckNodePort']) {
    if (NEEDED_WHILE[name]?.(spec)) spec = withValue(spec, name, spec[name] ?? old[name])
  }
  // A client that knows only `clusterIP` leaves the list as it was.
  if (spec.clusterIP !== old.clusterIP && isSame('clusterIPs', spec, old)) {
    spec = withValue(spec, 'clusterIPs', undefined)
  }
  if (!getsNodePorts(spec) || !getsNodePorts(old)) return spec
  const taken = getNodePorts(spec)
  const free = objectsAt(old, 'ports').filter(({ nodePort }) => !taken.has(nodePort))
  const byName = new Map(free.map(({ name, nodePort }) => [name, nodePort]))
  return editAt(spec, ['ports'], (port) =>
    withValue(port, 'nodePort', port.nodePort ?? byName.get(port.name)),
  )
}

function withoutLeftovers(spec: JsonObject, old: JsonObject): JsonObject {
  let result = spec
  for (const [name, isNeeded] of Object.entries(NEEDED_WHILE)) {
    if (isNeeded(old) && !isNeeded(spec) && isSame(name, spec, old))
      result = withValue(result, name, undefined)
  }
  const before = getNodePorts(old)
  if (hasNodePorts(spec) || [...getNodePorts(spec)].some((port) => !before.has(port))) return result
  return editAt(result, ['ports'], (port) => withValue(port, 'nodePort', undefined))
}

function isSame(name: string, spec: JsonObject, old: JsonObject): boolean {
  return isJsonEqual(spec[name] ?? null, old[name] ?? null)
}

function getNodePorts(spec: JsonObject): Set<JsonValue | undefined> {
  return new Set(
    objectsAt(spec, 'ports')
      .map(({ nodePort }) => nodePort)
      .filter(Boolean),
  )
}

/** The cluster is taken to have IPv4 alone, unless the Service cannot do without IPv6. */
function withAddresses(spec: JsonObject, old: JsonObject, context: ChainContext): JsonObject {
  const written = stringsAt(spec, 'clusterIPs')
  const isHeadless = written[0] === 'None'
  // Without an address and a selector, nothing depends on the cluster's families.
  const isManual = isHeadless && !spec.selector
  const policy =
    spec.ipFamilyPolicy ?? old.ipFamilyPolicy ?? (isManual ? 'RequireDualStack' : 'SingleStack')
  const named = stringsAt(spec, 'ipFamilies')
  const families = [
    ...named,
    ...written.slice(named.length).map((ip) => (ip.includes(':') ? 'IPv6' : 'IPv4')),
  ]
  if (families.length === 0) families.push('IPv4')
  const isDual = isManual ? policy !== 'SingleStack' : policy === 'RequireDualStack'
  if (isDual && families.length === 1) families.push(families[0] === 'IPv4' ? 'IPv6' : 'IPv4')
  if (!isManual && families.includes('IPv6'))
    context.assumeValid('the cluster has a Service range for IPv6')
  if (!isHeadless && spec.clusterIP && !old.clusterIP) {
    context.assume(`the cluster IP ${stringAt(spec, 'clusterIP')} is free and in the Service range`)
  }
  const drawn = families.map(
    (family, at) => written[at] ?? CLUSTER_IPS[family === 'IPv6' ? family : 'IPv4'],
  )
  return withFields(spec, {
    clusterIP: written.length > 0 ? spec.clusterIP : drawn[0],
    clusterIPs: isHeadless ? written : drawn,
    ipFamilies: families,
    ipFamilyPolicy: policy,
  })
}

/** The node ports that the cluster's other Services hold, in any namespace and for any protocol. */
export function nodePortsOfOthers(
  service: JsonObject,
  { cluster }: ChainContext,
): Set<JsonValue | undefined> {
  const isOther = (each: JsonObject) =>
    ['name', 'namespace'].some(
      (key) => stringAt(each, 'metadata', key) !== stringAt(service, 'metadata', key),
    )
  const specs = cluster
    .list({ group: '', resource: 'services' })
    .filter(isOther)
    .map((each) => objectAt(each, 'spec'))
  return new Set(
    specs.filter(hasNodePorts).flatMap((spec) => [...getNodePorts(spec), spec.healthCheckNodePort]),
  )
}

function withNodePorts(spec: JsonObject, held: ReadonlySet<unknown>, first: number): JsonObject {
  const taken = getNodePorts(spec).add(spec.healthCheckNodePort)
  let next = first
  const draw = () => {
    while (taken.has(next) || held.has(next)) next++
    return next++
  }
  // One port number has one node port for all its protocols.
  const named = objectsAt(spec, 'ports').filter(({ nodePort }) => nodePort)
  const byNumber = new Map(named.map(({ port, nodePort }) => [port, nodePort]))
  const result = editAt(spec, ['ports'], (port) => {
    if (port.nodePort || !getsNodePorts(spec)) return port
    const nodePort = byNumber.get(port.port) ?? draw()
    byNumber.set(port.port, nodePort)
    return { ...port, nodePort }
  })
  return hasHealthCheck(spec) ? { healthCheckNodePort: draw(), ...result } : result
}
