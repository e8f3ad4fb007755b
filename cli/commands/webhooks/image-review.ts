import type { ClusterConfig } from '#functions/deployment/config.ts'
import type { Endpoints } from '#functions/deployment/endpoints.ts'
import { reviewedCluster } from '#functions/deployment/image-review-policies.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { reviewNeeds } from '#shared/policy/analysis/review-needs.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import {
  type ImagePolicyWebhookConfig,
  imagePolicyWebhookConfig,
  imagePolicyWebhookErrors,
  imagePolicyWebhookKubeconfig,
  REVIEW_PLUGIN,
} from '#shared/webhook/image-policy-webhook.ts'
import type { CallerCredential } from '#shared/webhook/kubeconfig-user.ts'
import { DEFAULT_BASE_NAME } from '#shared/webhook/names.ts'
import type { SetupOptions } from './options.ts'

/** The configuration that makes the API server's review plugin send image reviews. */
export interface ImagePolicyWebhookSetup {
  config: ImagePolicyWebhookConfig
  /** Holds the token of the cluster. */
  kubeconfig: object
  /** Warnings for the operator: what is not reviewed, and what happens during an outage. */
  notes: readonly string[]
}

/** The cluster settings from which the review plugin is configured. */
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

/** All conflicts between the review plugin and these options or this cluster's config. */
export function imagePolicyWebhookRefusals(
  options: SetupOptions,
  { name, imageReview }: ClusterConfig,
  index: number,
): Diagnostic[] {
  const errors: Diagnostic[] = []
  if (imageReview === undefined) {
    errors.push({
      path: `${options.config}: clusters[${index}]`,
      message: `the functions answer no ImageReview of ${name}: say imageReview: true there, build and deploy`,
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
    const message = 'is about webhooks, and --flavour image-policy writes none: leave it out'
    if (isGiven) errors.push({ path: option, message })
  }
  return errors
}

/** The review plugin's configuration and kubeconfig, with errors the API server would reject. */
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
    path: `${REVIEW_PLUGIN} ${path}`,
    message,
  }))
  return {
    config,
    kubeconfig: imagePolicyWebhookKubeconfig(options),
    notes: [...notesOn(config, cluster), ...pinningNotes(cluster, policies)],
    errors,
  }
}

function notesOn(
  { allowTTL, denyTTL }: ImagePolicyWebhookConfig,
  { mode }: ClusterConfig,
): string[] {
  return [
    'asked about: images of Pods that are created or updated, and of ephemeral containers that are added, in every namespace, kube-system among them',
    'not asked about: Deployments and whatever else makes Pods, so that a bad image shows when its Pod is made; image volumes; and Pods whose images, annotations and namespace have an answer that is kept',
    `an answer is kept ${ttlText('yes', allowTTL)}, ${ttlText('no', denyTTL)}: what a policy says later counts from then on`,
    'defaultAllow: false: while nobody answers, no Pod is admitted but those an answer is kept for; the way out is to start the API server without the plugin',
    ...(mode === 'audit'
      ? ['mode audit: every answer is yes, and goes on counting for as long as it is kept']
      : []),
  ]
}

/** Warns about policies that require digests, because the review plugin cannot pin tags. */
function pinningNotes(cluster: ClusterConfig, policies: readonly CompiledPolicy[]): string[] {
  if (cluster.mode === 'audit') return []
  const listed = reviewedCluster(cluster).policies
  const strict = policies
    .filter(({ verifyDigest, validationActions }) => {
      return verifyDigest && validationActions.includes('Deny')
    })
    .filter((policy) => reviewNeeds(policy).isAsked)
    .map(policyKey)
    .filter((key) => listed?.includes(key) ?? true)
  return strict.length === 0
    ? []
    : [
        `images without a digest are refused by ${strict.join(', ')}, and ImagePolicyWebhook pins none: write digests, have mutating webhooks pin them, or set validationConfigurations.verifyDigest: false there`,
      ]
}

function ttlText(answer: string, seconds: number): string {
  return seconds < 0 ? `not at all for ${answer}` : `${seconds} s for ${answer}`
}
