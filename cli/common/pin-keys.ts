import { createPinnedKms, getPlace } from '#functions/adapters/kms/keys.ts'
import { toBase64 } from '#shared/bytes.ts'
import type { Config, PinnedCloudKey, PinnedKey, PinnedKeys } from '#shared/deployment/config.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import {
  AdmissionError,
  type Diagnostic,
  type ErrorCode,
  toAdmissionError,
} from '#shared/errors.ts'
import { MAX_KEY_VERSIONS } from '#shared/limits/kms.ts'
import { type CompiledPolicy, getDraft } from '#shared/policy/types.ts'
import type { CloudKey, CloudKeyPort, KmsKey, KmsPort } from '#shared/ports.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { importCloudKey } from '#shared/signature/keys/kms-cloud.ts'
import {
  getPinnedKeyId,
  nameCloudKey,
  resolveKeyReference,
} from '#shared/signature/keys/kms-reference.ts'
import { noVersion, tooManyVersions } from '#shared/signature/keys/kms-versions.ts'
import { abortAfter } from '#shared/timeout.ts'

/** Deadline for fetching all keys, milliseconds; a user is waiting. */
const PINNING_MS = 60_000

interface KeyPorts {
  kms: KmsPort
  cloud: CloudKeyPort
  now: () => number
}

/**
 * Embeds the clouds' public keys of the attestors and of the policy bundle signer in the
 * deployment, so that the functions verify without KMS calls or credentials. Vault keys and keys
 * computed by expressions are still fetched at run time. Throws `CONFIG_INVALID` if
 * `kms.verifyRemotely` is set. If keys are unavailable or unusable, throws the first one's error
 * code with an error for each.
 */
export async function pinKeys(
  { config, policies, background = [] }: Deployment,
  ports: KeyPorts,
): Promise<Deployment> {
  if (config.kms.verifyRemotely === true) {
    const message =
      '--pin-keys: cannot be used with kms.verifyRemotely, which calls KMS for every signature; unset one of them'
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const ofBundles = config.policyBundle?.key
  const all = [
    ...[...policies, ...background].flatMap(listKeyUses),
    ...(ofBundles && 'kms' in ofBundles ? [{ reference: ofBundles.kms, allVersions: false }] : []),
  ]
  const pins = await fetchUsedKeys(all, config, ports, '--pin-keys: ')
  return createDeployment({ ...config, kms: { ...config.kms, pinned: pins } }, policies, background)
}

/** The keys of these policies, as a build would pin them now. Throws as `pinKeys` does. */
export function fetchKeys(
  policies: readonly CompiledPolicy[],
  config: Config,
  ports: KeyPorts,
): Promise<PinnedKeys> {
  return fetchUsedKeys(policies.flatMap(listKeyUses), config, ports, '')
}

async function fetchUsedKeys(
  all: ReturnType<typeof listKeyUses>,
  config: Config,
  { kms, cloud, now }: KeyPorts,
  prefix: string,
): Promise<PinnedKeys> {
  const uses = new Map(all.map((use) => [JSON.stringify(use), use]))
  const signal = abortAfter(PINNING_MS)
  const keys = new Map<string, PinnedKey>()
  const versions = new Map<string, PinnedCloudKey>()
  const errors: Diagnostic[] = []
  let code: ErrorCode | undefined
  for (const { reference, allVersions } of uses.values()) {
    try {
      const target = resolveKeyReference(reference, config.kms)
      if ('keyId' in target) {
        const key = await pinned(target, kms, signal)
        await check(reference, key, { config, kms, now, signal })
        keys.set(getPlace(key), key)
      } else if ('service' in target) {
        for (const each of await pinCloudKey(target, allVersions, cloud, signal)) {
          const id = `${each.key} ${each.version}`
          versions.set(id, { ...versions.get(id), ...each })
        }
      }
    } catch (thrown) {
      const error = toAdmissionError(thrown, 'pinning')
      code ??= error.code
      errors.push({ path: reference, message: error.message })
    }
  }
  if (code !== undefined) {
    const lines = errors.map(({ path, message }) => `${path}: ${message}`)
    throw new AdmissionError(code, prefix + lines.join('\n'), { errors })
  }
  return {
    fetchedAt: new Date(now()).toISOString(),
    keys: [...keys.values()],
    ...(versions.size > 0 && { cloud: [...versions.values()] }),
  }
}

/** The references of a policy's keys in key services. */
export function listKeyReferences(policy: CompiledPolicy): string[] {
  return listKeyUses(policy).map(({ reference }) => reference)
}

function listKeyUses({ attestors }: CompiledPolicy) {
  return attestors
    .map(getDraft)
    .flatMap((draft) =>
      draft.kind === 'cosign-key' && 'kms' in draft.key
        ? [{ reference: draft.key.kms, allVersions: draft.allVersions === true }]
        : [],
    )
}

async function pinned(key: KmsKey, kms: KmsPort, signal: AbortSignal): Promise<PinnedKey> {
  const { spki, ...response } = await kms.getPublicKey(key, signal)
  return { ...key, ...response, spki: toBase64(spki) }
}

/** Loads the pinned key as a function would, so that an unusable key fails now. */
async function check(
  reference: string,
  key: PinnedKey,
  {
    config,
    kms,
    now,
    signal,
  }: { config: Config; kms: KmsPort; now: () => number; signal: AbortSignal },
): Promise<void> {
  const port = createPinnedKms(kms, { fetchedAt: '', keys: [key] })
  await createKmsKeys({ port, now, ...config.kms }).publicKey(reference, signal)
}

/**
 * Fetches the version that a reference means, or every enabled one. Throws as CloudKeyPort does,
 * also if only one version is unusable or over the limit, which a build would never make up for.
 */
async function pinCloudKey(
  { version: named, ...key }: CloudKey,
  allVersions: boolean,
  port: CloudKeyPort,
  signal: AbortSignal,
): Promise<PinnedCloudKey[]> {
  const name = nameCloudKey(key)
  const fetchVersion = async (version: string | undefined): Promise<PinnedCloudKey> => {
    const answer = await port.getPublicKey({ ...key, ...(version && { version }) }, signal)
    await importCloudKey(answer, key)
    return { key: getPinnedKeyId(key), ...answer, spki: toBase64(answer.spki) }
  }
  if (!allVersions) {
    return [{ ...(await fetchVersion(named)), ...(named === undefined && { isLatest: true }) }]
  }
  const versions = await port.listVersions(key, MAX_KEY_VERSIONS, signal)
  if (versions.length === 0) throw noVersion(name)
  if (versions.length > MAX_KEY_VERSIONS) throw tooManyVersions(name)
  return Promise.all(versions.map(async (each, rank) => ({ ...(await fetchVersion(each)), rank })))
}
