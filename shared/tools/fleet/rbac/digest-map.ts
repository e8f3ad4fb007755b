import type { ClusterConfig } from '../../../deployment/config.ts'
import { ADMISSION_GROUP } from '../../apiserver/api-version.ts'
import { getSelectors } from '../../webhook/cluster-options.ts'
import { DIGEST_MAP } from '../../webhook/digest-map/format.ts'
import { createMapPolicy } from '../../webhook/digest-map/policy.ts'
import { allowOn, getLabels, type Manifest, RBAC_GROUP } from './account.ts'

// This file has the three objects of the digest map, and the rights on them.

/**
 * The rights on the digest map, by task. Whoever may write a MutatingAdmissionPolicy or its binding
 * can rewrite any object, so no login gets more than `get` on them.
 */
export const MAP_RULES = {
  replacements: [allowOn(DIGEST_MAP, ['clusterroles'], ['get', 'update'])],
  // Status reads all three with the login of sync.
  sync: [
    allowOn(DIGEST_MAP, ['clusterroles'], ['get']),
    allowOn(
      DIGEST_MAP,
      ['mutatingadmissionpolicies', 'mutatingadmissionpolicybindings'],
      ['get'],
      ADMISSION_GROUP,
    ),
  ],
}

/**
 * The objects, in the order in which they are created. The role has no `rules`, so that applying it
 * again does not empty the map.
 */
export function createMap(
  cluster: Pick<ClusterConfig, 'name' | 'platform' | 'webhooks'>,
): Record<'role' | 'policy' | 'binding', Manifest> {
  const labels = getLabels({ cluster: cluster.name, name: DIGEST_MAP })
  const metadata = { name: DIGEST_MAP, labels }
  return {
    role: { apiVersion: `${RBAC_GROUP}/v1`, kind: 'ClusterRole', metadata },
    ...createMapPolicy(getSelectors(cluster), labels),
  }
}

/** The kinds, in the order in which they are deleted. The policy has no effect without its binding. */
export const MAP_KINDS = [
  'MutatingAdmissionPolicyBinding',
  'MutatingAdmissionPolicy',
  'ClusterRole',
] as const

/** The command that deletes these kinds of the map's objects. It fails for one that is not served. */
export function formatMapDeletion(kinds: readonly string[], kubectl = 'kubectl'): string {
  return `${kubectl} delete ${kinds.join().toLowerCase()} ${DIGEST_MAP} --ignore-not-found`
}
