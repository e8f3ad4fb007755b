import {
  VERIFIED_ACCOUNT,
  VERIFIED_BINDING,
  VERIFIED_GROUP,
  VERIFIED_ROLE,
} from '../../webhook/verified-list/names.ts'
import { allowOn, getLabels, type Manifest, RBAC_GROUP, type Rule } from './account.ts'

// This file has the ClusterRole of the verified list, its binding, and the rights on both.

/** Added to the name of a login's second ClusterRole, which only clusters with `replacements` have. */
export const VERIFIED_LIST_SUFFIX = '-replacements'

/**
 * The rights on the verified list's ClusterRole and binding, by task. No login gets `create`, so
 * none can restore a binding that an administrator has deleted to revoke the list.
 */
export const LIST_RULES = {
  replacements: [
    allowOn(VERIFIED_ROLE, ['clusterroles'], ['get', 'update']),
    allowOn(VERIFIED_BINDING, ['clusterrolebindings'], ['get']),
  ],
  // Status reads both with the login of sync, and `sync --remove` deletes them.
  sync: [
    allowOn(VERIFIED_ROLE, ['clusterroles'], ['get', 'delete']),
    allowOn(VERIFIED_BINDING, ['clusterrolebindings'], ['get', 'delete']),
  ],
}

/**
 * Without `escalate`, a login may write a rule into a role only if it has that right itself. The
 * rules of the verified list have hashes and hours that are not known in advance, so this needs
 * wildcards. No API server serves this group.
 */
export const ENTRIES_RULE: Rule = { apiGroups: [VERIFIED_GROUP], resources: ['*'], verbs: ['*'] }

/** The role has no `rules`, so that applying it again does not empty the verified list. */
export function createList(cluster: string): { role: Manifest; binding: Manifest } {
  const apiVersion = `${RBAC_GROUP}/v1`
  const labels = getLabels({ cluster, name: VERIFIED_ROLE })
  return {
    role: { apiVersion, kind: 'ClusterRole', metadata: { name: VERIFIED_ROLE, labels } },
    binding: {
      apiVersion,
      kind: 'ClusterRoleBinding',
      metadata: { name: VERIFIED_BINDING, labels },
      roleRef: { apiGroup: RBAC_GROUP, kind: 'ClusterRole', name: VERIFIED_ROLE },
      subjects: [{ kind: 'ServiceAccount', ...VERIFIED_ACCOUNT }],
    },
  }
}

/** The command that creates the role and its binding, and changes the rights of no login. */
export function formatSetupCommand(cluster: string): string {
  return `countersign clusters add ${cluster} --with replacements`
}
