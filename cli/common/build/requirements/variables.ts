import { getVariables, isStored, listAdmissionVariables } from '#functions/adapters/ports.ts'
import type { Config } from '#shared/deployment/config.ts'
import { hasVerifyingController } from '#shared/deployment/logins.ts'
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
  const verified = clusters
    .filter(hasVerifyingController)
    .map(({ events: _, ...cluster }) => cluster)
  // An audit and a refresh verify images and evaluate policies, but seal nothing and emit no events.
  const forVerifying = { policies, endpoint, kms, registries, outcomes, clusters: verified }
  return sortDistinct([
    ...listControllerLogins(config),
    ...Object.values(findBundleLogins(config)).flatMap(getVariables),
    ...(verified.length === 0 ? [] : listAdmissionVariables(forVerifying, { seals: false })),
  ])
}

/** The variables that only the controller may have: with them it changes clusters. */
function listControllerLogins({ clusters }: Config): string[] {
  return clusters
    .flatMap(({ controller }) => [controller?.tokenEnv, controller?.webhookTokenEnv])
    .filter((name) => name !== undefined)
}
