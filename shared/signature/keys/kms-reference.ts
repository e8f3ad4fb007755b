import { AdmissionError } from '../../errors.ts'
import type { AzureKey, CloudKey, GoogleKey, KmsKey, VaultKey } from '../../ports.ts'
import { quote } from '../../truncate.ts'
import {
  type AzureReference,
  isAzureHost,
  parseAzureReference,
  parseGoogleReference,
} from './cloud-reference.ts'

/** A KMS reference, characters: the longest ARN KMS documents, plus scheme and endpoint. */
const MAX_KMS_REFERENCE_CHARS = 2400

/** A parsed `awskms://[ENDPOINT]/[ID|ALIAS|ARN]` reference, in cosign's syntax. */
export interface KmsReference {
  /** `host[:port]`, lower case, without the default port 443. */
  endpoint?: string
  /** Key id, `alias/…`, key ARN or alias ARN. */
  keyId: string
  /** Set for ARNs only. */
  region?: string
}

/** A `hashivault://NAME` or `openbao://NAME` reference. Vault's address is in the config. */
export interface VaultReference {
  vaultKey: string
}

/** The operator's settings for key services. */
export interface KmsSettings {
  /** Region of ids and aliases. */
  region?: string
  /**
   * The region in which multi-region keys (`key/mrk-…`) are fetched, whatever their ARN says: every
   * replica has the same key. Only in the same partition, and not for references that name an
   * endpoint.
   */
  preferRegion?: string
  /** Origins such as `https://kms.internal:4566`; plain http only on the loopback interface. */
  endpoints?: readonly string[]
  /** Where keys of `hashivault://` and `openbao://` are. */
  vault?: VaultSettings
}

/** The transit engine that Vault references resolve against. */
export interface VaultSettings {
  /** Origin such as `https://vault.example.com:8200`; plain http only on the loopback interface. */
  address: string
  /** Path of the transit engine; `transit` when absent. */
  mount?: string
  namespace?: string
}

const KEY_ID = '(?:[0-9a-fA-F]{8}-(?:[0-9a-fA-F]{4}-){3}[0-9a-fA-F]{12}|mrk-[0-9a-fA-F]{32})'
const ALIAS = 'alias/[A-Za-z0-9/_-]{1,250}'
const REGION = '[a-z]{2,}(?:-[a-z]+)+-[0-9]{1,2}'
const RESOURCE = new RegExp(`^(?:${KEY_ID}|${ALIAS})$`)
const ARN = new RegExp(`^arn:aws(?:-[a-z]+)*:kms:(${REGION}):[0-9]{12}:(?:key/${KEY_ID}|${ALIAS})$`)
const REGION_ONLY = new RegExp(`^${REGION}$`)
const MULTI_REGION_ARN = new RegExp(`^(arn:aws(?:-[a-z]+)*:kms:)${REGION}(:[0-9]{12}:key/mrk-.*)$`)
/** The transit key names that cosign and Vault accept. */
const VAULT_NAME = /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9_])?$/
const VAULT_SEGMENT = '(?!\\.{1,2}(?:/|$))[A-Za-z0-9_.-]+'
const VAULT_PATH = new RegExp(`^${VAULT_SEGMENT}(?:/${VAULT_SEGMENT})*$`)

/** Why each of these key reference schemes is unsupported. */
const REFUSALS: Readonly<Record<string, string>> = {
  k8s: 'keys in Kubernetes Secrets are not read, functions have no access to the cluster',
  gitlab: 'keys in variables of a GitLab project are not read',
  pkcs11: 'hardware tokens are not supported',
  http: 'keys are not downloaded, because the server could replace them',
  https: 'keys are not downloaded, because the server could replace them',
  file: 'functions cannot read files',
  env: 'keys in environment variables are not supported',
}

const ADVICE = 'put the public key into cosign.key.data as PEM'

/**
 * The parts of a reference to AWS KMS, Azure Key Vault, Google Cloud KMS or Vault. Throws
 * `KMS_REFERENCE_INVALID` when it is malformed and `POLICY_UNSUPPORTED` when it belongs to another
 * key service.
 */
export function parseKmsReference(
  text: string,
): KmsReference | VaultReference | AzureReference | GoogleKey {
  if (text.length > MAX_KMS_REFERENCE_CHARS) {
    throw invalid(text, `longer than ${MAX_KMS_REFERENCE_CHARS} characters`)
  }
  const [, scheme = '', rest = ''] = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/(.*)$/s.exec(text) ?? []
  const refusal = schemeRefusal(scheme)
  if (refusal !== undefined) {
    throw new AdmissionError('POLICY_UNSUPPORTED', `KMS reference ${scheme}://…: ${refusal}`)
  }
  if (scheme === 'awskms') return parseAwsReference(text, rest)
  if (scheme === 'azurekms') {
    const reference = parseAzureReference(rest)
    if (reference !== undefined) return { ...reference, host: parseEndpoint(text, reference.host) }
    throw invalid(text, 'expected azurekms://VAULT.vault.azure.net/KEY[/VERSION]')
  }
  if (scheme === 'gcpkms') {
    const key = parseGoogleReference(rest)
    if (key !== undefined) return key
    const form = 'projects/P/locations/L/keyRings/R/cryptoKeys/K[/cryptoKeyVersions/N]'
    throw invalid(text, `expected gcpkms://${form}`)
  }
  if (scheme !== 'hashivault' && scheme !== 'openbao') {
    const schemes = 'awskms://, azurekms://, gcpkms:// or hashivault://'
    throw invalid(text, pathRefusal(text) ?? `does not start with ${schemes}`)
  }
  if (!VAULT_NAME.test(rest)) {
    const place = 'address and mount of Vault are in the config (kms.vault)'
    throw invalid(text, `expected ${scheme}://<name of a transit key>; ${place}`)
  }
  return { vaultKey: rest }
}

function parseAwsReference(text: string, rest: string): KmsReference {
  const slash = rest.indexOf('/')
  if (slash < 0) throw invalid(text, 'no / after the endpoint; without one write awskms:///')
  const host = rest.slice(0, slash)
  const keyId = rest.slice(slash + 1)
  if (host === 'alias' || host.startsWith('arn:')) {
    throw invalid(text, 'write awskms:/// with three slashes')
  }
  const region = ARN.exec(keyId)?.[1]
  if (region === undefined && !RESOURCE.test(keyId)) {
    const expected = 'a key id, mrk- id, alias/name, key ARN or alias ARN'
    throw invalid(text, `${quote(keyId)} is not ${expected}`)
  }
  return {
    ...(host === '' ? {} : { endpoint: parseEndpoint(text, host) }),
    keyId,
    ...(region === undefined ? {} : { region }),
  }
}

/**
 * The key to ask for: the reference with the operator's settings filled in. Throws
 * `KMS_REFERENCE_INVALID` when no region is known, the endpoint is not on the operator's list, or
 * no Vault is configured: a signed request, or a token, to a host the policy author chose would
 * hand that host our credentials.
 */
export function resolveKeyReference(
  text: string,
  settings: KmsSettings,
): KmsKey | VaultKey | CloudKey {
  const reference = parseKmsReference(text)
  if ('service' in reference) {
    return reference.service === 'azure' ? resolveAzureKey(text, reference) : reference
  }
  return 'vaultKey' in reference
    ? resolveVaultKey(text, reference, settings)
    : resolveAwsKey(text, reference, settings)
}

/** Like `resolveKeyReference`, for AWS KMS only: any other reference is `KMS_REFERENCE_INVALID`. */
export function resolveKmsKey(text: string, settings: KmsSettings): KmsKey {
  const reference = parseKmsReference(text)
  if (!('keyId' in reference)) throw invalid(text, 'expected a key in AWS KMS')
  return resolveAwsKey(text, reference, settings)
}

/** Throws `CONFIG_INVALID` unless the settings themselves are right, so that a typo shows at start. */
export function checkKmsSettings({ region, preferRegion, endpoints, vault }: KmsSettings): void {
  for (const name of [region, preferRegion]) {
    if (name !== undefined) checkRegion(name)
  }
  for (const endpoint of endpoints ?? []) parseAllowed(endpoint, 'KMS endpoint')
  if (vault !== undefined) vaultPlace(vault)
}

function resolveAwsKey(text: string, reference: KmsReference, settings: KmsSettings): KmsKey {
  const { endpoint: named, keyId } = reference
  const region = reference.region ?? settings.region
  if (region === undefined) {
    throw invalid(
      text,
      'no region: use a key ARN, set kms.region in the config, or give `verify` --region',
    )
  }
  checkRegion(region)
  if (named === undefined) return localReplica({ keyId, region }, settings.preferRegion)
  const endpoint = settings.endpoints
    ?.map((allowed) => parseAllowed(allowed, 'KMS endpoint'))
    .find((allowed) => allowed.host === named)?.origin
  if (endpoint === undefined) {
    throw invalid(text, `endpoint ${named} is not on the list of allowed KMS endpoints`)
  }
  return { keyId, region, endpoint }
}

function resolveAzureKey(text: string, { host, ...key }: AzureReference): AzureKey {
  if (isAzureHost(host)) return { ...key, origin: `https://${host}` }
  throw invalid(text, `${host} is not a host of Azure Key Vault, such as VAULT.vault.azure.net`)
}

/** Names a key for messages. No two keys or versions have the same name. */
export function nameCloudKey(key: CloudKey): string {
  const name =
    key.service === 'azure'
      ? `Azure key ${key.name} in ${new URL(key.origin).host}`
      : `Google Cloud key ${key.name}`
  return key.version === undefined ? name : `${name}, version ${key.version}`
}

/**
 * Identifies a key, whatever its version, among the pinned keys. Builds and policy bundles store
 * this text, so it must not change with the wording of messages.
 */
export function getPinnedKeyId(key: CloudKey): string {
  return key.service === 'azure'
    ? `Azure key ${key.name} in ${new URL(key.origin).host}`
    : `Google Cloud key ${key.name}`
}

/** The ARN of the replica in the preferred region. Aliases are different keys in every region, so theirs stay as they are. */
function localReplica(key: KmsKey, preferRegion: string | undefined): KmsKey {
  const [, before, after] = MULTI_REGION_ARN.exec(key.keyId) ?? []
  if (before === undefined || after === undefined || preferRegion === undefined) return key
  checkRegion(preferRegion)
  if (partitionOf(preferRegion) !== partitionOf(key.region)) return key
  return { keyId: `${before}${preferRegion}${after}`, region: preferRegion }
}

/** The region prefix that identifies an AWS partition; empty for the commercial one. */
export function partitionOf(region: string): string {
  return /^(?:cn|us-gov|us-iso[a-z]?|eu-iso[a-z]|eusc)-/.exec(region)?.[0] ?? ''
}

function resolveVaultKey(
  text: string,
  { vaultKey: name }: VaultReference,
  { vault }: KmsSettings,
): VaultKey {
  if (vault !== undefined) return { name, ...vaultPlace(vault) }
  const missing = 'kms.vault.address and kms.vault.tokenEnv'
  throw invalid(text, `no Vault is configured: set ${missing} (for verify, --vault-address)`)
}

function vaultPlace({ address, mount = 'transit', namespace }: VaultSettings) {
  const { origin } = parseAllowed(address, 'Vault address')
  for (const path of [mount, namespace]) {
    if (path === undefined || VAULT_PATH.test(path)) continue
    const expected = 'a path without a leading or trailing /'
    throw new AdmissionError('CONFIG_INVALID', `Vault path ${quote(path)} is not ${expected}`)
  }
  return { address: origin, mount, ...(namespace === undefined ? {} : { namespace }) }
}

function checkRegion(region: string): void {
  if (REGION_ONLY.test(region)) return
  throw new AdmissionError('CONFIG_INVALID', `KMS region ${quote(region)} is not a region name`)
}

/** The host as the URL parser normalises it, so that another spelling cannot pass for an allowed one. */
function parseEndpoint(text: string, host: string): string {
  const plain = /^(?:[A-Za-z0-9.-]+|\[[0-9a-fA-F:.]+\])(?::[0-9]{1,5})?$/.test(host)
  const url = plain ? toUrl(`https://${host}/`) : undefined
  if (url === undefined) throw invalid(text, `endpoint ${quote(host)} is not host[:port]`)
  return url.host
}

function parseAllowed(endpoint: string, what: string): { host: string; origin: string } {
  const url = toUrl(endpoint)
  const loopback =
    url !== undefined && /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(url.hostname)
  const allowed = url?.protocol === 'https:' || (url?.protocol === 'http:' && loopback)
  if (url === undefined || !allowed || `${url.origin}/` !== url.href) {
    throw new AdmissionError(
      'CONFIG_INVALID',
      `${what} ${quote(endpoint)} is not https://host[:port] (or http:// on the loopback interface)`,
    )
  }
  return { host: url.host, origin: url.origin }
}

function toUrl(text: string): URL | undefined {
  return URL.canParse(text) ? new URL(text) : undefined
}

function invalid(text: string, reason: string): AdmissionError {
  return new AdmissionError('KMS_REFERENCE_INVALID', `KMS reference ${quote(text, 120)}: ${reason}`)
}

/** Why references of a scheme are refused and what to do instead, or undefined when the scheme is unknown or supported. */
function schemeRefusal(scheme: string): string | undefined {
  const name = scheme.toLowerCase()
  return Object.hasOwn(REFUSALS, name) ? `${REFUSALS[name]}; ${ADVICE}` : undefined
}

/** Like `schemeRefusal`, for a file path given in place of a reference. */
function pathRefusal(text: string): string | undefined {
  const isPath = /^(?:\.{0,2}\/|~\/|[A-Za-z]:[\\/])|\.(?:pub|pem|key|crt|der)$/.test(text)
  return isPath ? `it is the path of a file, and ${REFUSALS.file}; ${ADVICE}` : undefined
}
