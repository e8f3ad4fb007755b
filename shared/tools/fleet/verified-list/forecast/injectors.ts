import { objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import { isImagePolicy } from '../../../../policy/types.ts'
import { creatorsOf } from '../../../../policy/workload-pod.ts'
import { grouped } from '../../../grouped.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import type { Stages } from './attempts.ts'

// Only a Pod shows what other people's webhooks add to it. A workload that is scaled to zero has
// none, and its entry would lack a sidecar, so it is promised only if no such webhook may inject it.

/** No pattern leaves an image with such a host out of an entry's name, and no entry has it. */
const UNKNOWN_SIDECAR = { name: 'injected', image: 'UNKNOWN.invalid/sidecar' }

/** The labels and annotations that controllers and kubectl add. */
const ADDED = /(^|kubernetes\.io\/)(pod-|job-|controller-|restartedAt)/

/** Returns a function that names the webhooks which may add an image that would stop a new Pod. */
export function createInjectorFinder(
  workloads: readonly ReplacedWorkload[],
  { server, isStop }: Stages,
): (pod: ExpectedPod) => string[] {
  const getNamespace = ({ object }: ExpectedPod) => stringAt(object, 'metadata', 'namespace')
  const seen = workloads.flatMap(({ next }) => next.filter(({ sample }) => sample))
  const byNamespace = grouped(seen, getNamespace)
  const known = new Map<ExpectedPod, string[]>()
  const listWebhooks = (pod: ExpectedPod) => {
    const request = { object: pod.origin?.pod ?? pod.object, user: creatorsOf(pod.sender)[0] }
    const names = known.get(pod) ?? server.listInjectors(request)
    known.set(pod, names)
    return names
  }
  return (pod) => {
    const neighbours = byNamespace.get(getNamespace(pod)) ?? []
    const names = (pod.isUnseen ? listWebhooks(pod) : []).filter((name) => {
      const same = neighbours.filter((each) => listWebhooks(each).includes(name))
      const closest = findClosest(pod, same)
      return closest.length === 0 || closest.some(({ foreign }) => foreign.length > 0)
    })
    if (names.length === 0) return []
    const spec = objectAt(pod.object, 'spec')
    const containers = [...objectsAt(spec, 'containers'), UNKNOWN_SIDECAR]
    const object = { ...pod.object, spec: { ...spec, containers } }
    const calls = server.send('validate', { object, user: creatorsOf(pod.sender)[0] })
    return calls.some((call) => isStop(call) && call.policies.some(isImagePolicy)) ? names : []
  }
}

/**
 * Injectors decide by labels and annotations. So the Pods that say most about this one are those
 * with all of its keys, and the fewest others.
 */
function findClosest(pod: ExpectedPod, others: readonly ExpectedPod[]): ExpectedPod[] {
  const own = listTraits(pod)
  const alike = others
    .map((each) => ({ each, traits: listTraits(each) }))
    .filter(({ traits }) => own.every((trait) => traits.includes(trait)))
  const fewest = Math.min(...alike.map(({ traits }) => traits.length))
  return alike.filter(({ traits }) => traits.length === fewest).map(({ each }) => each)
}

/** A Pod in the node's network counts as different, because no service mesh injects it. */
function listTraits({ origin, object }: ExpectedPod): string[] {
  const pod = origin?.pod ?? object
  const keys = ['labels', 'annotations']
    .flatMap((field) => Object.keys(objectAt(pod, 'metadata', field)))
    .filter((key) => !ADDED.test(key))
  return [...keys, `hostNetwork ${objectAt(pod, 'spec').hostNetwork === true}`]
}
