import { objectAt } from '../../fields.ts'
import { internalError } from '../../status.ts'
import { hasHealthCheck, hasNodePorts, NODE_PORTS, nodePortsOfOthers } from '../strategy/service.ts'
import type { KindCheck, ObjectField } from './field.ts'

/**
 * New node ports have to be free and, except in a dry run, in the cluster's range. Throws
 * `StatusError` for that of the health check, which the API server does not report as a field.
 */
export const checkAllocation: KindCheck = (service, old, context, isDryRun) => {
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
  const own = new Set(portsOf(stored).map(({ number }) => number))
  for (const port of portsOf(spec)) {
    const cause = own.has(port.number) ? undefined : whyRefused(port.number)
    if (cause !== undefined) return port.invalid(cause)
  }
  if (!hasHealthCheck(objectAt(spec.value)) || hasHealthCheck(objectAt(stored.value))) return
  // A port that this update gives up is released only afterwards.
  for (const { number } of [...portsOf(stored), ...portsOf(spec)]) held.add(number)
  const { number } = spec.at('healthCheckNodePort')
  const cause = whyRefused(number)
  if (cause !== undefined)
    throw internalError(`failed to allocate requested HealthCheck NodePort ${number}: ${cause}`)
}

function portsOf(spec: ObjectField): ObjectField[] {
  return spec.at('ports').items.flatMap((port) => port.at('nodePort').ifSet ?? [])
}
