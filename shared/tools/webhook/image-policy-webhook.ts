import type { Diagnostic } from '../../errors.ts'
import { MAX_IMAGE_REVIEW_TTL_SECONDS } from '../../limits/review.ts'
import { type CallerCredential, toKubeconfigUser } from './kubeconfig-user.ts'
import { findUrlErrors } from './validate.ts'

/** What ImagePolicyWebhook (ImagePolicyWebhook) needs in order to send image reviews. */
export interface ImagePolicyWebhookTarget {
  /** `<endpoint>/v1/<cluster>/<token>/image-review`. */
  url: string
  /** Absolute path of the folder that holds these files on the API server's host. */
  folder: string
  credentials: readonly CallerCredential[]
  /** Base64 of PEM. If absent, the system roots are trusted. */
  caBundle?: string
  /** How long the plugin caches an approval and a denial. 0 disables caching. */
  allowTTLSeconds?: number
  denyTTLSeconds?: number
}

/** The `imagePolicy` block of the ImagePolicyWebhook configuration. */
export interface ImagePolicyWebhookConfig {
  kubeConfigFile: string
  /** Seconds; -1 disables caching. */
  allowTTL: number
  denyTTL: number
  /** Milliseconds. */
  retryBackoff: number
  defaultAllow: boolean
}

/** The plugin's name in an AdmissionConfiguration and in `--enable-admission-plugins`. */
export const IMAGE_POLICY_WEBHOOK = 'ImagePolicyWebhook'
/** The kubeconfig of the plugin, beside the AdmissionConfiguration. */
export const IMAGE_POLICY_KUBECONFIG = 'image-policy-kubeconfig.yaml'

/** The API server's defaults. */
export const DEFAULT_ALLOW_TTL_SECONDS = 300
export const DEFAULT_DENY_TTL_SECONDS = 30
/** The API server's default. Five attempts take about four seconds in total. */
const RETRY_BACKOFF_MS = 500
const MAX_RETRY_BACKOFF_MS = 300_000
const DISABLED = -1

/** The `imagePolicy` block for a cluster. It sets every field explicitly and fails closed. */
export function imagePolicyWebhookConfig({
  folder,
  allowTTLSeconds = DEFAULT_ALLOW_TTL_SECONDS,
  denyTTLSeconds = DEFAULT_DENY_TTL_SECONDS,
}: ImagePolicyWebhookTarget): ImagePolicyWebhookConfig {
  return {
    kubeConfigFile: `${folder}/${IMAGE_POLICY_KUBECONFIG}`,
    // The plugin reads 0 as "use the default".
    allowTTL: allowTTLSeconds || DISABLED,
    denyTTL: denyTTLSeconds || DISABLED,
    retryBackoff: RETRY_BACKOFF_MS,
    defaultAllow: false,
  }
}

/** The plugin's kubeconfig. Its `server` URL is called verbatim and holds the cluster's token. */
export function imagePolicyWebhookKubeconfig(options: ImagePolicyWebhookTarget): object {
  const { url, caBundle } = options
  const cluster = {
    server: url,
    ...(caBundle !== undefined && { 'certificate-authority-data': caBundle }),
  }
  return {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'countersign', cluster }],
    users: [{ name: 'api-server', user: toKubeconfigUser(options) }],
    contexts: [{ name: 'countersign', context: { cluster: 'countersign', user: 'api-server' } }],
    'current-context': 'countersign',
  }
}

/** All settings that would stop the API server from starting, or that it accepts but are unsafe. */
export function imagePolicyWebhookErrors(
  policy: ImagePolicyWebhookConfig,
  url: string,
): Diagnostic[] {
  const { kubeConfigFile, allowTTL, denyTTL, retryBackoff, defaultAllow } = policy
  const errors: Diagnostic[] = findUrlErrors(url).map((message) => ({ path: 'server', message }))
  const add = (name: string, message: string | undefined) => {
    if (message !== undefined) errors.push({ path: `imagePolicy.${name}`, message })
  }
  if (kubeConfigFile === '') add('kubeConfigFile', 'Required value')
  add('allowTTL', ttlError(allowTTL))
  add('denyTTL', ttlError(denyTTL))
  add('retryBackoff', backoffError(retryBackoff))
  if (defaultAllow) {
    add(
      'defaultAllow',
      'Invalid value: true: pods would be admitted whenever the backend is unavailable',
    )
  }
  return errors
}

/** The lower bound is exclusive. Fractions are rejected because the field is an integer. */
function ttlError(seconds: number): string | undefined {
  if (seconds === 0 || seconds === DISABLED) return undefined
  const isValid =
    Number.isInteger(seconds) && seconds > 1 && seconds <= MAX_IMAGE_REVIEW_TTL_SECONDS
  return isValid
    ? undefined
    : `valid value is between 1s and 30m0s, got ${goDuration(seconds * 1000)}`
}

function backoffError(ms: number): string | undefined {
  if (ms === 0 || ms === DISABLED) return undefined
  const isValid = Number.isInteger(ms) && ms > 0 && ms <= MAX_RETRY_BACKOFF_MS
  return isValid ? undefined : `valid value is between 1ns and 5m0s, got ${goDuration(ms)}`
}

/** As Go prints a duration of whole milliseconds: `1h0m0s`, `30m1s`, `1.5s`, `250ms`. */
function goDuration(ms: number): string {
  const sign = ms < 0 ? '-' : ''
  const size = Math.abs(ms)
  if (size === 0) return '0s'
  if (size < 1000) return `${sign}${size}ms`
  const [hours, minutes, seconds] = [
    Math.floor(size / 3_600_000),
    Math.floor(size / 60_000) % 60,
    (size % 60_000) / 1000,
  ]
  const larger = hours > 0 ? `${hours}h${minutes}m` : minutes > 0 ? `${minutes}m` : ''
  return `${sign}${larger}${seconds}s`
}
