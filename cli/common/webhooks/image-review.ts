import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Endpoints } from '#shared/deployment/endpoints.ts'
import { isReviewed, listUnreviewed } from '#shared/deployment/image-review-policies.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { joinPolicies } from '#shared/listing.ts'
import { deniesBareTags } from '#shared/policy/bare-tags.ts'
import { type CompiledPolicy, policyKeys } from '#shared/policy/types.ts'
import {
  IMAGE_POLICY_WEBHOOK,
  type ImagePolicyWebhookConfig,
  imagePolicyWebhookConfig,
  imagePolicyWebhookErrors,
  imagePolicyWebhookKubeconfig,
} from '#shared/tools/webhook/image-policy-webhook.ts'
import type { CallerCredential } from '#shared/tools/webhook/kubeconfig-user.ts'
import { DEFAULT_BASE_NAME } from '#shared/tools/webhook/names.ts'
import type { SetupOptions } from './options.ts'

/** The configuration that makes ImagePolicyWebhook send image reviews. */
export interface ImagePolicyWebhookSetup {
  config: ImagePolicyWebhookConfig
  /** Holds the token of the cluster. */
  kubeconfig: object
  /** Warnings for the operator: what is not reviewed, and what happens during an outage. */
  notes: readonly string[]
}

/** The cluster settings from which ImagePolicyWebhook is configured. */
export interface ImagePolicyWebhookInput {
  cluster: ClusterConfig
  /** The policies granted to the cluster. */
  policies: readonly CompiledPolicy[]
  endpoints: Endpoints
  token: string
  credentials: readonly CallerCredential[]
  /** Base64 of PEM. */
  caBundle?: string
  /** Where the files will be on the machine of the API server. */
  folder: string
}

/** All conflicts between ImagePolicyWebhook and these options or this cluster's config. */
export function findImagePolicyWebhookConflicts(
  options: SetupOptions,
  { name, imageReview }: ClusterConfig,
  index: number,
): Diagnostic[] {
  const errors: Diagnostic[] = []
  if (imageReview === undefined) {
    errors.push({
      path: `${options.config}: clusters[${index}]`,
      message: `image reviews are not enabled for ${name}: set imageReview: true, then build and deploy`,
    })
  }
  if (options.flavour !== 'image-policy') return errors
  const forWebhooks: readonly [string, boolean][] = [
    ['--service', options.service !== undefined],
    ['--companion', options.companion === true],
    ['--force-ignore', options.forceIgnore === true],
    ['--no-safe-selectors', !options.safeSelectors],
    ['--base-name', (options.baseName ?? DEFAULT_BASE_NAME) !== DEFAULT_BASE_NAME],
  ]
  for (const [option, isGiven] of forWebhooks) {
    const message = 'applies only to webhooks and cannot be used with --flavour image-policy'
    if (isGiven) errors.push({ path: option, message })
  }
  return errors
}

/** ImagePolicyWebhook's configuration and kubeconfig, with errors the API server would reject. */
export function setUpImagePolicyWebhook(
  input: ImagePolicyWebhookInput,
): ImagePolicyWebhookSetup & { errors: Diagnostic[] } {
  const { cluster, policies, endpoints, token, ...rest } = input
  const { allowTTLSeconds, denyTTLSeconds } = cluster.imageReview ?? {}
  const options = {
    ...rest,
    url: `${endpoints.imageReview ?? ''}/v1/${cluster.name}/${token}/image-review`,
    ...(allowTTLSeconds !== undefined && { allowTTLSeconds }),
    ...(denyTTLSeconds !== undefined && { denyTTLSeconds }),
  }
  const config = imagePolicyWebhookConfig(options)
  const errors = imagePolicyWebhookErrors(config, options.url).map(({ path, message }) => ({
    path: `${IMAGE_POLICY_WEBHOOK} ${path}`,
    message,
  }))
  return {
    config,
    kubeconfig: imagePolicyWebhookKubeconfig(options),
    notes: [...collectNotes(config, cluster, policies), ...pinningNotes(cluster, policies)],
    errors,
  }
}

function collectNotes(
  { allowTTL, denyTTL }: ImagePolicyWebhookConfig,
  cluster: ClusterConfig,
  policies: readonly CompiledPolicy[],
): string[] {
  const unreviewed = policyKeys(listUnreviewed(policies, cluster))
  return [
    'checked: images of Pods that are created or updated, and of ephemeral containers that are added, in every namespace, including kube-system',
    'not checked: Deployments and other workloads (a bad image is denied when its Pod is created); other resources; image volumes; and Pods with a cached result for the same images, annotations and namespace',
    ...(unreviewed.length > 0
      ? [
          `not checked: the policies that only webhooks apply, which are ${joinPolicies(unreviewed)}`,
        ]
      : []),
    `the API server caches ${ttlText('admissions', allowTTL)} and ${ttlText('denials', denyTTL)}: policy changes apply once cached results expire`,
    'defaultAllow: false: while the functions are down, only Pods with a cached result are admitted; to recover, restart the API server without the plugin',
    ...(cluster.mode === 'audit'
      ? [
          'mode audit: every image is allowed, and cached results stay valid after you switch to enforce',
        ]
      : []),
  ]
}

/** Warns about policies that require digests, because ImagePolicyWebhook cannot pin tags. */
function pinningNotes(cluster: ClusterConfig, policies: readonly CompiledPolicy[]): string[] {
  if (cluster.mode === 'audit') return []
  const strict = policyKeys(
    policies.filter((each) => deniesBareTags(each) && isReviewed(each, cluster)),
  )
  return strict.length === 0
    ? []
    : [
        `images without a digest are denied by ${strict.join(', ')}, and ImagePolicyWebhook pins none: write digests, have mutating webhooks pin them, or set validationConfigurations.verifyDigest: false there, which lets a node pull an image other than the verified one in every cluster with that policy`,
      ]
}

function ttlText(answer: string, seconds: number): string {
  return seconds < 0 ? `no ${answer}` : `${answer} for ${seconds} s`
}
