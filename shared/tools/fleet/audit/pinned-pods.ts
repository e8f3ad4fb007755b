import pLimit from 'p-limit'
import { applyPatch } from '../../../admission/patch.ts'
import { createMutate } from '../../../engine/mutate.ts'
import { getPinScope } from '../../../engine/types.ts'
import { getName, objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { isValidatingKind } from '../../../policy/types.ts'
import { withTimeout } from '../../../timeout.ts'
import { needsPods } from '../needs.ts'
import type { AuditRun } from './cluster.ts'
import { CONCURRENT_PODS, createAuditInstance, POD_TIMEOUT_MS } from './evaluate-pod.ts'
import { PODS, readObject } from './objects/stored.ts'
import { toCreation } from './pod.ts'
import type { PodFinding } from './report.ts'
import { AUDIT_SCOPE } from './tags.ts'

const CONTAINER_LISTS = ['containers', 'initContainers']

interface Evaluated {
  object: JsonObject
  findings: readonly PodFinding[]
}

/**
 * ValidatingPolicies see a Pod after its tags were pinned, and may require a digest or read the tag.
 * Returns the function that pins a new Pod as the mutate phase would, and evaluates them again.
 * `validated` is the Pod with what other webhooks add, if a running one shows that.
 */
export function createPodPinner({ cluster, shared, ports, evaluateObject }: AuditRun) {
  const { plan, objects } = shared
  const policies = [...plan.policies.values()].map(({ policy }) => policy)
  const mutate = createMutate(createAuditInstance(policies, ports))
  const limit = pLimit(CONCURRENT_PODS)
  const pin = async (sent: JsonObject, signal: AbortSignal) => {
    let object = sent
    const [name, own] = [getName(sent), stringAt(sent, 'metadata', 'namespace')]
    for (const { namespace = own, ...route } of plan.routes) {
      if (namespace !== own) continue
      const request = toCreation(
        { ...POD, kind: 'Pod' },
        { ...POD, resource: 'pods' },
        { name, namespace, object },
      )
      const { patch } = await mutate(request, {
        ...{ cluster: AUDIT_SCOPE, policies: [], signal, ...route },
        ...{ pin: getPinScope(cluster), trialUntilDeny: cluster.trialUntilDeny },
        ...(plan.exceptions && { exceptions: plan.exceptions }),
      })
      const pins = patch.filter(({ path }) => path.endsWith('/image'))
      object = applyPatch(
        object,
        pins.map((each) => ({ ...each })),
      )
    }
    return object
  }
  return async <Pod extends Evaluated>(pod: Pod, validated = pod.object): Promise<Pod> => {
    // An image that this machine cannot resolve gets no digest here, and an excluded Pod none at all.
    const isOpen = ({ type, policyKind }: PodFinding) =>
      type === 'not-covered' || (type === 'unknown' && policyKind === undefined)
    if (!objects.plan.needs.some(needsPods) || pod.findings.some(isOpen)) return pod
    const object = await limit(() =>
      withTimeout(ports.signal, POD_TIMEOUT_MS, 'pinning a Pod', (signal) =>
        pin(pod.object, signal),
      ),
    )
    const images = getImagesByName(object)
    const final = withImages(validated, (name) => images.get(name))
    const { findings } = await evaluateObject(readObject(final, PODS))
    const others = pod.findings.filter(({ policyKind }) => !isValidatingKind(policyKind))
    return { ...pod, object, findings: [...others, ...findings] }
  }
}

const POD = { group: '', version: 'v1' }

export function getImagesByName(pod: JsonObject): Map<string, string> {
  const containers = CONTAINER_LISTS.flatMap((list) => objectsAt(pod, 'spec', list))
  return new Map(containers.map((each) => [stringAt(each, 'name'), stringAt(each, 'image')]))
}

/** The Pod with other images. A container keeps its own if `choose` gives none. */
export function withImages(
  pod: JsonObject,
  choose: (name: string, image: string) => string | undefined,
): JsonObject {
  const spec = { ...objectAt(pod, 'spec') }
  for (const list of CONTAINER_LISTS.filter((each) => spec[each]))
    spec[list] = objectsAt(spec, list).map((container) => {
      const image = stringAt(container, 'image')
      return { ...container, image: choose(stringAt(container, 'name'), image) ?? image }
    })
  return { ...pod, spec }
}
