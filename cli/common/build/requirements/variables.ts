import { getVariables, isStored, listAdmissionVariables } from '#functions/adapters/ports.ts'
import type { Config } from '#shared/deployment/config.ts'
import { sortDistinct } from './arns.ts'
import { findBundleLogins } from './keys.ts'
import type { FunctionName } from './types.ts'

/** The variables of the config that a function reads from its environment. */
export function listVariables(config: Config, name: FunctionName): string[] {
  return listAllVariables(config, name).filter((each) => !isStored(config, each))
}

/** The variables of the config that a function reads, from its environment or from AWS. */
export function listAllVariables(config: Config, name: FunctionName): string[] {
  if (name !== 'controller') {
    return sortDistinct(listAdmissionVariables(config, { seals: name !== 'image-review' }))
  }
  const { kms, registries, outcomes, clusters, policies, endpoint } = config
  const audited = clusters
    .filter(({ controller }) => controller?.audit)
    .map(({ events: _, ...cluster }) => cluster)
  // An audit verifies images and evaluates policies, but seals nothing and emits no events.
  const forAudit = { policies, endpoint, kms, registries, outcomes, clusters: audited }
  return sortDistinct([
    ...listControllerLogins(config),
    ...Object.values(findBundleLogins(config)).flatMap(getVariables),
    ...(audited.length === 0 ? [] : listAdmissionVariables(forAudit, { seals: false })),
  ])
}

/** The variables that only the controller may have: with them it changes clusters. */
function listControllerLogins({ clusters }: Config): string[] {
  return clusters
    .flatMap(({ controller }) => [controller?.tokenEnv, controller?.webhookTokenEnv])
    .filter((name) => name !== undefined)
}
