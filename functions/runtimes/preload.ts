import type { Platform } from '#functions/adapters/ports.ts'
import type { Phases } from '#functions/app.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { loadRuntime } from '#shared/policy/prepare.ts'
import {
  type CompiledPolicy,
  getClusterScope,
  isImagePolicy,
  isValidatingKind,
  POLICY_KINDS,
} from '#shared/policy/types.ts'
import { asksAwsSigner } from '#shared/signature/notary/asks-aws-signer.ts'

/** Whether a chunk is wanted, and how to load it. */
type Chunk = [isWanted: boolean, load: () => Promise<unknown>]

/**
 * Loads the chunks that the creation of a Pod with good images is likely to need. This only saves
 * time: whatever is missed here is loaded when it is first needed.
 */
export function preload(
  deployment: Deployment,
  platform: Platform,
  phases: Phases,
): Promise<unknown> {
  const { config } = deployment
  const policies = listSamples(deployment)
  const { events, outcomes, policyBundle } = config
  const seals = phases.mutate !== undefined || phases.validate !== undefined
  const verifies = phases.mutate !== undefined || phases['image-review'] !== undefined
  const sealsByKms = seals && outcomes.key.kind === 'kms'
  const hasSinks = (events?.sinks.length ?? 0) > 0
  const callsOut = verifies || sealsByKms || hasSinks || policyBundle !== undefined
  const bundleKey =
    policyBundle !== undefined && 'kms' in policyBundle.key ? policyBundle.key.kms : ''
  const renewsToken = config.kms.vault?.tokenEnv !== undefined
  const stores = config.secrets?.variables.map(({ service }) => service) ?? []
  const mutations = phases.mutate ? policies.flatMap((each) => each.mutations ?? []) : []
  const chunks: Chunk[] = [
    [mutations.length > 0, () => import('#functions/middleware/mutating.ts')],
    [mutations.length > 0, () => import('#shared/engine/mutating/request.ts')],
    [
      mutations.some(({ patchType }) => patchType === 'ApplyConfiguration'),
      () => import('#shared/engine/mutating/schemas.ts'),
    ],
    [seals, () => import('#shared/engine/existing/controlled.ts')],
    [seals, () => import('#shared/engine/kept-tags.ts')],
    [
      phases.validate !== undefined && policies.some(({ kind }) => isValidatingKind(kind)),
      () => import('#shared/engine/validating.ts'),
    ],
    [sealsByKms || bundleKey.startsWith('awskms:'), loadKms],
    [hasSinks || events?.log === true, () => import('#functions/events/emit.ts')],
    [hasSinks, () => import('#functions/events/sinks.ts')],
    [policyBundle !== undefined, () => import('#functions/policy-bundle/refresher.ts')],
    [
      events?.sinks.some(({ kind }) => kind === 'eventbridge') === true,
      () => import('#functions/events/eventbridge-client.ts'),
    ],
    [
      events?.sinks.some(({ kind }) => kind === 'kubernetes') === true,
      () => import('#functions/events/kubernetes/sinks.ts'),
    ],
    [policyBundle?.source.kind === 's3', () => import('#functions/policy-bundle/source/s3.ts')],
    [stores.length > 0, () => import('#functions/adapters/secrets/store.ts')],
    [stores.includes('ssm'), () => import('#functions/adapters/secrets/parameter-store.ts')],
    [
      stores.includes('secretsmanager'),
      () => import('#functions/adapters/secrets/secrets-manager.ts'),
    ],
    [
      phases.mutate !== undefined && config.clusters.some(({ pullSecrets }) => pullSecrets),
      () => import('#functions/adapters/pull-secrets/open.ts'),
    ],
    [
      config.clusters.some(
        ({ api, events, pullSecrets }) => api?.eks ?? events?.eks ?? pullSecrets?.eks,
      ),
      () => import('#functions/adapters/aws/eks.ts'),
    ],
    [renewsToken, () => import('#functions/adapters/kms/vault/renewal.ts')],
    [callsOut || renewsToken || stores.length > 0, async () => platform.loadNetwork?.()],
    ...(verifies ? toVerify(config, policies) : []),
  ]
  return Promise.all([
    ...chunks.map(([isWanted, load]) => isWanted && load()),
    ...policies
      .filter(
        (each) => isImagePolicy(each) || phases[POLICY_KINDS[getClusterScope(each)].decidingPhase],
      )
      .map(loadRuntime),
  ])
}

/** Policies that together need the code that all need, or nearly so. */
export function listSamples(deployment: Deployment): readonly CompiledPolicy[] {
  const { index } = deployment
  return index ? [...index.samples, ...index.always] : deployment.policies
}

function toVerify({ kms, registries }: Config, policies: readonly CompiledPolicy[]): Chunk[] {
  const attestors = policies
    .flatMap((policy) => policy.attestors)
    .map((each) => (each.kind === 'unresolved' ? each.draft : each))
  const keys = attestors.flatMap((each) => ('key' in each && 'kms' in each.key ? each.key.kms : []))
  const hasKmsKey = keys.some((each) => each.startsWith('awskms:'))
  const hasCloudKey = keys.some((each) => /^(?:azure|gcp)kms:/.test(each))
  const hasTrust = attestors.some((each) => each.kind !== 'notary' && each.trust !== undefined)
  const hasStatement = policies.some((each) => each.attestations.some((one) => 'intoto' in one))
  const hasReferrer = policies.some((each) => each.attestations.some((one) => 'referrer' in one))
  return [
    [hasKmsKey, () => import('#shared/signature/keys/kms-aws.ts')],
    [hasKmsKey && (kms.pinned === undefined || kms.verifyRemotely), loadKms],
    [registries.mirrors !== undefined, () => import('#functions/adapters/mirrors.ts')],
    [registries.copies !== undefined, () => import('#functions/adapters/copies.ts')],
    [kms.azure !== undefined, () => import('#functions/adapters/kms/azure/keys.ts')],
    [
      [kms.azure ?? {}, ...registries.credentials].some((each) => 'awsRole' in each),
      () => import('#functions/adapters/aws/web-identity.ts'),
    ],
    [kms.vault !== undefined, () => import('#functions/adapters/kms/vault/open.ts')],
    [kms.vault?.aws !== undefined, () => import('#functions/adapters/aws/sts-form.ts')],
    [hasCloudKey, () => import('#shared/signature/keys/kms-cloud.ts')],
    [
      attestors.some((each) => 'allVersions' in each),
      () => import('#shared/signature/keys/kms-versions.ts'),
    ],
    [hasTrust, () => import('#shared/signature/sigstore/attestor.ts')],
    [hasStatement, () => import('#shared/signature/attestation/statement.ts')],
    [hasReferrer, () => import('#shared/signature/attestation/cosign-referrer.ts')],
    [
      attestors.some(({ kind }) => kind === 'notary'),
      () => import('#shared/signature/notary/image.ts'),
    ],
    [attestors.some(asksAwsSigner), () => import('#functions/adapters/aws/signer.ts')],
    [
      registries.credentials.some(({ kind }) => kind === 'amazon'),
      () => import('#functions/adapters/registry-credentials/amazon.ts'),
    ],
    [kms.google !== undefined, () => import('#functions/adapters/kms/google/keys.ts')],
    [
      [kms.google ?? {}, ...registries.credentials].some(
        (each) => 'workloadIdentityProvider' in each,
      ),
      () => import('#functions/adapters/google/aws-identity.ts'),
    ],
  ]
}

function loadKms(): Promise<unknown> {
  return import('#functions/adapters/kms/aws.ts')
}
