import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { canonicalJson, type JsonValue } from '#shared/json.ts'
import {
  type CompiledPolicy,
  type FromConfig,
  getDraft,
  type PolicyAttestor,
  policyKey,
} from '#shared/policy/types.ts'
import { withHash } from '#shared/signature/attestor.ts'
import { resolveKeyReference } from '#shared/signature/keys/kms-reference.ts'
import { asksAwsSigner } from '#shared/signature/notary/asks-aws-signer.ts'
import type { RevocationMode } from '#shared/signature/revocation/types.ts'
import type { AttestorDraft } from '#shared/signature/types.ts'

// A config supplies at most one setting to an attestor: the revocation mode to a Notary attestor,
// and the trusted root to any other. It also decides which key a KMS reference means.

/** Returns the same object if the config would compile the attestor as it is. Throws `CONFIG_INVALID`. */
export async function applyToAttestor(
  attestor: PolicyAttestor,
  policy: CompiledPolicy,
  config: Config,
  findBuilt: () => CompiledPolicy | undefined,
): Promise<PolicyAttestor> {
  const refuse = (reason: string): never => {
    const message = `attestor ${attestor.name} of policy ${policyKey(policy)} ${reason}`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const had = getSetting(attestor)
  if (had === undefined && attestor.fromConfig === undefined) return attestor
  const fromConfig =
    attestor.fromConfig ??
    inferFromConfig(attestor, config, findBuilt()) ??
    refuse(
      `has another ${getDraft(attestor).kind === 'notary' ? 'revocation mode' : 'trusted root'} than the config, and the bundle does not say whether the policy sets it: deploy with the policy files of that bundle, and once this version serves, publish a new bundle with it`,
    )
  const { revocation, mirror, tufRoot } = fromConfig
  const root = config.policyBundle?.roots?.find((each) => each.mirror === mirror)
  if (mirror !== undefined && (!root || (tufRoot && !root.rootHashes.includes(tufRoot))))
    refuse(
      `needs a trusted root of ${mirror}${root ? ' from another TUF root' : ''}: add it to trust in the config and deploy, or publish a bundle that does not need it`,
    )
  const wanted = revocation ? getMode(config) : (root?.text ?? had)
  const key = attestor.fromConfig?.key && describeKey(getDraft(attestor), config)
  if (wanted === had && key === attestor.fromConfig?.key) return attestor
  const changed = wanted === had ? attestor : await withHash(withSetting(attestor, wanted))
  return { ...changed, fromConfig: { ...fromConfig, ...(key && { key }) } }
}

/**
 * Finds out where an attestor of a stored bundle without `fromConfig` has its setting from. The
 * deployed policy knows, if it has the same attestor. Returns undefined if nothing tells.
 */
function inferFromConfig(
  attestor: PolicyAttestor,
  config: Config,
  built: CompiledPolicy | undefined,
): FromConfig | undefined {
  const had = getSetting(attestor)
  const own = built?.attestors.find(({ name }) => name === attestor.name)
  if (own !== undefined && getSetting(own) === had) return {}
  const describe = (each: PolicyAttestor) => outlineAttestor(withSetting(each, undefined))
  const isFollowing = own?.fromConfig?.revocation ?? own?.fromConfig?.mirror
  if (own !== undefined && isFollowing && describe(own) === describe(attestor))
    return own.fromConfig
  // `skip` was the default when such bundles were written, and the config can only be stricter. For
  // AWS Signer, it has always been the policy's own choice.
  if (had === 'skip')
    return asksAwsSigner(getDraft(withSetting(attestor, 'strict'))) ? {} : { revocation: true }
  const isOfConfig =
    had === getMode(config) || config.policyBundle?.roots?.some(({ text }) => text === had)
  return isOfConfig ? {} : undefined
}

/** Serializes an attestor without its hash and `fromConfig`. */
export function outlineAttestor({ hash: _, fromConfig: __, ...attestor }: PolicyAttestor): string {
  // An attestor is JSON by construction; interfaces just have no index signature.
  return canonicalJson(attestor as unknown as JsonValue)
}

function getMode({ revocation }: Config): RevocationMode {
  return revocation?.mode ?? 'strict'
}

function getSetting(attestor: PolicyAttestor): string | undefined {
  const draft = getDraft(attestor)
  return draft.kind === 'notary' ? (draft.revocation ?? 'skip') : draft.trust?.root
}

function withSetting(attestor: PolicyAttestor, setting: string | undefined): PolicyAttestor {
  const replace = <Draft extends AttestorDraft>(draft: Draft): Draft => {
    if (draft.kind !== 'notary') return { ...draft, trust: { ...draft.trust, root: setting ?? '' } }
    const { revocation: _, ...rest } = draft
    // Only an optional member was taken out.
    return { ...rest, ...(setting && setting !== 'skip' && { revocation: setting }) } as Draft
  }
  return attestor.kind === 'unresolved'
    ? { ...attestor, draft: replace(attestor.draft) }
    : replace(attestor)
}

/** Resolves a reference as the compiler does. A preferred region has a replica of the same key. */
function describeKey(draft: AttestorDraft, { kms }: Config): string | undefined {
  if (draft.kind !== 'cosign-key' || !('kms' in draft.key)) return undefined
  const { preferRegion: _, ...settings } = kms
  return JSON.stringify(resolveKeyReference(draft.key.kms, settings))
}
