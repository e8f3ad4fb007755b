import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import type { Diagnostic } from '#shared/errors.ts'

/**
 * Warnings about a valid config: clusters that are in audit mode, have expired, share a token or
 * have pull secrets that image reviews cannot use.
 */
export function getConfigWarnings({ clusters }: Config, now: number): Diagnostic[] {
  return [
    ...auditNotes(clusters),
    ...expiryNotes(clusters, now),
    ...tokenNotes(clusters),
    ...pullSecretNotes(clusters),
  ]
}

function pullSecretNotes(clusters: readonly ClusterConfig[]): Diagnostic[] {
  return clusters.flatMap(({ pullSecrets, imageReview }, index) => {
    const message =
      'an ImageReview names no pull secrets, so ImagePolicyWebhook denies the images that need one: add a login to registries.credentials'
    return pullSecrets && imageReview ? [{ path: `clusters[${index}].imageReview`, message }] : []
  })
}

function auditNotes(clusters: readonly ClusterConfig[]): Diagnostic[] {
  return clusters.flatMap(({ name, mode }, index) => {
    const message = `cluster ${name} is in audit mode: denials become warnings and audit annotations`
    return mode === 'audit' ? [{ path: `clusters[${index}].mode`, message }] : []
  })
}

function expiryNotes(clusters: readonly ClusterConfig[], now: number): Diagnostic[] {
  return clusters.flatMap(({ name, notAfter }, index) => {
    if (notAfter === undefined || Date.parse(notAfter) > now) return []
    const message = `access for cluster ${name} expired at ${notAfter}: remove the cluster, or extend notAfter`
    return [{ path: `clusters[${index}].notAfter`, message }]
  })
}

/** Finds tokens shared between clusters, as after copying a block. Each could pose as the other. */
function tokenNotes(clusters: readonly ClusterConfig[]): Diagnostic[] {
  const first = new Map<string, { name: string; path: string }>()
  return clusters.flatMap(({ name, tokens }, index) =>
    tokens.flatMap((hash, at) => {
      const path = `clusters[${index}].tokens[${at}]`
      const other = first.get(hash)
      if (other === undefined) first.set(hash, { name, path })
      if (other === undefined || other.name === name) return []
      const message = `is also a token of cluster ${other.name} (${other.path}), so either cluster can impersonate the other; replace it with \`countersign tokens rotate\``
      return [{ path, message }]
    }),
  )
}
