import { objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { type Amounts, amountsAt, largestAmounts, podAmounts, totalAmounts } from './amounts.ts'
import { getStorageClass } from './storage.ts'

type Charge = [name: string, amount: string]

/** These are also counted under their bare name. */
const COUNTED_BY_NAME = [
  'configmaps',
  'persistentvolumeclaims',
  'replicationcontrollers',
  'resourcequotas',
  'secrets',
  'services',
]
/** A request for all devices of a class is charged as many as one claim can hold. */
const DEVICES_PER_CLAIM = 32

/** The resources that use up more than their count, and the names under which they do. */
const METERS = new Map([
  [
    'pods',
    {
      charges: podCharges,
      names:
        /^(pods|((requests|limits)\.)?(cpu|memory|ephemeral-storage)|(requests\.)?hugepages-.*|requests\..*\/.*)$/,
    },
  ],
  ['services', { charges: serviceCharges, names: /^services\.(loadbalancers|nodeports)$/ }],
  [
    'persistentvolumeclaims',
    { charges: storageCharges, names: /^requests\.storage$|\.storageclass\.storage\.k8s\.io\// },
  ],
  [
    'resourceclaims.resource.k8s.io',
    { charges: deviceCharges, names: /\.deviceclass\.resource\.k8s\.io\/devices$/ },
  ],
])

/** True when objects of this resource can be charged under this name of a quota. */
export function isMetered(resource: string, name: string): boolean {
  return countNames(resource).includes(name) || (METERS.get(resource)?.names.test(name) ?? false)
}

/** What one object uses up. Only the names that are metered count. */
export function quotaUsage(resource: string, object: JsonObject): Amounts {
  const counts = countNames(resource).map((name): Charge => [name, '1'])
  return new Map([...counts, ...(METERS.get(resource)?.charges(object) ?? [])])
}

function countNames(resource: string): string[] {
  return [`count/${resource}`, ...(COUNTED_BY_NAME.includes(resource) ? [resource] : [])]
}

function podCharges(pod: JsonObject): Charge[] {
  if (['Succeeded', 'Failed'].includes(stringAt(pod, 'status', 'phase'))) return []
  const overhead = amountsAt(pod, 'spec', 'overhead')
  const charges: Charge[] = [['pods', '1']]
  for (const [name, amount] of totalAmounts([podAmounts(pod, 'requests'), overhead])) {
    charges.push([`requests.${name}`, amount], [name, amount])
  }
  const limits = podAmounts(pod, 'limits')
  for (const [name, amount] of totalAmounts([limits, overhead])) {
    if (limits.has(name)) charges.push([`limits.${name}`, amount])
  }
  return charges
}

function serviceCharges(service: JsonObject): Charge[] {
  const { type, allocateLoadBalancerNodePorts, ports } = objectAt(service, 'spec')
  const isBalancer = type === 'LoadBalancer'
  const allocates = type === 'NodePort' || (isBalancer && allocateLoadBalancerNodePorts !== false)
  const exposed = objectsAt(ports).filter(({ nodePort }) => allocates || (isBalancer && nodePort))
  return [
    ['services.loadbalancers', isBalancer ? '1' : '0'],
    ['services.nodeports', String(exposed.length)],
  ]
}

function storageCharges(claim: JsonObject): Charge[] {
  const sizes = [
    amountsAt(claim, 'spec', 'resources', 'requests'),
    amountsAt(claim, 'status', 'allocatedResources'),
  ]
  const size = largestAmounts(sizes).get('storage') ?? '0'
  const ofClass = `${getStorageClass(claim)}.storageclass.storage.k8s.io`
  return [
    ['requests.storage', size],
    [`${ofClass}/requests.storage`, size],
    [`${ofClass}/persistentvolumeclaims`, '1'],
  ]
}

/** Of alternatives, the largest of each class is charged. */
function deviceCharges(claim: JsonObject): Charge[] {
  const devices = ({ deviceClassName, allocationMode, count = 1 }: JsonObject): Amounts =>
    new Map([
      [
        `${deviceClassName}.deviceclass.resource.k8s.io/devices`,
        String(allocationMode === 'All' ? DEVICES_PER_CLAIM : count),
      ],
    ])
  const requests = objectsAt(claim, 'spec', 'devices', 'requests').map(
    ({ exactly, firstAvailable }) =>
      exactly ? devices(objectAt(exactly)) : largestAmounts(objectsAt(firstAvailable).map(devices)),
  )
  return [...totalAmounts(requests)]
}
