import { objectAt, objectsAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { MAX_REFERENCE_CHARS } from '../../../../limits/review.ts'
import { amountsAt, podAmounts } from '../plugins/amounts.ts'
import { fillIn } from './rule.ts'

// The API server's grammar of references differs from that of shared/image: it takes one-letter
// repositories, for example.
const HOST = /^([a-z\d]+((-+|\.)[a-z\d]+)*|\[[a-f\d:]+\])(:\d+)?\//i
const LATEST =
  /^[a-z\d]+(([./]|__?|-+)[a-z\d]+)*(:latest(@sha(256:[a-f\d]{64}|384:[a-f\d]{96}|512:[a-f\d]{128}))?)?$/
const IMAGE_ID = /^[a-f\d]{64}$/

/** `Always` for a valid reference with the tag `latest`, or with neither tag nor digest. */
export function getPullPolicy(image: string): string {
  const isName = image.length <= MAX_REFERENCE_CHARS && !IMAGE_ID.test(image)
  return isName && LATEST.test(image.replace(HOST, '')) ? 'Always' : 'IfNotPresent'
}

/** What a Pod gets and a pod template does not. */
export function withPodDefaults(pod: JsonObject): JsonObject {
  return withPodResources(withContainerDefaults(pod))
}

/** From this version on, `spec.resources` gets its defaults after mutation, on creation only. */
export const LATE_RESOURCES_SINCE = 37

export function withContainerDefaults(pod: JsonObject): JsonObject {
  const spec: JsonObject = { enableServiceLinks: true, ...objectAt(pod, 'spec') }
  for (const list of ['containers', 'initContainers'].filter((name) => spec[name])) {
    const containers = objectsAt(spec, list).map(withRequests)
    spec[list] = spec.hostNetwork ? containers.map(withHostPorts) : containers
  }
  return { ...pod, spec }
}

export function withPodResources(pod: JsonObject): JsonObject {
  const spec = objectAt(pod, 'spec')
  return spec.resources ? { ...pod, spec: { ...spec, resources: podResources(pod) } } : pod
}

/** A Pod with limits of its own requests what its containers do, or else those limits. */
function podResources(pod: JsonObject): JsonObject {
  const written = objectAt(pod, 'spec', 'resources')
  if (!written.limits && !written.requests) return written
  const requested = objectAt(written, 'requests')
  const hugePages = [...podAmounts(pod, 'limits')].filter(
    ([name]) => isHugePages(name) && requested[name] === undefined,
  )
  const resources = fillIn(written, 'limits', Object.fromEntries(hugePages))
  const limits = [...amountsAt(resources, 'limits')]
  if (limits.length === 0) return written
  const requests = [
    ...limits.filter(([name]) => isCompute(name) || isHugePages(name)),
    ...[...podAmounts(pod, 'requests')].filter(([name]) => isCompute(name)),
  ]
  return fillIn(resources, 'requests', Object.fromEntries(requests))
}

const isCompute = (name: string) => name === 'cpu' || name === 'memory'
export const isHugePages = (name: string) => name.startsWith('hugepages-')

function withRequests(container: JsonObject): JsonObject {
  const resources = objectAt(container, 'resources')
  return { ...container, resources: fillIn(resources, 'requests', objectAt(resources, 'limits')) }
}

function withHostPorts(container: JsonObject): JsonObject {
  const ports = objectsAt(container, 'ports')
  return {
    ...container,
    ports: ports.map((port) => ({ hostPort: port.containerPort ?? 0, ...port })),
  }
}
