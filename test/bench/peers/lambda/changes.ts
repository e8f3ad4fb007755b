// Everything in which the measured project differs from the one that `init` writes is in this file,
// except that `buildProject` lets the policy deny.
import { SERVER_VERSION } from '#test/cluster/parts/version.ts'
import type { Changes } from '../../aws-project/project.ts'
import { onlyNamespace } from '../contender.ts'

/** The name of the cluster with `replacements`, and of the only namespace that its webhooks cover. */
export const LISTED = 'listed'

/** Instances that start together share this machine's cores, and a timeout would end the run. */
const TIMEOUTS = { mutateSeconds: 25, validateSeconds: 25 }

interface Place {
  endpoint: NonNullable<Changes['endpoint']>
  /** The CA of the endpoint, which is not a public one. */
  caFile: string
  /** The contenders share an API server, so each has a namespace of its own. */
  namespace: string
}

/** What only the measurements of listed Pods need. */
export interface Additions {
  /** Adds the cluster `LISTED`, with the hash of its token. */
  listedTokenHash?: string
  policies?: readonly object[]
}

export function listChanges(
  { endpoint, caFile, namespace }: Place,
  { listedTokenHash, policies = [] }: Additions,
): Changes {
  const placeIn = (name: string) => ({
    timeouts: TIMEOUTS,
    webhooks: { namespaceSelector: onlyNamespace(name), caFile },
  })
  // This cluster is on the same API server, so that the same instances answer with and without the list.
  const listed = {
    name: LISTED,
    context: 'test',
    tokens: [listedTokenHash],
    kubernetes: SERVER_VERSION,
    // Only Pods that name digests can be listed.
    pin: 'workloads',
    replacements: { validHours: 24 },
    ...placeIn(LISTED),
  }
  return {
    policies,
    endpoint,
    changeClusters: (clusters) => [
      ...clusters.map((cluster) => ({ ...cluster, ...placeIn(namespace) })),
      ...(listedTokenHash === undefined ? [] : [listed]),
    ],
  }
}
