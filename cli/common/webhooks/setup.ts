import { findCluster, loadDeployment, onStderr } from '#cli/common/deployment.ts'
import type { Io } from '#cli/common/io.ts'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { NEWEST_MINOR } from '#shared/cel/compile/profiles.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { type Endpoints, expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import type { Diagnostic } from '#shared/errors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import {
  type Companion,
  generateCompanionPolicies,
} from '#shared/tools/webhook/companion/generate.ts'
import {
  generateWebhooks,
  listNeededWebhooks,
  type NeededWebhook,
} from '#shared/tools/webhook/generate.ts'
import { IMAGE_POLICY_WEBHOOK } from '#shared/tools/webhook/image-policy-webhook.ts'
import type { CallerCredential } from '#shared/tools/webhook/kubeconfig-user.ts'
import { resolveTarget } from '#shared/tools/webhook/target.ts'
import type {
  GeneratedWebhooks,
  WebhookNote,
  WebhookOptions,
  WebhookTarget,
} from '#shared/tools/webhook/types.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'
import { type CaBundle, getCaFile, readCaBundle } from './ca.ts'
import {
  findImagePolicyWebhookConflicts,
  type ImagePolicyWebhookSetup,
  setUpImagePolicyWebhook,
} from './image-review.ts'
import type { Flavour, SetupFlags, SetupOptions } from './options.ts'
import { Refusals } from './refusals.ts'
import { getSafetyNotes, imagePolicyWebhookNotes } from './safety.ts'
import { resolveUrlToken, type UrlToken } from './token.ts'
import { findVariables } from './variables.ts'
import { getStaticNotes } from './version.ts'

export const FLAVOURS: readonly Flavour[] = ['url', 'static', 'kustomize', 'image-policy']

/** The validated admission configuration of one cluster, before it is laid out as files. */
export interface ClusterSetup {
  cluster: ClusterConfig
  /** The URL or Service that the webhooks call. */
  target: WebhookTarget
  flavour: Flavour
  token: UrlToken
  /** Absent if only ImagePolicyWebhook is configured. */
  webhooks?: Pick<GeneratedWebhooks, 'mutating' | 'validating' | 'configurations'>
  companion: Companion['objects']
  imagePolicyWebhook?: ImagePolicyWebhookSetup
  /** How the API server authenticates itself. */
  credentials: readonly CallerCredential[]
  ca?: CaBundle
  /** Warnings for the operator, such as which requests bypass verification. */
  notes: readonly WebhookNote[]
}

/**
 * Generates and validates a cluster's setup. Throws `CONFIG_INVALID` or `POLICY_INVALID` with every
 * error in the config, the policies and the generated objects. `now` is epoch milliseconds.
 */
export async function setUpCluster(io: Io, flags: SetupFlags, now: number): Promise<ClusterSetup> {
  const { deployment } = await loadDeployment(flags.config, onStderr(io, 'webhooks'))
  const { clusters } = deployment.config
  const configured = findCluster(deployment.config, flags.cluster, flags.config)
  const index = clusters.indexOf(configured)
  const { options, cluster } = mergeChoices(flags, configured)
  const refusals = new Refusals(cluster.name)
  const checked = await checkOptions(refusals, options, cluster, index)
  refusals.add(expiryErrors(cluster, index, now))
  const token = await refusals.from(() => resolveUrlToken(io, options, cluster))
  const caPath = getCaFile(options, cluster)
  const ca = caPath === undefined ? undefined : await refusals.from(() => readCaBundle(caPath, now))
  const inputs: SetupInputs = {
    options,
    deployment,
    cluster,
    endpoints: expandEndpoint(getClusterEndpoint(deployment.config, cluster)),
    credentials: getCredentials(cluster),
    policies: selectPolicies(deployment, cluster, nodeHash),
    ...(checked?.minor !== undefined && { minor: checked.minor }),
    ...(ca && { caBundle: ca.base64 }),
  }
  const parts = checked && (await checkedParts(refusals, inputs, token))
  refusals.throwIfAny()
  if (!checked || !token || !parts) throw new TypeError('refused without a reason')
  const { target, webhooks, companion, imagePolicyWebhook } = parts
  return {
    cluster,
    target,
    flavour: options.flavour,
    token,
    ...(webhooks && { webhooks }),
    companion: companion?.objects ?? [],
    ...(imagePolicyWebhook && { imagePolicyWebhook }),
    credentials: inputs.credentials,
    ...(ca && { ca }),
    notes: [
      ...(target.kind === 'url' ? findPlaceholders(deployment.config, [configured]) : []),
      ...collectNotes(inputs, parts, [...checked.notes, ...token.notes]),
    ],
  }
}

/** Gives the options and the cluster the same choices: those of the flags, or else of the config. */
function mergeChoices(
  flags: SetupFlags,
  cluster: ClusterConfig,
): { options: SetupOptions; cluster: ClusterConfig } {
  // ImagePolicyWebhook alone has no use for what the config says of webhooks.
  const own = flags.flavour === 'image-policy' ? {} : (cluster.webhooks ?? {})
  const baseName = flags.baseName ?? own.baseName
  const service = flags.service ?? (own.service || undefined)
  const choices = {
    ...(baseName !== undefined && { baseName }),
    ...(service !== undefined && { service }),
    ...((flags.forceIgnore || own.forceIgnore) && { forceIgnore: true as const }),
    ...((flags.companion || own.companion) && { companion: true as const }),
    safeSelectors: flags.safeSelectors && own.safeSelectors !== false,
  }
  return {
    options: { ...flags, ...choices, flavour: flags.flavour ?? own.flavour ?? 'url' },
    cluster: { ...cluster, webhooks: { ...cluster.webhooks, ...choices } },
  }
}

/**
 * Checks the options against the cluster. Returns the Kubernetes minor version and notes for the
 * operator, or undefined after recording a refusal.
 */
async function checkOptions(
  refusals: Refusals,
  options: SetupOptions,
  cluster: ClusterConfig,
  index: number,
): Promise<{ minor: number | undefined; notes: readonly string[] } | undefined> {
  const checked = await refusals.from(() => {
    const minor = parseMinor(options.kubernetes ?? cluster.kubernetes)
    return { minor, notes: options.flavour === 'static' ? getStaticNotes(options, minor) : [] }
  })
  if (wantsImagePolicyWebhook(options))
    refusals.add(findImagePolicyWebhookConflicts(options, cluster, index))
  return refusals.isEmpty ? checked : undefined
}

function expiryErrors({ name, notAfter }: ClusterConfig, index: number, now: number): Diagnostic[] {
  if (notAfter === undefined || Date.parse(notAfter) > now) return []
  const message = `access for cluster ${name} expired at ${notAfter}, so webhooks with failurePolicy Fail would deny everything: extend notAfter, then build and deploy`
  return [{ path: `clusters[${index}].notAfter`, message }]
}

function wantsImagePolicyWebhook({ flavour, imagePolicy }: SetupOptions): boolean {
  return flavour === 'image-policy' || imagePolicy === true
}

/** All inputs of generation except the token. */
interface SetupInputs {
  options: SetupOptions
  cluster: ClusterConfig
  endpoints: Endpoints
  credentials: readonly CallerCredential[]
  policies: readonly CompiledPolicy[]
  deployment: Deployment
  minor?: number
  caBundle?: string
}

interface Parts {
  target: WebhookTarget
  webhooks: GeneratedWebhooks | undefined
  companion: Companion | undefined
  imagePolicyWebhook: ReturnType<typeof setUpImagePolicyWebhook> | undefined
}

/** A well-formed dummy token to validate with, since the API server never sees the placeholder. */
const DUMMY_TOKEN = 'a'.repeat(32)

async function checkedParts(
  refusals: Refusals,
  inputs: SetupInputs,
  token: UrlToken | undefined,
): Promise<Parts | undefined> {
  const isKnown = token !== undefined && !token.isPlaceholder
  const checked = await refusals.from(() => getParts(inputs, isKnown ? token.text : DUMMY_TOKEN))
  if (checked === undefined) return undefined
  const { webhooks, companion, imagePolicyWebhook } = checked
  refusals.add([webhooks, companion, imagePolicyWebhook].flatMap((part) => part?.errors ?? []))
  if (token?.isPlaceholder && token.text.startsWith('$'))
    refusals.add(findVariables(webhooks?.configurations ?? []))
  return token === undefined || isKnown ? checked : getParts(inputs, token.text)
}

async function getParts(inputs: SetupInputs, token: string): Promise<Parts> {
  const { options, cluster, endpoints, credentials, policies, deployment, minor, caBundle } = inputs
  const ca = caBundle === undefined ? {} : { caBundle }
  const target = resolveTarget(options, endpoints, `/v1/${cluster.name}/${token}`)
  const webhookOptions = toWebhookOptions(deployment, cluster, nodeHash, {
    target,
    isStatic: options.flavour === 'static',
    ...(minor !== undefined && { minor }),
    ...ca,
  })
  const webhooks =
    options.flavour === 'image-policy'
      ? undefined
      : await generateWebhooks(policies, webhookOptions)
  const companion =
    options.companion &&
    webhooks &&
    (await generateCompanionPolicies(webhooks.pinning ?? webhooks.mutating, webhookOptions))
  const folder = options.serverFolder
  const imagePolicyWebhook = wantsImagePolicyWebhook(options)
    ? setUpImagePolicyWebhook({ cluster, policies, endpoints, token, credentials, folder, ...ca })
    : undefined
  return { target, webhooks, companion, imagePolicyWebhook }
}

const NO_MUTATING =
  'no policy needs a MutatingWebhookConfiguration: if the cluster has one from earlier image policies, delete it after you apply this'

const NO_STATIC_LIST =
  "static webhooks ignore the cluster's verified list, because they are called before any sidecar injector, and no object in the API may switch them off. Use --flavour url or kustomize, or remove replacements from the cluster's config"

/** Notes a flag that contradicts the config, which the other commands go by. */
function noteOtherFlavour({ flavour }: SetupOptions, cluster: ClusterConfig): string[] {
  return isStaticCluster(cluster) && (flavour === 'url' || flavour === 'kustomize')
    ? [
        'the config says that the cluster has static webhooks, so these would be a second set that no sync updates: leave out --flavour, or remove webhooks.flavour from the config',
      ]
    : []
}

/** The `path` of the notes that are about the cluster as a whole. */
export function getClusterNotePath({ name }: { name: string }): string {
  return `cluster ${name}`
}

/** Collects the notes, cluster-level ones first. Policy warnings are left to `lint` and `build`. */
function collectNotes(
  { options, cluster, policies }: SetupInputs,
  { webhooks, companion, imagePolicyWebhook }: Parts,
  first: readonly string[],
): WebhookNote[] {
  const about = (messages: readonly string[], path = getClusterNotePath(cluster)) =>
    messages.map((message) => ({ path, message }))
  return [
    ...about(first),
    ...(webhooks?.notes ?? []),
    ...(webhooks?.risks ?? []),
    ...(webhooks?.configurations.length === 1 ? about([NO_MUTATING]) : []),
    ...(options.flavour === 'static' && cluster.replacements ? about([NO_STATIC_LIST]) : []),
    ...about(noteOtherFlavour(options, cluster)),
    ...(companion?.notes ?? []),
    ...(webhooks ? about(getSafetyNotes(options, cluster, policies)) : []),
    ...(imagePolicyWebhook
      ? about(imagePolicyWebhookNotes(options, imagePolicyWebhook), IMAGE_POLICY_WEBHOOK)
      : []),
  ]
}

/** The webhook configurations that the command writes without any option, for another target. */
export function generateDefaultWebhooks(
  deployment: Deployment,
  cluster: ClusterConfig,
  more: Pick<WebhookOptions, 'target' | 'minor'>,
): Promise<GeneratedWebhooks> {
  const options = toWebhookOptions(deployment, cluster, nodeHash, more)
  return generateWebhooks(selectPolicies(deployment, cluster, nodeHash), options)
}

/**
 * Computes the webhooks that each policy needs. It targets the newest Kubernetes, which accepts the
 * most match conditions, so the result includes those generated for any `--kubernetes`.
 */
export function getDefaultNeeds(
  deployment: Deployment,
  cluster: ClusterConfig,
  safeSelectors: boolean,
): Promise<NeededWebhook[]> {
  const more = { target: { kind: 'url', base: '' }, minor: NEWEST_MINOR } as const
  const webhooks = { ...cluster.webhooks, safeSelectors }
  const options = toWebhookOptions(deployment, { ...cluster, webhooks }, nodeHash, more)
  return listNeededWebhooks(selectPolicies(deployment, cluster, nodeHash), options)
}

function getCredentials({ mtls, bearer }: ClusterConfig): CallerCredential[] {
  return [
    ...(mtls === undefined ? [] : ['certificate' as const]),
    ...(bearer === undefined ? [] : ['bearer' as const]),
  ]
}
