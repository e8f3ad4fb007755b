import type { ClusterConfig } from '../../../deployment/config.ts'
import { AdmissionError } from '../../../errors.ts'
import { isUrlToken } from '../../webhook/url.ts'
import type { Applied } from '../inspect/cluster/applied.ts'
import { listUrls } from '../inspect/cluster/installation.ts'
import { chooseToken, type DeployedCluster, rankToken } from '../inspect/wanted.ts'
import { areTokensDeployed } from './functions.ts'
import type { SyncRun } from './types.ts'

// A sync writes one token into the webhooks: the given one, or else the newer of the applied and
// the saved one.

export interface TokenChoice {
  /** The token is absent if the sync has none that it may write. */
  token?: string
  /** False if a token rotation needs another sync to finish. */
  isCurrent: boolean
  warnings: string[]
  /** Why there is no token. */
  refusal?: string
}

/** Why a token is not the cluster's. `source` says where it is from, such as `the token in FILE`. */
export function describeUnlistedToken(source: string, { name }: ClusterConfig): string {
  return `${source} does not match cluster ${name}: its hash is not in the config, so it was revoked, belongs to another cluster, or was created with another config`
}

/** Says how to get a token that is neither applied nor saved. */
export function describeGettingToken({ name }: ClusterConfig): string {
  return `put the token into tokens/${name}.token beside the config, or pass it with --token-file, and run \`countersign sync\`. If nobody has the token, run \`countersign tokens rotate --cluster ${name}\` and follow its steps`
}

/** Throws `CONFIG_INVALID` unless the token is one of the cluster's. */
export function checkToken(subject: DeployedCluster, token: string, source: string): void {
  if (rankToken(subject, token) < 0 || !isUrlToken(token))
    throw new AdmissionError('CONFIG_INVALID', describeUnlistedToken(source, subject.cluster))
}

/** Throws `CONFIG_INVALID` if a token is given that is not one of the cluster's. */
export async function chooseSyncToken(
  run: SyncRun,
  applied: Applied,
  caBundle: string | undefined,
): Promise<TokenChoice> {
  const { cluster, token: given, isController } = run
  if (given === undefined) return chooseSaved(run, applied, caBundle)
  const variable = isController && cluster.controller?.webhookTokenEnv
  checkToken(run, given, variable ? `the token in ${variable}` : 'the token')
  if (rankToken(run, given) === cluster.tokens.length - 1)
    return { token: given, isCurrent: true, warnings: [] }
  const { listed } = applied
  const hasNewer = listed?.isSuperseded === false
  if (isController) {
    const warning = `${variable || 'the controller'} has the older token of a rotation: store the newer token there before you run \`countersign tokens revoke\``
    return { token: hasNewer ? listed.token : given, isCurrent: hasNewer, warnings: [warning] }
  }
  const warning =
    'the given token counts as the older one, because the config lists its hash first, so `countersign tokens revoke` would revoke it. Sync the newer token first. If this token is the newer one, list its hash last'
  // If the newer token is applied and the user passes the older one, that is deliberate, so the
  // rotation is not reported as unfinished.
  return { token: given, isCurrent: hasNewer, warnings: [warning] }
}

async function chooseSaved(
  run: SyncRun,
  { own: stored, listed: applied }: Applied,
  caBundle: string | undefined,
): Promise<TokenChoice> {
  const { cluster, savedTokens = [], mask } = run
  const tokens = savedTokens.map(({ token }) => token)
  const saved = chooseToken(run, tokens.filter(isUrlToken))
  const hasWebhooks = listUrls(stored).length > 0
  const file = savedTokens.find(({ token }) => token === saved?.token)?.file
  // If the applied token is also the one that was saved last, it counts as the newest, whatever the
  // order of the hashes in the config.
  const mayBeOlder = applied?.isSuperseded && applied.token !== tokens[0]
  const isNewer = saved && (!applied || (mayBeOlder && !saved.isSuperseded))
  if (saved !== undefined) mask.add(saved.token)

  if (isNewer && hasWebhooks) {
    // The order of the hashes tells nothing if these files are outdated, or not yet deployed.
    const isDeployed = await areTokensDeployed(run, { token: saved.token, caBundle }, stored)
    // If the functions do not answer and the config does not list the applied token, that token is
    // replaced anyway, because it may be why they do not answer.
    if (!(isDeployed ?? applied === undefined)) {
      const why = `the token in ${file} is not written to the webhooks, because the functions ${isDeployed === false ? 'run another config' : 'did not say which config they run'}: update these files if they are outdated, or else deploy them first. To write the token anyway, pass it with --token-file`
      if (applied !== undefined) return { token: applied.token, isCurrent: false, warnings: [why] }
      const refusal = `the hash of the applied token is not in the config, and ${why}`
      return { isCurrent: false, warnings: [], refusal }
    }
  }

  const chosen = isNewer ? saved : applied
  const [latest] = savedTokens
  const isOutdated = chosen === undefined || !tokens.includes(chosen.token)
  const warnings = latest !== undefined && isOutdated ? [describeOutdatedFile(run, latest)] : []
  if (chosen === undefined) {
    const found = hasWebhooks
      ? 'the applied token is revoked (its hash is not in the config)'
      : 'no webhooks are applied'
    const fix = describeGettingToken(cluster)
    const refusal = `${found}, and the config has only the hash of the token: ${fix}`
    return { isCurrent: false, warnings, refusal }
  }
  if (chosen.isSuperseded)
    warnings.push(
      `a rotation has created a newer token than the webhooks have. Before you run \`countersign tokens revoke\`, ${describeGettingToken(cluster)}`,
    )
  return { token: chosen.token, isCurrent: !chosen.isSuperseded, warnings }
}

/** The warning about a saved token that is not the one in use. */
export function describeOutdatedFile(
  subject: DeployedCluster,
  { file, token }: { file: string; token: string },
): string {
  const why =
    rankToken(subject, token) < 0
      ? 'the hash of its token is not in the config'
      : 'the cluster has a newer token'
  return `${file} is outdated and not used, because ${why}: put the current token into it, or delete it`
}
