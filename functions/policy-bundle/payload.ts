import type { Config, PinnedKeys } from '#shared/deployment/config.ts'
import { expandEndpoint } from '#shared/deployment/endpoints.ts'
import { type PackedPolicies, unpackPolicies } from '#shared/deployment/unpacking.ts'
import { AdmissionError } from '#shared/errors.ts'
import { decodeJson, isJsonObject, type JsonValue } from '#shared/json.ts'
import type { CompiledPolicy, LeftOutException } from '#shared/policy/types.ts'
import { refused } from './errors.ts'
import { areCloudKeys, findShapeError } from './shape.ts'

/** The most JSON values in a payload. A 50-character expression compiles to about 200. */
const MAX_POLICY_BUNDLE_VALUES = 1_000_000

export const PAYLOAD_TYPE = 'application/vnd.countersign.policies.v1+json'

/**
 * The version of the compiled policy format. Increment it on any incompatible change to the
 * compiler or the engine. Functions refuse policy bundles in any other format.
 */
export const POLICY_FORMAT = 1

/** The deployment that a policy bundle is for. Other deployments refuse it. */
export interface Audience {
  /** The functions' base URLs, distinct and sorted. */
  endpoints: readonly string[]
  /** Cluster names, sorted. */
  clusters: readonly string[]
}

/** The signed content of a policy bundle. */
export interface PolicyPayload {
  audience: Audience
  /** Increases with each policy bundle. */
  sequence: number
  /** Epoch milliseconds. */
  issuedAt: number
  /** Epoch milliseconds. If absent, the policy bundle is valid until it is replaced. */
  expiresAt?: number
  pinned?: PinnedKeys
  policies: readonly CompiledPolicy[]
  /** The policies that only an audit evaluates. */
  background?: readonly CompiledPolicy[]
  /** The exceptions that the config of the bundle's signer did not attach. */
  leftOut?: readonly LeftOutException[]
}

export function getAudience({
  endpoint,
  clusters,
}: Pick<Config, 'endpoint' | 'clusters'>): Audience {
  return {
    endpoints: [...new Set(Object.values(expandEndpoint(endpoint)).map(String))].sort(),
    clusters: clusters.map(({ name }) => name).sort(),
  }
}

/**
 * Parses a payload whose signature has been verified. Throws `POLICY_BUNDLE_REFUSED` for another
 * format or a malformed payload. Unknown fields are refused, as they might change a policy's scope.
 */
export function readPayload(bytes: Uint8Array): PolicyPayload {
  const value = json(bytes)
  const { format, audience, sequence, issuedAt, expiresAt, pinned, policies, roots } = value
  if (format !== POLICY_FORMAT) {
    const found = typeof format === 'number' ? `format ${format}` : 'no format'
    throw refused(
      `its policies are compiled to ${found}, and this function reads format ${POLICY_FORMAT}: build the functions and the bundle with the same version of countersign`,
    )
  }
  const unknown = Object.keys(value).filter((key) => !MEMBERS.includes(key))
  if (unknown.length > 0) throw refused(`it has unknown fields: ${unknown.join(', ')}`)
  if (!isCount(sequence)) throw refused('its sequence is not a positive integer')
  return {
    audience: readAudience(audience),
    sequence,
    issuedAt: instant(issuedAt, 'issuedAt'),
    ...(expiresAt !== undefined && { expiresAt: instant(expiresAt, 'expiresAt') }),
    ...(pinned !== undefined && { pinned: readPinned(pinned) }),
    policies: readPolicies(policies, roots),
    ...(value.background !== undefined && { background: readBackground(value.background) }),
    ...(value.leftOut !== undefined && { leftOut: readLeftOut(value.leftOut) }),
  }
}

const MEMBERS = [
  'format',
  'audience',
  'sequence',
  'issuedAt',
  'expiresAt',
  'pinned',
  'policies',
  'roots',
  'background',
  'leftOut',
]

function json(bytes: Uint8Array): { [key: string]: JsonValue } {
  try {
    const value = decodeJson(bytes, { maxValues: MAX_POLICY_BUNDLE_VALUES })
    if (isJsonObject(value)) return value
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    throw refused(`its payload cannot be read: ${thrown.message}`)
  }
  throw refused('its payload is not a JSON object')
}

function readAudience(value: JsonValue | undefined): Audience {
  const { endpoints, clusters } = isJsonObject(value) ? value : {}
  if (isStrings(endpoints) && isStrings(clusters)) return { endpoints, clusters }
  throw refused('its audience is missing or invalid')
}

function readPinned(value: JsonValue): PinnedKeys {
  const { fetchedAt, keys, cloud } = isJsonObject(value) ? value : {}
  const stringFields = ['keyId', 'region', 'spki', 'keySpec', 'keyUsage']
  const isKey = (key: JsonValue) =>
    isJsonObject(key) &&
    stringFields.every((name) => typeof key[name] === 'string') &&
    isStrings(key.signingAlgorithms)
  if (
    typeof fetchedAt === 'string' &&
    Array.isArray(keys) &&
    keys.every(isKey) &&
    areCloudKeys(cloud)
  ) {
    // Every field that is used was checked above.
    return { fetchedAt, keys, ...(cloud !== undefined && { cloud }) } as unknown as PinnedKeys
  }
  throw refused('its pinned keys are invalid')
}

function readPolicies(
  packed: JsonValue | undefined,
  roots: JsonValue | undefined,
): readonly CompiledPolicy[] {
  if (!Array.isArray(packed) || !packed.every(isJsonObject) || !isStrings(roots)) {
    throw refused('its list of policies is missing or invalid')
  }
  if (packed.length === 0) {
    throw refused('it contains no policies, so everything would be admitted')
  }
  const policies = unpack({ policies: packed as PackedPolicies['policies'], roots })
  for (const [index, policy] of policies.entries()) {
    const error = findShapeError(policy)
    if (error !== undefined) throw refused(`policies[${index}]: ${error}`)
  }
  return policies
}

function readBackground(list: JsonValue): readonly CompiledPolicy[] {
  if (!Array.isArray(list) || !list.every(isJsonObject))
    throw refused('its list of background policies is invalid')
  for (const [index, { admission, ...policy }] of list.entries()) {
    const error = admission === false ? findShapeError(policy) : 'admission is not false'
    if (error !== undefined) throw refused(`background[${index}]: ${error}`)
  }
  // Every field was checked above.
  return list as unknown as CompiledPolicy[]
}

function readLeftOut(list: JsonValue): readonly LeftOutException[] {
  const isEntry = (each: JsonValue) =>
    isJsonObject(each) && typeof each.policy === 'string' && isJsonObject(each.exception)
  if (!Array.isArray(list) || !list.every(isEntry)) throw refused('its leftOut is invalid')
  // As with the exceptions of a policy, their expressions are checked when they are planned.
  return list as unknown as LeftOutException[]
}

/** Unpacking precedes the shape check and throws TypeError on missing or malformed attestors. */
function unpack(packed: PackedPolicies): CompiledPolicy[] {
  try {
    return unpackPolicies(packed)
  } catch (thrown) {
    if (thrown instanceof TypeError) throw refused('it contains an invalid policy')
    throw thrown
  }
}

function instant(value: JsonValue | undefined, name: string): number {
  const isInstant = typeof value === 'string' && /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(value)
  const at = isInstant ? Date.parse(value) : Number.NaN
  if (Number.isNaN(at)) throw refused(`its ${name} is not a valid time`)
  return at
}

function isCount(value: JsonValue | undefined): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0
}

function isStrings(value: JsonValue | undefined): value is string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string')
}
