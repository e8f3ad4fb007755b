import { toHex, utf8 } from '../../../bytes.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import type { Deployment } from '../../../deployment/deployment.ts'
import { expandEndpoint, getClusterEndpoint } from '../../../deployment/endpoints.ts'
import { AdmissionError } from '../../../errors.ts'
import { objectAt, objectsAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { HashPort } from '../../../ports.ts'
import { selectPolicies, toWebhookOptions } from '../../webhook/cluster-options.ts'
import { generateCompanionPolicies } from '../../webhook/companion/generate.ts'
import { generateWebhooks } from '../../webhook/generate.ts'
import { CLUSTER_LABEL } from '../../webhook/names.ts'
import { resolveTarget } from '../../webhook/target.ts'
import type { GeneratedWebhooks, WebhookOptions } from '../../webhook/types.ts'
import { findNotListed } from '../../webhook/verified-list/conditions.ts'
import { parseMinor } from '../../webhook/version.ts'
import type { GitOpsTool } from './cluster/gitops-tool.ts'
import { noteListBlockedByLaterWebhooks } from './dry-run/later-webhooks.ts'
import { formatProblem, type Problem } from './problems.ts'

/** One cluster of a deployment. */
export interface DeployedCluster {
  deployment: Deployment
  cluster: ClusterConfig
  hash: HashPort
  /** The GitOps tool that applies the cluster's webhooks, if they have been read and one does. */
  tool?: GitOpsTool | undefined
}

/**
 * Returns the index of a token among the cluster's tokens, oldest first, or -1 if it is not one of
 * them.
 */
export function rankToken({ cluster, hash }: DeployedCluster, token: string): number {
  return cluster.tokens.indexOf(toTokenHash(token, hash))
}

/** Hashes a token into the form that `clusters[].tokens` stores. */
export function toTokenHash(token: string, hash: HashPort): string {
  return toHex(hash.sha256(utf8(token)))
}

export interface ListedToken {
  token: string
  /** The config also lists a newer token. */
  isSuperseded: boolean
}

/** Returns the newest of these tokens that the config lists for the cluster, if there is one. */
export function chooseToken(
  subject: DeployedCluster,
  candidates: readonly string[],
): ListedToken | undefined {
  const { tokens } = subject.cluster
  const [newest] = candidates
    .map((token) => ({ token, rank: rankToken(subject, token) }))
    .filter(({ rank }) => rank >= 0)
    .sort((a, b) => b.rank - a.rank)
  return newest && { token: newest.token, isSuperseded: newest.rank < tokens.length - 1 }
}

/**
 * Generates the objects that the cluster needs, with warnings about their risks. Throws
 * `CONFIG_INVALID` if the API server would refuse them. `notLast` is set if another webhook in
 * `stored` is called later, so that Pods on the verified list must not skip ours.
 */
export async function generateObjects(
  { deployment, cluster, hash }: DeployedCluster,
  token: string,
  caBundle: string | undefined,
  stored: readonly JsonObject[] = [],
): Promise<{ wanted: JsonObject[]; warnings: string[]; notLast?: Problem }> {
  const endpoints = expandEndpoint(getClusterEndpoint(deployment.config, cluster))
  const minor = parseMinor(cluster.kubernetes)
  const options = toWebhookOptions(deployment, cluster, hash, {
    target: resolveTarget(cluster.webhooks ?? {}, endpoints, `/v1/${cluster.name}/${token}`),
    ...(minor !== undefined && { minor }),
    ...(caBundle !== undefined && { caBundle }),
  })
  const policies = selectPolicies(deployment, cluster, hash)
  const { notLast, ...generated } = await generateForStoredWebhooks(stored, policies, options)
  const { mutating, pinning = mutating, configurations, risks, errors } = generated
  const companion = cluster.webhooks?.companion
    ? await generateCompanionPolicies(pinning, options)
    : { objects: [], errors: [] }
  const refused = [...errors, ...companion.errors].map(({ path, message }) => `${path}: ${message}`)
  if (refused.length > 0) throw new AdmissionError('CONFIG_INVALID', refused.join('; '))
  const objects = JSON.parse(JSON.stringify([...configurations, ...companion.objects]))
  // The cluster label is set even if the configurations have Kyverno's names, so that one without
  // webhooks is still recognized as ours.
  const wanted = objectsAt(objects).map((object) =>
    withMetadata(object, {
      labels: { ...objectAt(object, 'metadata', 'labels'), [CLUSTER_LABEL]: cluster.name },
    }),
  )
  const warnings = risks.map(({ path, message }) => `${path}: ${message}`)
  if (notLast === undefined) return { wanted, warnings }
  return { wanted, warnings: [...warnings, formatProblem(notLast)], notLast }
}

async function generateForStoredWebhooks(
  stored: readonly JsonObject[],
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<GeneratedWebhooks & { notLast?: Problem }> {
  const generated = await generateWebhooks(policies, options)
  const { pinning } = generated
  const notLast =
    pinning?.webhooks.some(findNotListed) &&
    noteListBlockedByLaterWebhooks(stored, pinning.metadata.name)
  if (!notLast || !options.replacements) return generated
  const replacements = { ...options.replacements, skipsNoPod: true } as const
  return { ...(await generateWebhooks(policies, { ...options, replacements })), notLast }
}
