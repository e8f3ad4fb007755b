import { readdir } from 'node:fs/promises'
import { openCloudKeys, withUserLogins } from '#cli/common/logins/cloud-keys.ts'
import { readDockerCredentials } from '#cli/common/logins/docker-config.ts'
import { findVaultLogin } from '#cli/common/logins/vault-login.ts'
import { createLazyAwsSigner } from '#functions/adapters/aws/lazy-signer.ts'
import { createContextPorts } from '#functions/adapters/cluster-access.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { openLive, withSources } from '#functions/adapters/live.ts'
import { checkNamed, type Naming } from '#functions/adapters/named-registries.ts'
import {
  createKms,
  createLazyVault,
  type EnvVars,
  type Platform,
} from '#functions/adapters/ports.ts'
import type { ConfiguredCredentials } from '#functions/adapters/registry-credentials/credentials.ts'
import { type SecretsPort, withSecrets } from '#functions/adapters/variables.ts'
import type { HttpClient } from '#shared/cluster/types.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import { type AddressOptions, createAddressPolicy } from '#shared/http/address.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { CredentialsPort, FetchPort, KmsPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { findLayout } from './layouts.ts'

export interface TestClientOptions {
  fetch: FetchPort
  env: Readonly<Record<string, string | undefined>>
  /** If present, supplies registry credentials and service addresses. */
  config?: Config | undefined
  plainHttp: readonly string[]
  /** The folder of OCI layouts that `fetch` answers from. Its hosts need not be allowed by name. */
  layouts?: string | undefined
  /** Make no network requests and load no credentials. */
  offline: boolean
  /** Use the user's Docker logins even if there is a config. */
  usesDockerCredentials?: boolean
  /** With `usesDockerCredentials`, the user's logins. Defaults to the `auths` of the Docker config. */
  docker?: CredentialsPort | undefined
  /** With `usesDockerCredentials`, puts other logins before the user's. */
  addLogins?: ((docker: CredentialsPort) => ConfiguredCredentials) | undefined
  /** For images that others have chosen: what names the registries that may have a private address. */
  getNaming?: (() => Naming) | undefined
  /** The config's stored variables, if some have been read already. */
  secrets?: SecretsPort | undefined
  now: () => number
}

/** The clients that policies are evaluated with, and warnings for the user. */
export interface TestClients {
  live: Live
  /** Absent if policies may not make HTTP calls. */
  http?: HttpClient
  notes: readonly string[]
}

/**
 * Creates registry client, verifier and HTTP client. Throws `CONFIG_INVALID` for invalid logins.
 */
export async function createTestClients(options: TestClientOptions): Promise<TestClients> {
  const { env, config, offline, now, getNaming } = options
  const { fetch, plainHttpHosts, allowedHosts } = await getReach(options)
  const platform = withSecrets<Platform>(config, {
    env,
    ...(options.secrets && { secrets: options.secrets }),
    fetch,
    now,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  })
  const http = config && !offline ? createContextPorts(config, platform).http : undefined
  if (config !== undefined && !offline && !options.usesDockerCredentials) {
    const { mirrors, ...direct } = config.registries
    const registries = {
      ...(options.layouts ? direct : config.registries),
      plainHttp: plainHttpHosts,
      allow: allowedHosts,
      // Tags are not cached, so that a command sees an image that was just pushed.
      tagCacheSeconds: 0,
    }
    // Without clusters, no command reads their pull secrets.
    const local = { ...config, registries, clusters: [] }
    const withLogins = withUserLogins(config.kms, platform)
    const live = await openLive(local, withLogins, createKms(platform), getNaming)
    return { live, notes: [], ...(http !== undefined && { http }) }
  }
  const given = options.docker && { credentials: options.docker, notes: [] }
  const docker = offline ? ANONYMOUS : (given ?? (await readDockerCredentials(env)))
  const { credentials } = docker
  const kms = config?.kms ?? readKmsSettings(env)
  const live: Live = {
    registry: createRegistryClient({
      fetch,
      now,
      // The user's Docker logins replace the credentials that a policy names.
      ...(options.addLogins?.(credentials) ?? { credentials, credentialsFor: () => credentials }),
      privateCas: config?.registries.tls,
      noReferrersApi: config?.registries.noReferrersApi,
      plainHttpHosts,
      allowedHosts,
      checkPrivate: getNaming && (async (...call) => checkNamed(getNaming(), ...call)),
    }),
    verifier: createVerifier({
      now,
      kms: createKmsKeys({
        ...kms,
        port: offline ? NO_KMS : createKms(platform),
        cloudPort: openCloudKeys(config?.kms ?? {}, platform),
        vaultPort: createLazyVault(
          platform,
          findVaultLogin(offline ? undefined : config?.kms.vault, platform),
        ),
        now,
      }),
      revocation: {
        fetch,
        allowedHosts: config?.revocation?.allow ?? [],
        awsSigner: offline ? NO_AWS_SIGNER : createLazyAwsSigner(platform, now),
      },
    }),
  }
  // Recorded images lie under their own names, and never under a mirror's.
  const copies = config?.registries.copies
  const sources = offline || options.layouts ? copies && { copies } : config?.registries
  return {
    live: await withSources(live, sources, platform),
    notes: docker.notes,
    ...(http !== undefined && { http }),
  }
}

/** Returns the hosts that the registry client may contact, and the fetch to use. */
async function getReach({ fetch, config, plainHttp, layouts: folder, offline }: TestClientOptions) {
  const named = {
    plainHttpHosts: [...(config?.registries.plainHttp ?? []), ...plainHttp],
    allowedHosts: config?.registries.allow ?? [],
  }
  if (folder === undefined) return { ...named, fetch }
  const hosts = await listRecordedHosts(folder)
  return {
    ...named,
    allowedHosts: [...named.allowedHosts, ...hosts],
    fetch: offline ? fetch : restrictToLayouts(fetch, { folder, hosts }, named),
  }
}

/** The AWS region and Vault address from the environment, as `countersign verify` reads them. */
export function readKmsSettings(env: EnvVars): { region?: string; vault?: { address: string } } {
  const region = env.AWS_REGION ?? env.AWS_DEFAULT_REGION
  const address = env.VAULT_ADDR
  return {
    ...(typeof region === 'string' && { region }),
    ...(typeof address === 'string' && { vault: { address } }),
  }
}

const ANONYMOUS = { credentials: async () => undefined, notes: [] }

function offlineError(code: ErrorCode, service: string): AdmissionError {
  return new AdmissionError(code, `offline: cannot contact ${service}`, { reason: 'offline' })
}

/** The fetch of `--offline`, which always fails. */
export const NO_FETCH: FetchPort = async (url) => {
  throw offlineError('REGISTRY_UNREACHABLE', new URL(url).host)
}

const refuse = async (): Promise<never> => {
  throw offlineError('KMS_UNAVAILABLE', 'a key service')
}
const NO_KMS: KmsPort = { getPublicKey: refuse, verify: refuse, generateMac: refuse }

/** The SDK would look for credentials before it met the offline fetch, also on the network. */
const NO_AWS_SIGNER = async (): Promise<never> => {
  throw offlineError('REVOCATION_UNKNOWN', 'AWS Signer')
}

/** The registries that a folder of OCI layouts stands in for, as `host` or `host:port`. */
async function listRecordedHosts(folder: string): Promise<string[]> {
  const names = await readdir(folder).catch(() => [])
  return names.map((name) => name.replace(/^(\[[^_]*)_|_(?=\d+$)/, '$1:')).filter(isHost)
}

function isHost(name: string): boolean {
  try {
    createAddressPolicy('REGISTRY_FORBIDDEN_ADDRESS', { allowedHosts: [name] })
    return true
  } catch {
    return false
  }
}

/**
 * Recorded hosts are allowed only so that their layouts can be read. Requests without a layout are
 * checked against the hosts that the user allowed.
 */
function restrictToLayouts(
  fetch: FetchPort,
  { folder, hosts }: { folder: string; hosts: readonly string[] },
  named: AddressOptions,
): FetchPort {
  const addresses = createAddressPolicy('REGISTRY_FORBIDDEN_ADDRESS', named)
  const recorded = new Set(hosts.map((host) => new URL(`https://${host}`).host))
  return async (address, init) => {
    const url = new URL(address)
    if (recorded.has(url.host) && findLayout(folder, url, init) === undefined) addresses.check(url)
    return fetch(address, init)
  }
}
