import { listKeyReferences } from '#cli/common/pin-keys.ts'
import type { Config } from '#shared/deployment/config.ts'
import { listLogins } from '#shared/deployment/logins.ts'
import type { ReviewPhase } from '#shared/engine/types.ts'
import { type CompiledPolicy, getDraft } from '#shared/policy/types.ts'
import { asksAwsSigner } from '#shared/signature/notary/asks-aws-signer.ts'
import { formatArn, OWN, sortDistinct } from './arns.ts'
import { allowKeys, findFetchedKeys } from './keys.ts'
import { allowRegistries } from './registries.ts'
import type { FunctionName, Permission, Purpose } from './types.ts'

/** Mutate and validate derive the same hourly key from the KMS key, to seal and to open. */
export function allowSealing({ outcomes: { key } }: Config): Permission[] {
  return allowKeys(key.kind === 'kms' ? [key.key] : [], {
    purpose: 'sealing-key',
    actions: ['kms:GenerateMac'],
    conditions: [{ test: 'StringEquals', variable: 'kms:MacAlgorithm', values: ['HMAC_SHA_256'] }],
  })
}

/** What it takes to verify images by these policies. */
export function allowVerifying(
  config: Config,
  policies: readonly CompiledPolicy[],
  name: FunctionName,
): Permission[] {
  const audits = name === 'controller' && config.clusters.some((each) => each.controller?.audit)
  const references = [...policies.flatMap(listKeyReferences), ...(config.kms.additionalKeys ?? [])]
  return [
    ...allowPublicKeys('signing-keys', references, config),
    ...allowAwsSigner(policies),
    ...allowRegistries(config, audits),
  ]
}

/** The call only reads. It names a job, whose ARN is not known ahead and may be another account's. */
function allowAwsSigner(policies: readonly CompiledPolicy[]): Permission[] {
  if (!policies.some(({ attestors }) => attestors.map(getDraft).some(asksAwsSigner))) return []
  const actions = ['signer:GetRevocationStatus']
  return [{ purpose: 'signer-revocation', actions, conditions: [], resources: ['*'] }]
}

/** Listing the bucket is not allowed, so a missing policy bundle is reported as access denied. */
export function allowPolicyBundle(config: Config): Permission[] {
  if (config.policyBundle === undefined) return []
  const { source, key } = config.policyBundle
  const keys = allowPublicKeys('policy-key', 'kms' in key ? [key.kms] : [], config)
  if (source.kind !== 's3') return keys
  // In a resource, `*` would stand for any text. `?` is any one character.
  const object = formatArn('s3', '', '', `${source.bucket}/${source.key.replaceAll('*', '?')}`)
  return [
    ...keys,
    { purpose: 'policy-bundle', actions: ['s3:GetObject'], conditions: [], resources: [object] },
  ]
}

export function allowEvents({ events, kms }: Config, phase: ReviewPhase): Permission[] {
  if (events === undefined || events.phases?.includes(phase) === false) return []
  const buses = events.sinks
    .filter((sink) => sink.kind === 'eventbridge')
    .map(({ bus, region = kms.region ?? OWN.region }) =>
      bus.startsWith('arn:') ? bus : formatArn('events', region, OWN.account, `event-bus/${bus}`),
    )
  if (buses.length === 0) return []
  const resources = sortDistinct(buses)
  return [{ purpose: 'events', actions: ['events:PutEvents'], conditions: [], resources }]
}

/** A login to EKS as the function's own role needs no permission: an access entry names the role. */
export function allowClusterLogins({ clusters }: Config, name: FunctionName): Permission[] {
  const logins = clusters.flatMap((cluster) => listLogins(cluster, name))
  const resources = sortDistinct(logins.flatMap(({ login }) => login.eks?.roleArn ?? []))
  if (resources.length === 0) return []
  return [{ purpose: 'cluster-login', actions: ['sts:AssumeRole'], conditions: [], resources }]
}

function allowPublicKeys(purpose: Purpose, references: string[], config: Config): Permission[] {
  const actions = ['kms:GetPublicKey', ...(config.kms.verifyRemotely ? ['kms:Verify'] : [])]
  return allowKeys(findFetchedKeys(references, config), { purpose, actions, conditions: [] })
}
