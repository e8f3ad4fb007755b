import type { Io } from '#cli/common/io.ts'
import { openCloudKeys } from '#cli/common/logins/cloud-keys.ts'
import { loadDockerCredentials } from '#cli/common/logins/credential-helpers.ts'
import { openRegistryLogins } from '#cli/common/logins/registry-logins.ts'
import { findVaultLogin } from '#cli/common/logins/vault-login.ts'
import { plainHosts } from '#cli/common/plain-http.ts'
import { createLazyAwsSigner } from '#functions/adapters/aws/lazy-signer.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { withSources } from '#functions/adapters/live.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { createKms, createLazyVault, type Platform } from '#functions/adapters/ports.ts'
import type { ConfiguredCredentials } from '#functions/adapters/registry-credentials/credentials.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { apiHost } from '#shared/image/reference.ts'
import type { ImageReference } from '#shared/image/types.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { withSource } from '#shared/signature/layouts/source.ts'
import type { Attestor } from '#shared/signature/types.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import type { Settings } from './settings.ts'

export interface ClientOptions {
  settings: Settings
  plainHttp: readonly string[] | undefined
  env: Io['env']
  signal: AbortSignal
  warn(note: string): void
  onMissingLogin(host: string, why: string): void
}

/** The registry client, and a verifier that reports every check. Throws for bad settings. */
export async function openClients(
  reference: ImageReference,
  attestors: readonly Attestor[],
  options: ClientOptions,
): Promise<Live> {
  const { settings, plainHttp, env } = options
  const { config } = settings
  const host = apiHost(reference)
  const plain = plainHosts(plainHttp, [host])
  const sources = attestors.flatMap((attestor) => {
    const { store } = withSource({ repository: { host: '', repository: '' }, digest: '' }, attestor)
    return store === undefined ? [] : [store.host]
  })
  for (const each of new Set([host, ...sources])) {
    const why = config && whyUnreachable(each, config, plain.includes(each))
    if (why) options.warn(`admission cannot read ${each}: ${why}`)
  }
  const platform = withSecrets<Platform>(config, {
    env,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  })
  const registry = createRegistryClient({
    fetch: nodeFetch,
    now: Date.now,
    ...(await loginsOf(options, platform)),
    // The user named this host, so allow it even if private, and the signature repositories too.
    allowedHosts: [host, ...sources, ...(config?.registries.allow ?? [])],
    privateCas: config?.registries.tls,
    noReferrersApi: config?.registries.noReferrersApi,
    plainHttpHosts: [...plain, ...(config?.registries.plainHttp ?? [])],
  })
  // The config's login is for the config's Vault only.
  const vault =
    settings.kms.vault?.address === config?.kms.vault?.address ? config?.kms.vault : undefined
  const kms = createKmsKeys({
    port: createKms({ env }),
    cloudPort: openCloudKeys(config?.kms ?? {}, platform),
    vaultPort: createLazyVault(platform, findVaultLogin(vault, platform)),
    now: Date.now,
    ...settings.kms,
  })
  const revocation = {
    fetch: nodeFetch,
    allowedHosts: config?.revocation?.allow ?? [],
    awsSigner: createLazyAwsSigner(platform, Date.now),
  }
  const live = {
    registry,
    verifier: createVerifier({ now: Date.now, kms, thorough: true, revocation }),
  }
  return withSources(live, config?.registries, {
    log: ({ host, reason }) => options.warn(`mirror ${host} failed: ${reason}`),
  })
}

/** The settings that admission would need to read a registry that this command can read. */
function whyUnreachable(
  host: string,
  { registries }: Config,
  isPlain: boolean,
): string | undefined {
  const { plainHttp: plainHttpHosts, allow: allowedHosts = [] } = registries
  const addresses = createAddressPolicy('REGISTRY_FORBIDDEN_ADDRESS', {
    plainHttpHosts,
    allowedHosts,
  })
  const lacks = `it is not in registries.${isPlain ? 'plainHttp' : 'allow'}`
  try {
    return addresses.baseUrl(host).protocol === 'https:' && isPlain ? lacks : undefined
  } catch {
    return lacks
  }
}

/** The config's logins, then the user's: the config's secrets are seldom on a desk. */
async function loginsOf(
  { settings: { config, logins: saved }, env, signal, warn, onMissingLogin }: ClientOptions,
  platform: Platform,
): Promise<ConfiguredCredentials> {
  const docker = await loadDockerCredentials({ env, signal }, warn)
  if (config === undefined || saved === undefined)
    return { credentials: docker, credentialsFor: () => docker, tokenHosts: {} }
  const said = new Set<string>()
  const skip = (why: string) => {
    if (!said.has(why)) warn(`skipped a registry login in the config: ${why}`)
    said.add(why)
  }
  for (const why of saved.missing.values()) skip(why)
  const onMissing = (host: string, why: string) => {
    skip(why)
    onMissingLogin(host, why)
  }
  return openRegistryLogins(config, { platform, saved, docker, onMissing })
}
