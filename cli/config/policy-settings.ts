import { resolveFrom } from '#cli/files/resolve.ts'
import type { Config } from '#shared/deployment/config.ts'
import { toImageReviewCluster } from '#shared/deployment/image-review-policies.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { parseConfig } from './parse.ts'
import { getKnownRegistries } from './registry-credentials.ts'
import { PLACEHOLDER_HASH } from './schema/cluster.ts'
import { loadTrust, type TrustStore } from './trust/store.ts'

export interface PolicySettings {
  /** The policy folder, resolved against the config's folder. */
  policies: string
  options: LoadOptions
}

/** The options for loading policies under this config and its trusted roots. */
export function getPolicyOptions(
  config: Config,
  trust: Pick<TrustStore, 'options'>,
  now: number,
): LoadOptions {
  const { region, endpoints, vault } = config.kms
  return {
    ...(region !== undefined && { kmsRegion: region }),
    kmsEndpoints: endpoints,
    cloudsWithoutLogin: (['azure', 'google'] as const).filter((cloud) => !config.kms[cloud]),
    ...(vault !== undefined && { kmsVault: vault }),
    registries: getKnownRegistries(config.registries),
    ...trust.options,
    ...(config.revocation !== undefined && { notaryRevocation: config.revocation.mode }),
    ...(config.exceptions !== undefined && { exceptions: config.exceptions }),
    ignoreOtherKinds: config.ignoreOtherKinds ?? false,
    exceptionLists: config.clusters.flatMap(({ name, exceptions }) =>
      exceptions ? { cluster: name, keys: exceptions } : [],
    ),
    httpInNamespacedPolicies: config.http?.namespacedPolicies ?? false,
    isForImageReviews: (key) =>
      config.clusters.some(
        (cluster) =>
          cluster.imageReview && (toImageReviewCluster(cluster).policies?.includes(key) ?? true),
      ),
    policyLists: config.clusters.flatMap(({ policies }) => (policies ? [policies] : [])),
    now,
  }
}

/** The only config sections that loading policies depends on. */
const SECTIONS = [
  'policies',
  'ignoreOtherKinds',
  'exceptions',
  'kms',
  'registries',
  'trust',
  'revocation',
  'http',
] as const

/** Placeholders for the other required sections. */
export const STAND_IN = {
  endpoint: 'https://endpoint.invalid',
  outcomes: { key: { secrets: [{ id: 'none', env: 'NONE' }] } },
  clusters: [{ name: 'none', tokens: [PLACEHOLDER_HASH] }],
}

/**
 * Extracts the policy settings from an invalid config, so that config and policy errors can be
 * reported together. Undefined if those settings are invalid, which would cause spurious errors.
 */
export async function salvagePolicySettings(
  document: unknown,
  folder: string,
  now: number,
): Promise<PolicySettings | undefined> {
  if (typeof document !== 'object' || document === null) return undefined
  const own = Object.entries(document).filter(([key]) => SECTIONS.some((name) => name === key))
  try {
    const config = parseConfig({ ...STAND_IN, ...Object.fromEntries(own) })
    const trust = await loadTrust(config.trust ?? [], folder, now)
    const policies = resolveFrom(folder, config.policies)
    return { policies, options: getPolicyOptions(config, trust, now) }
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}
