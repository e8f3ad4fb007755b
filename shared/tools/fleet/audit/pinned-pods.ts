import pLimit from 'p-limit'
import { applyPatch } from '../../../admission/patch.ts'
import { createMutate } from '../../../engine/mutate.ts'
import { getPinScope } from '../../../engine/types.ts'
import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { getTrialSetting } from '../../../policy/trial.ts'
import { isValidatingKind } from '../../../policy/types.ts'
import { readContainerImages, withContainerImages } from '../../pod-images.ts'
import { needsPods } from '../needs.ts'
import { CONCURRENT_PODS, createAuditInstance, POD_TIMEOUT_MS } from './evaluate-pod.ts'
import { PODS, readObject } from './objects/stored.ts'
import { withWorkTimeout } from './pauses.ts'
import { toPodCreation } from './pod.ts'
import { listCalls } from './policies.ts'
import type { PodFinding } from './report.ts'
import type { AuditRun } from './run.ts'

interface Evaluated {
  object: JsonObject
  findings: readonly PodFinding[]
}

/**
 * Returns a function that pins a new Pod as the mutate phase would, and evaluates the
 * ValidatingPolicies again. At admission they see the pinned Pod, and they may require a digest or
 * read the tag. `validated` is the Pod with the additions of other webhooks, if a running Pod has
 * them.
 */
export function createPodPinner({ cluster, shared, ports, evaluateObject }: AuditRun) {
  const { plan, objects } = shared
  const policies = [...plan.policies.values()].map(({ policy }) => policy)
  const mutate = createMutate(createAuditInstance(policies, ports))
  const limit = pLimit(CONCURRENT_PODS)
  const pin = async (sent: JsonObject, signal: AbortSignal) => {
    let object = sent
    const [name, namespace] = [getName(sent), stringAt(sent, 'metadata', 'namespace')]
    for (const call of listCalls(plan, namespace, signal)) {
      const request = toPodCreation({ name, namespace, object })
      const { patch } = await mutate(request, {
        ...call,
        pin: getPinScope(cluster),
        ...getTrialSetting(cluster),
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
    // The Pod is left as it is if admission would not pin it because it is excluded, or if its
    // digests may be unknown because an image could not be verified here.
    const isOpen = ({ type, policyKind }: PodFinding) =>
      type === 'not-covered' || (type === 'unknown' && policyKind === undefined)
    if (!objects.plan.needs.some(needsPods) || pod.findings.some(isOpen)) return pod
    const object = await limit(() =>
      withWorkTimeout(ports, POD_TIMEOUT_MS, 'pinning a Pod', (signal) => pin(pod.object, signal)),
    )
    const images = readContainerImages(object)
    const final = withContainerImages(validated, (own, container) => images.get(container) ?? own)
    const { findings } = await evaluateObject(readObject(final, PODS))
    const others = pod.findings.filter(({ policyKind }) => !isValidatingKind(policyKind))
    return { ...pod, object, findings: [...others, ...findings] }
  }
}
