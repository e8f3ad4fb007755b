import { getClusterPolicies } from '../../../../deployment/deployment.ts'
import type { JsonObject } from '../../../../json.ts'
import { isAboutSigners } from '../../../../policy/analysis/signers.ts'
import { labelsIn, matchesLabels } from '../../../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy, policyId } from '../../../../policy/types.ts'
import { withContainerImages } from '../../../pod-images.ts'
import { BREAK_GLASS_LABEL, getSafeSelector } from '../../../webhook/selectors.ts'
import type { Sample } from '../../inspect/check/sample.ts'
import {
  type Covered,
  createCoverage,
  listPodPolicies,
  type SampledPod,
} from '../../inspect/check/sampled-pod.ts'
import { getWebhooks } from '../../inspect/cluster/objects.ts'
import { SERVER_NAMESPACE } from '../../inspect/cluster/uncovered-namespaces.ts'
import type { Namespace } from '../../inspect/dry-run/namespaces.ts'
import { DRY_RUN_IMAGE } from '../../inspect/dry-run/pod.ts'
import { getServiceNamespace } from '../../inspect/dry-run/refusing-webhooks.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { isPluginNamespace } from '../../plugins.ts'

/** The setting or label that excludes a Pod from all webhooks. */
export type Exclusion = 'safeSelectors' | 'namespaceSelector' | 'objectSelector' | 'breakGlass'

export interface SurveyedPod {
  pod: SampledPod
  /** What the policies would do with the Pod if the webhooks got it. */
  covered: readonly Covered[]
  exclusion: Exclusion | undefined
  /** True if the webhooks exclude the Pod and it is in a system namespace. */
  isSystem: boolean
}

/** What the policies of the files would do with the running Pods. It needs no call to the functions. */
export interface Survey {
  /** One Pod for each workload and set of images. */
  pods: readonly SurveyedPod[]
  seen: Sample['seen']
  namespaces: readonly Namespace[]
  /** The cluster's policies for new Pods. */
  policies: readonly CompiledPolicy[]
  /** The `policyId` of each image policy that would match the Pod whatever its images are. */
  listCatchAll(pod: SampledPod): string[]
}

export async function surveyPods(
  subject: DeployedCluster & { now: number },
  { pods, ...read }: Pick<Survey, 'seen' | 'namespaces'> & { pods: readonly SampledPod[] },
  isSystemNamespace: (namespace: Namespace) => boolean,
): Promise<Survey> {
  const { deployment, cluster, hash, now } = subject
  const policies = listPodPolicies(subject)
  const { exceptions } = getClusterPolicies(deployment, cluster, hash)
  const cover = await createCoverage(policies, { now, exceptions })
  const imagePolicies = new Set(policies.filter(isImagePolicy).map(policyId))
  const signers = new Set(policies.filter(isAboutSigners).map(policyId))
  // A required scan says nothing of who made an image, so it covers none, as in an audit.
  const discountScan = (each: Covered) =>
    signers.has(each.policy) ? each : { ...each, needSignature: [] }
  return {
    ...read,
    policies,
    pods: pods.map((pod) => {
      const exclusion = findExclusion(subject, pod)
      const isSystem = exclusion !== undefined && isSystemNamespace(pod.namespace)
      return { pod, covered: cover(pod).map(discountScan), exclusion, isSystem }
    }),
    listCatchAll: (pod) =>
      cover(withUnknownImages(pod)).flatMap(({ policy }) =>
        imagePolicies.has(policy) ? policy : [],
      ),
  }
}

/** Gives the Pod images from a made-up registry, which only a policy for all images matches. */
export function withUnknownImages(pod: SampledPod): SampledPod {
  return { ...pod, object: withContainerImages(pod.object, () => DRY_RUN_IMAGE) }
}

export function findExclusion(
  { cluster: { platform, webhooks = {} } }: DeployedCluster,
  { namespace, object }: SampledPod,
): Exclusion | undefined {
  const { safeSelectors = true, namespaceSelector = {}, objectSelector = {} } = webhooks
  const { [BREAK_GLASS_LABEL]: breakGlass, ...labels } = namespace.labels
  if (safeSelectors && !matchesLabels(getSafeSelector(platform), labels)) return 'safeSelectors'
  if (!matchesLabels(namespaceSelector, namespace.labels)) return 'namespaceSelector'
  if (safeSelectors && breakGlass !== undefined) return 'breakGlass'
  return matchesLabels(objectSelector, labelsIn(object)) ? undefined : 'objectSelector'
}

/**
 * Returns the test for the namespaces that a cluster needs in order to start, and that `clusters add`
 * or the safe selectors therefore leave out. `stored` has all webhook configurations of the cluster.
 */
export function createSystemTest(
  { cluster }: DeployedCluster,
  stored: readonly JsonObject[],
): (namespace: Namespace) => boolean {
  const controllers = new Set(stored.flatMap(getWebhooks).map(getServiceNamespace))
  return ({ name, labels: { [BREAK_GLASS_LABEL]: _, ...labels } }) =>
    !matchesLabels(getSafeSelector(cluster.platform), labels) ||
    name.startsWith('kube-') ||
    name === SERVER_NAMESPACE ||
    isPluginNamespace(name) ||
    (name !== 'default' && controllers.has(name))
}
