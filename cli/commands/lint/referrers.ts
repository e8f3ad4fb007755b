import type { Config } from '#shared/deployment/config.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { isKubernetesRegistry } from '#shared/registry/referrers.ts'

/** Notes registry.k8s.io in `noReferrersApi`, which hides the attestations there. */
export function findHiddenReferrers({ registries: { noReferrersApi = [] } }: Config): Diagnostic[] {
  if (!noReferrersApi.some(isKubernetesRegistry)) return []
  const step = noReferrersApi.every(isKubernetesRegistry) ? 'the key' : 'that host from the list'
  const message = `registry.k8s.io has the referrers API, and the attestations there are not seen while it is listed: remove ${step}`
  return [{ path: 'registries.noReferrersApi', message }]
}
