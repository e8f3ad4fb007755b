import type { ReviewPhase } from '../engine/types.ts'
import type { ClusterApi, ClusterConfig } from './config.ts'

/** The keys of a cluster that each hold a login to its API server. */
export const LOGIN_NAMES = ['api', 'events', 'pullSecrets', 'controller'] as const

export type LoginName = (typeof LOGIN_NAMES)[number]

const USED_BY: Readonly<Record<ReviewPhase | 'controller', readonly LoginName[]>> = {
  mutate: ['api', 'events', 'pullSecrets'],
  validate: ['api', 'events', 'pullSecrets'],
  'image-review': ['api'],
  controller: ['controller'],
}

/** True if a cluster's controller evaluates policies, and so needs the keys, registries and logins that they use. */
export function hasVerifyingController({ controller }: ClusterConfig): boolean {
  return controller?.audit === true || controller?.replacements === true
}

/** The logins that a cluster has: all of them, or those that one function uses. */
export function listLogins(
  cluster: ClusterConfig,
  user?: keyof typeof USED_BY,
): { name: LoginName; login: ClusterApi }[] {
  const ofPolicies =
    user === 'controller' && hasVerifyingController(cluster) ? (['api'] as const) : []
  return [...ofPolicies, ...(user === undefined ? LOGIN_NAMES : USED_BY[user])].flatMap((name) => {
    const login = cluster[name]
    return login === undefined ? [] : [{ name, login }]
  })
}

/** The advice for a Vault token that will expire. */
export const PERIODIC_TOKEN_ADVICE =
  'replace it with one from `vault token create -orphan -period=768h -policy=POLICY`, or use kms.vault.kubernetes or kms.vault.aws'
