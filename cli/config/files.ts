import { X509Certificate } from 'node:crypto'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { isWithin, resolveRealPath } from '#cli/files/paths.ts'
import { readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { locateDiagnostic, locateErrors, readYaml, type YamlFile } from '#cli/files/yaml.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { LOGIN_NAMES } from '#shared/deployment/logins.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import { MAX_CLUSTER_CA_CHARS } from '#shared/limits/cluster.ts'
import { findBlocksOf } from '#shared/pem.ts'
import type { ExceptionLimit } from '#shared/policy/compile/exception-limit.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import { getCaKey } from './logins.ts'
import { getConfigWarnings } from './notes.ts'
import { type ParsedConfig, parseWholeConfig, type Written } from './parse.ts'
import {
  getPolicyOptions,
  type PolicySettings,
  STAND_IN,
  salvagePolicySettings,
} from './policy-settings.ts'
import { PLACEHOLDER_HASH } from './schema/cluster.ts'
import { loadTrust, type TrustStore } from './trust/store.ts'

/** A config together with the contents of the files it refers to. */
export interface ConfigFiles {
  config: Config
  /** The base of relative paths in the config. */
  folder: string
  trust: TrustStore
  /** Those of the notes of `trust` that are about trusted roots. */
  rootWarnings: TrustStore['notes']
  /** The options for loading policies under this config. */
  policyOptions: LoadOptions
  /** `exceptions.maxDays`, which only `lint` and the commands that ship policies add to those options. */
  exceptionLimit: ExceptionLimit
  written: Written
}

/**
 * A config file, checked, with its trusted roots. Throws `CONFIG_INVALID` with `file:line:column` of every error.
 * `staysInFolder` is for a config that nobody has reviewed: it may name no file outside its own folder.
 */
export async function readConfig(
  file: string,
  now: number = Date.now(),
  { staysInFolder = false } = {},
): Promise<ConfigFiles> {
  const yaml = await readYaml(file)
  const { config: checked, exceptionLimit, written } = checkWholeConfig(yaml)
  const folder = path.dirname(file)
  try {
    const confine = (name: string) => {
      if (!staysInFolder || isWithin(resolveRealPath(name), resolveRealPath(folder))) return name
      throw invalid(`${name} is outside the folder of the config: move it into that folder`)
    }
    for (const { trustedRoot, root = trustedRoot } of checked.trust ?? [])
      for (const name of [trustedRoot, root]) confine(resolveFrom(folder, name))
    const read = async (name: string) => (await readText(confine(name), 'CONFIG_INVALID')).text
    const [{ clusters, registries }, { policyBundle }, trust] = await awaitAll([
      withAuthorities(checked, folder, read),
      withBundleKey(checked, folder, read),
      loadTrust(checked.trust ?? [], folder, now),
    ])
    const config = {
      ...checked,
      clusters,
      registries,
      ...(policyBundle && { policyBundle: { ...policyBundle, roots: trust.listRoots() } }),
    }
    // The file has the key `exceptions` even if that holds only `maxDays`, so advice must not add it.
    const withKey = exceptionLimit.maxExceptionDays !== undefined && { exceptions: {} }
    const policyOptions = {
      ...withKey,
      ...getPolicyOptions(config, trust, now),
      // Only a whole config says these. The command that adds a login has to load the policies without them.
      clustersWithoutApi: clusters.filter(({ api }) => api === undefined),
      needsSeal: config.outcomes.onMissing === 'deny',
    }
    const notes = () => [
      ...yaml.lookalikes,
      ...[...trust.notes(), ...getConfigWarnings(config, now)].map((note) =>
        locateDiagnostic(yaml, note),
      ),
    ]
    return {
      config,
      folder,
      trust: { ...trust, notes },
      rootWarnings: trust.notes,
      policyOptions,
      exceptionLimit,
      written,
    }
  } catch (thrown) {
    throw locateErrors(yaml, thrown)
  }
}

/**
 * Salvages the policy settings from a config that `readConfig` rejects. Undefined if the file is
 * not YAML or those settings are themselves invalid.
 */
export async function readPolicySettings(
  file: string,
  now: number = Date.now(),
): Promise<PolicySettings | undefined> {
  try {
    const { document } = await readYaml(file)
    return await salvagePolicySettings(document.toJS(), path.dirname(file), now)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

/** Like `Promise.all`, but merges the errors of all rejections into one error. */
async function awaitAll<T extends readonly unknown[]>(
  work: readonly [...{ [K in keyof T]: Promise<T[K]> }],
): Promise<T> {
  const settled = await Promise.allSettled(work)
  const thrown = settled.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []))
  // The results are in the order of `work`.
  if (thrown.length === 0) return (await Promise.all(work)) as unknown as T
  const errors = thrown.flatMap((each) => {
    if (!(each instanceof AdmissionError) || each.errors.length === 0) throw each
    return each.errors
  })
  const lines = errors.map(({ path: where, message }) => `${where}: ${message}`)
  throw new AdmissionError('CONFIG_INVALID', lines.join('\n'), { errors, cause: thrown[0] })
}

/** Validates the document, with any edits. Throws `CONFIG_INVALID` with every error's position. */
export function checkConfig(yaml: YamlFile): Config {
  return checkWholeConfig(yaml).config
}

/**
 * Like `checkConfig`, for the commands that complete a config one cluster at a time. The file may
 * still lack clusters, and a cluster its tokens.
 */
export function checkDraft(yaml: YamlFile): Config {
  const document: unknown = yaml.document.toJS()
  if (!isRecord(document)) return checkConfig(yaml)
  const isEmpty = (list: unknown) => isDeepStrictEqual(list ?? [], [])
  const check = (clusters: unknown) => checkWholeConfig(yaml, { ...document, clusters }).config
  const withTokens = (each: unknown) =>
    isRecord(each) && isEmpty(each.tokens) ? { ...each, tokens: [PLACEHOLDER_HASH] } : each
  const { clusters } = document
  if (isEmpty(clusters)) return { ...check(STAND_IN.clusters), clusters: [] }
  return check(Array.isArray(clusters) ? clusters.map(withTokens) : clusters)
}

function checkWholeConfig(yaml: YamlFile, completed?: object): ParsedConfig {
  try {
    return parseWholeConfig(completed ?? yaml.document.toJS())
  } catch (thrown) {
    throw locateErrors(yaml, thrown)
  }
}

/**
 * Inlines the CA files of registries and clusters into the config, for embedding in function bundles.
 * Throws `CONFIG_INVALID` listing every file that is missing or has no certificate.
 */
async function withAuthorities(
  config: Config,
  folder: string,
  read: (file: string) => Promise<string>,
): Promise<Config> {
  const errors: Diagnostic[] = []
  const readCa = async (file: string, key: string) => {
    try {
      return { ca: extractCertificates(await read(resolveFrom(folder, file))) }
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, 'reading the certificates')
      // Several logins may share the cluster's file.
      if (!errors.some((each) => each.path === key)) errors.push({ path: key, message })
      return {}
    }
  }
  // Sequential, so that errors are reported in config order.
  const tls = []
  for (const [index, entry] of (config.registries.tls ?? []).entries())
    tls.push({ ...entry, ...(await readCa(entry.caFile, `registries.tls[${index}].caFile`)) })
  const registries = { ...config.registries, ...(tls.length > 0 && { tls }) }
  const clusters: ClusterConfig[] = []
  for (const [index, cluster] of config.clusters.entries()) {
    const inlined = { ...cluster }
    // Only the controller needs the endpoint's CA in its bundle.
    for (const key of [
      ...LOGIN_NAMES,
      ...(cluster.controller?.sync ? ['webhooks' as const] : []),
    ] as const) {
      const section = cluster[key]
      if (!section?.caFile) continue
      const contents = await readCa(section.caFile, `clusters[${index}].${getCaKey(cluster, key)}`)
      Object.assign(inlined, { [key]: { ...section, ...contents } })
    }
    clusters.push(inlined)
  }
  if (errors.length === 0) return { ...config, clusters, registries }
  const lines = errors.map(({ path: where, message }) => `${where}: ${message}`)
  throw new AdmissionError('CONFIG_INVALID', lines.join('\n'), { errors })
}

/** Extracts only the certificates from PEM. Some tools store private keys alongside them. */
function extractCertificates(text: string): string {
  if (text.length > MAX_CLUSTER_CA_CHARS) {
    throw invalid(`has more than ${MAX_CLUSTER_CA_CHARS} characters`)
  }
  const found = findBlocksOf('CERTIFICATE', text).map((block) => block.text)
  if (found.length === 0) throw invalid('holds no PEM certificate')
  for (const pem of found) {
    try {
      new X509Certificate(pem)
    } catch (cause) {
      throw invalid('holds a certificate that cannot be read', cause)
    }
  }
  return `${found.join('\n')}\n`
}

function invalid(message: string, cause?: unknown): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', message, { cause })
}

/**
 * Inlines the public key in `policyBundle.key.file` into the config. Throws `CONFIG_INVALID` if the
 * file is missing or is not a usable verification key.
 */
async function withBundleKey(
  config: Config,
  folder: string,
  read: (file: string) => Promise<string>,
): Promise<Config> {
  const { policyBundle } = config
  if (policyBundle === undefined || 'kms' in policyBundle.key) return config
  const { file } = policyBundle.key
  try {
    const pem = await read(resolveFrom(folder, file))
    await importVerifyingKey(publicKeyFromPem(pem))
    return { ...config, policyBundle: { ...policyBundle, key: { file, pem } } }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'reading the key')
    const errors = [{ path: 'policyBundle.key.file', message }]
    throw new AdmissionError('CONFIG_INVALID', `policyBundle.key.file: ${message}`, { errors })
  }
}
