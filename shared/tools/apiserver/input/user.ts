import type { UserInfo } from '../../../admission/types.ts'

/**
 * A user with the groups that authentication adds. The default is kubeadm's administrator, who is
 * not in `system:masters`, a group that many policies exempt.
 */
export function userNamed(username = 'kubernetes-admin', groups: readonly string[] = []): UserInfo {
  const namespace = /^system:serviceaccount:([^:]+):[^:]+$/.exec(username)?.[1]
  const implied = [
    ...(namespace ? ['system:serviceaccounts', `system:serviceaccounts:${namespace}`] : []),
    ...(username.startsWith('system:node:') ? ['system:nodes'] : []),
    username === 'system:anonymous' ? 'system:unauthenticated' : 'system:authenticated',
  ]
  return { username, groups: [...new Set([...groups, ...implied])] }
}
