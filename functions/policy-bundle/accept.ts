import { sha256, toHex } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { type Deployment, withIndex } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { createPolicyIndex } from '#shared/policy/analysis/create-index.ts'
import { loadRuntime, preparePolicy } from '#shared/policy/prepare.ts'
import { type CompiledPolicy, getDraft, policyId, policyKey } from '#shared/policy/types.ts'
import { resolveKeyReference } from '#shared/signature/keys/kms-reference.ts'
import { sleep } from '#shared/timeout.ts'
import { applyConfig, type Built } from './config/apply.ts'
import { refused } from './errors.ts'
import { type Audience, getAudience, type PolicyPayload, readPayload } from './payload.ts'

/** The allowed clock skew between the signer of a policy bundle and a function, milliseconds. */
const POLICY_BUNDLE_SKEW_MS = 300_000

/** A policy bundle that has passed every check. */
export interface Accepted {
  payload: PolicyPayload
  /** SHA-256 hex of the signed payload. */
  hash: string
  deployment: Deployment
}

/** Policies to prepare before yielding to reviews. A batch takes a few milliseconds at most. */
const BATCH = 25

/** The fields that identify a policy bundle. */
export type BundleIdentity = Pick<Accepted, 'hash'> & { payload: Pick<PolicyPayload, 'sequence'> }

/**
 * Turns a verified payload into a deployment, or returns undefined if it is already in use. Throws
 * `POLICY_BUNDLE_REFUSED` if it has another audience, is older than the one in use, is expired or
 * future-dated, or contains a policy that cannot run here.
 *
 * @param now epoch milliseconds
 * @param built the policies that were deployed with the config
 */
export async function acceptPayload(
  bytes: Uint8Array,
  config: Config,
  inUse: BundleIdentity | undefined,
  now: number,
  built: Built = { policies: [] },
): Promise<Accepted | undefined> {
  const payload = readPayload(bytes)
  const hash = toHex(await sha256(bytes))
  checkAudience(payload.audience, getAudience(config))
  const isInUse = !isNewer({ payload, hash }, inUse)
  checkTimes(payload, config, now)
  return isInUse ? undefined : prepare(payload, hash, config, built)
}

/**
 * Like `acceptPayload`, for a payload that another process of this server has accepted. Its
 * validity period was checked then, and is not checked again, so that all processes agree.
 */
export async function adoptPayload(bytes: Uint8Array, built: Deployment): Promise<Accepted> {
  const { config } = built
  const payload = readPayload(bytes)
  checkAudience(payload.audience, getAudience(config))
  return prepare(payload, toHex(await sha256(bytes)), config, built)
}

async function prepare(
  payload: PolicyPayload,
  hash: string,
  config: Config,
  built: Built,
): Promise<Accepted> {
  const { pinned } = payload
  checkPolicies(config, payload.policies)
  const own = pinned === undefined ? config : { ...config, kms: { ...config.kms, pinned } }
  const deployment = await toDeployment(own, payload, built)
  const { policies } = deployment
  const checked = new Set<unknown>()
  for (const [index, policy] of policies.entries()) {
    if (index % BATCH === BATCH - 1) await sleep(0)
    await checkRuns(withoutChecked(policy, checked))
  }
  // The function makes the index itself, so that every bundle gets one, and none can bring a wrong one.
  return { payload, hash, deployment: withIndex(deployment, await createPolicyIndex(policies)) }
}

/**
 * False for the policy bundle in use. Throws `POLICY_BUNDLE_REFUSED` for an older one, or a
 * different one with the same sequence.
 */
export function isNewer(
  { payload: { sequence }, hash }: BundleIdentity,
  inUse: BundleIdentity | undefined,
): boolean {
  if (inUse === undefined || sequence > inUse.payload.sequence) return true
  if (hash === inUse.hash) return false
  const than = `sequence ${inUse.payload.sequence} is in use`
  throw refused(
    sequence < inUse.payload.sequence
      ? `it is outdated: its sequence is ${sequence}, and ${than}`
      : `it differs from the loaded bundle with the same sequence: ${than}`,
  )
}

/** The audience must include all of the function's clusters. It may list clusters added since. */
function checkAudience({ endpoints, clusters }: Audience, own: Audience): void {
  const listed = (names: readonly string[]) => names.join(', ') || 'none'
  if (JSON.stringify(endpoints) !== JSON.stringify(own.endpoints)) {
    throw refused(
      `it is for ${listed(endpoints)}, and this function is at ${listed(own.endpoints)}`,
    )
  }
  const missing = own.clusters.filter((name) => !clusters.includes(name))
  if (missing.length > 0) {
    throw refused(`it is for clusters ${listed(clusters)}, and not for ${listed(missing)}`)
  }
}

function checkTimes(payload: PolicyPayload, { policyBundle }: Config, now: number): void {
  const { sequence, issuedAt } = payload
  const least = policyBundle?.minSequence ?? 0
  if (sequence < least) {
    throw refused(`its sequence is ${sequence}, and policyBundle.minSequence is ${least}`)
  }
  checkExpiry(payload, now)
  if (issuedAt > now + POLICY_BUNDLE_SKEW_MS) {
    throw refused(`it was signed at ${new Date(issuedAt).toISOString()}, which is in the future`)
  }
}

/** Throws `POLICY_BUNDLE_REFUSED` if the policy bundle has expired. */
export function checkExpiry({ expiresAt }: Pick<PolicyPayload, 'expiresAt'>, now: number): void {
  if (expiresAt === undefined || now < expiresAt) return
  throw refused(`it expired at ${new Date(expiresAt).toISOString()}`)
}

/**
 * Repeats the compiler's checks that `createDeployment` omits: names must be unique, and keys and
 * credentials must resolve under this function's config.
 */
function checkPolicies(config: Config, policies: readonly CompiledPolicy[]): void {
  const seen = new Set<string>()
  for (const policy of policies) {
    const name = [policyId(policy), policy.autogen ?? ''].join(' ').trim()
    if (seen.has(name)) throw refused(`policy ${name} appears twice`)
    seen.add(name)
    for (const reference of getReferences(policy)) checkReference(reference, name, config)
    const { secrets: known = [], credentials } = config.registries
    const ofSources = policy.attestors
      .map(getDraft)
      .flatMap((draft) => (draft.kind === 'notary' ? [] : (draft.source?.pullSecrets ?? [])))
    const unknown = [
      ...[...(policy.credentials?.secrets ?? []), ...ofSources].filter(
        (secret) => !known.some((each) => each.name === secret),
      ),
      ...(policy.credentials?.providers ?? []).filter(
        (provider) => provider !== 'default' && !credentials.some(({ kind }) => kind === provider),
      ),
    ]
    if (unknown.length > 0) {
      const missing = `the config of this function has no credentials for ${unknown.join(', ')}`
      throw refused(`policy ${name}: ${missing}`)
    }
  }
}

/** A policy's KMS references. Attestors with expressions are checked at request time. */
function getReferences({ attestors }: CompiledPolicy): string[] {
  return attestors.flatMap((attestor) => {
    const draft = getDraft(attestor)
    const isOpen = attestor.kind === 'unresolved'
    return !isOpen && draft.kind === 'cosign-key' && 'kms' in draft.key ? [draft.key.kms] : []
  })
}

function checkReference(reference: string, name: string, { kms }: Config): void {
  try {
    resolveKeyReference(reference, kms)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    throw refused(`policy ${name}: ${thrown.message}`)
  }
}

async function toDeployment(
  config: Config,
  payload: PolicyPayload,
  built: Built,
): Promise<Deployment> {
  try {
    const { policies, background } = await applyConfig(payload, config, built)
    return await createDeployment(config, policies, background)
  } catch (thrown) {
    // The check of a policy's shape does not look inside of its exceptions.
    if (thrown instanceof TypeError) throw refused('it contains an invalid policy')
    if (!(thrown instanceof AdmissionError)) throw thrown
    throw refused(thrown.message)
  }
}

const SHARED_LISTS = ['matchConditions', 'images', 'variables', 'validations'] as const

/** The policy without the lists of expressions that it shares with an earlier one. It adds its own to `checked`. */
function withoutChecked(policy: CompiledPolicy, checked: Set<unknown>): CompiledPolicy {
  const shared = SHARED_LISTS.filter((name) => checked.has(policy[name]))
  for (const name of SHARED_LISTS) checked.add(policy[name])
  return { ...policy, ...Object.fromEntries(shared.map((name) => [name, []])) }
}

/** Prepares a policy as a trial, because one that cannot run would deny everything it matches. */
async function checkRuns(policy: CompiledPolicy): Promise<void> {
  try {
    preparePolicy(policy, await loadRuntime(policy))
  } catch (thrown) {
    const reason = thrown instanceof Error ? thrown.message : String(thrown)
    throw refused(`policy ${policyKey(policy)} (${policy.source}) cannot run here: ${reason}`)
  }
}
