import {
  VERIFIED_ACCOUNT,
  VERIFIED_BINDING,
  VERIFIED_GROUP,
  VERIFIED_ROLE,
} from '../../webhook/replacements/names.ts'
import { getLabels, type Manifest, RBAC_GROUP, type Rule } from './account.ts'

// The role that lists verified Pods, its binding, and the rights on both.

/** Added to the name of a login's second ClusterRole, which only clusters with `replacements` have. */
export const REPLACEMENTS_SUFFIX = '-replacements'

const ON_ROLE = {
  apiGroups: [RBAC_GROUP],
  resources: ['clusterroles'],
  resourceNames: [VERIFIED_ROLE],
}

export const READ_LIST_RULES: readonly Rule[] = [
  { ...ON_ROLE, verbs: ['get'] },
  {
    apiGroups: [RBAC_GROUP],
    resources: ['clusterrolebindings'],
    resourceNames: [VERIFIED_BINDING],
    verbs: ['get'],
  },
]

export const UPDATE_LIST_RULE: Rule = { ...ON_ROLE, verbs: ['update'] }

/**
 * Without `escalate`, a login can write only such rules into a role as it has itself. Those of the
 * list have hashes and hours that nobody knows ahead. No API server serves this group.
 */
export const ENTRIES_RULE: Rule = { apiGroups: [VERIFIED_GROUP], resources: ['*'], verbs: ['*'] }

/** The role has no `rules`, so that applying it again does not empty the list. */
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
