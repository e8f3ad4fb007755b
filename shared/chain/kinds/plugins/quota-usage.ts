import type { JsonObject } from '../../../json.ts'
import { objectAt, objectsAt, stringAt } from '../../fields.ts'
import { type Amounts, amountsAt, largestAmounts, totalAmounts } from './amounts.ts'
import { podAmounts } from './pod-resources.ts'
import { storageClassOf } from './storage.ts'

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
const COMPUTE = ['cpu', 'memory', 'ephemeral-storage']
/** A request for all devices of a class is charged as many as one claim can hold. */
const DEVICES_PER_CLAIM = 32

const CHARGES = new Map([
  ['pods', podCharges],
  ['services', serviceCharges],
  ['persistentvolumeclaims', storageCharges],
  ['resourceclaims.resource.k8s.io', deviceCharges],
])

/** What one object of a resource uses up, by the names that quotas have for it. */
export function quotaUsage(resource: string, object: JsonObject): Amounts {
  const usage = new Map([[`count/${resource}`, '1'], ...(CHARGES.get(resource)?.(object) ?? [])])
  return COUNTED_BY_NAME.includes(resource) ? usage.set(resource, '1') : usage
}

function podCharges(pod: JsonObject): Charge[] {
  if (['Succeeded', 'Failed'].includes(stringAt(pod, 'status', 'phase'))) return []
  const overhead = amountsAt(pod, 'spec', 'overhead')
  const charges: Charge[] = [['pods', '1']]
  for (const [name, amount] of totalAmounts([podAmounts(pod, 'requests'), overhead])) {
    charges.push([`requests.${name}`, amount])
    if (COMPUTE.includes(name) || name.startsWith('hugepages-')) charges.push([name, amount])
  }
  const limits = podAmounts(pod, 'limits')
  for (const [name, amount] of totalAmounts([limits, overhead])) {
    if (COMPUTE.includes(name) && limits.has(name)) charges.push([`limits.${name}`, amount])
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
  const ofClass = `${storageClassOf(claim)}.storageclass.storage.k8s.io`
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
