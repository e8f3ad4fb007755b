import { hashInPlaceWith } from '#shared/bytes.ts'
import { Cache } from '#shared/cache.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Live, OpenPullSecrets } from '#shared/engine/host-calls/types.ts'
import { TAG_TTL_MS } from '#shared/limits/cache.ts'
import type { CredentialsPort, KmsPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { createLazyAwsSigner } from './aws/lazy-signer.ts'
import { createPinnedKms, kmsKeysFrom } from './kms/keys.ts'
import type { Naming } from './named-registries.ts'
import { getFetch, type Platform } from './ports.ts'
import { createRegistryCredentials } from './registry-credentials/credentials.ts'

/**
 * Registry client and verifier of one instance. A module of its own because validate loads it only
 * when a seal does not cover an object. Throws `CONFIG_INVALID` when a variable that the config
 * names is missing or wrong.
 *
 * With `getNaming`, only the registries that it names may have a private address.
 */
export function createLive(
  config: Config,
  platform: Platform,
  kms: KmsPort,
  getNaming?: () => Naming,
): Live {
  const { now = Date.now } = platform
  if (platform.hash.isNative) hashInPlaceWith(platform.hash.sha256)
  const fetch = getFetch(platform)
  const allowedHosts = config.revocation?.allow ?? []
  const logins = createRegistryCredentials(config.registries, platform)
  const keys = kmsKeysFrom(config, platform, createPinnedKms(kms, config.kms.pinned))
  return {
    keys,
    credentials: logins.credentials,
    ...(config.clusters.some(({ pullSecrets }) => pullSecrets) && {
      openPullSecrets: createLazyPullSecrets(config, platform, logins.credentials),
    }),
    ...(platform.sharesQuestions && { payloads: new Cache<WeakRef<object>>() }),
    registry: createRegistryClient({
      fetch,
      now,
      ...logins,
      maxAttestationBytes: platform.maxAttestationBytes,
      tagTtlMs: (config.registries.tagCacheSeconds ?? TAG_TTL_MS / 1000) * 1000,
      sharesQuestions: platform.sharesQuestions,
      privateCas: config.registries.tls,
      noReferrersApi: config.registries.noReferrersApi,
      plainHttpHosts: config.registries.plainHttp,
      allowedHosts: config.registries.allow ?? [],
      checkPrivate:
        getNaming &&
        (async (...call) =>
          (await import('./named-registries.ts')).checkNamed(getNaming(), ...call)),
    }),
    verifier: createVerifier({
      now,
      kms: keys,
      labelCache: platform.labelCache,
      revocation: { fetch, allowedHosts, awsSigner: createLazyAwsSigner(platform, now) },
    }),
  }
}

/** `createLive` with the config's mirrors and copies. */
export async function openLive(
  config: Config,
  platform: Platform,
  kms: KmsPort,
  getNaming?: () => Naming,
): Promise<Live> {
  return withSources(createLive(config, platform, kms, getNaming), config.registries, platform)
}

/** Adds the config's mirrors and copies. Their code is loaded only if there are any. */
export async function withSources(
  live: Live,
  registries: Pick<Config['registries'], 'mirrors' | 'copies'> | undefined,
  platform: Pick<Platform, 'log' | 'now'>,
): Promise<Live> {
  const { mirrors, copies } = registries ?? {}
  const mirrored = mirrors
    ? (await import('./mirrors.ts')).addMirrors(live, mirrors, platform)
    : live
  return copies ? (await import('./copies.ts')).addCopies(mirrored, copies, platform) : mirrored
}

function createLazyPullSecrets(
  config: Config,
  platform: Platform,
  credentials: CredentialsPort,
): OpenPullSecrets {
  let open: OpenPullSecrets | undefined
  const load = async () => {
    const { createPullSecrets } = await import('./pull-secrets/open.ts')
    open ??= createPullSecrets(config, platform, credentials)
    return open
  }
  return async (...call) => (open ?? (await load()))(...call)
}
