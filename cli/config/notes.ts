import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import type { Diagnostic } from '#shared/errors.ts'

/**
 * Warnings about a valid config: clusters that are in audit mode, have expired or share a token.
 */
export function configNotes({ clusters }: Config, now: number): Diagnostic[] {
  return [...auditNotes(clusters), ...expiryNotes(clusters, now), ...tokenNotes(clusters)]
}

function auditNotes(clusters: readonly ClusterConfig[]): Diagnostic[] {
  return clusters.flatMap(({ name, mode }, index) => {
    const message = `cluster ${name} is in audit mode: nothing is denied there; what would be is a warning and an audit annotation`
    return mode === 'audit' ? [{ path: `clusters[${index}].mode`, message }] : []
  })
}

function expiryNotes(clusters: readonly ClusterConfig[], now: number): Diagnostic[] {
  return clusters.flatMap(({ name, notAfter }, index) => {
    if (notAfter === undefined || Date.parse(notAfter) > now) return []
    const message = `cluster ${name} is unknown since ${notAfter}: remove it, or give it a later end`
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
      const message = `is a token of cluster ${other.name}, too (${other.path}): whoever has it can call as either; \`countersign tokens rotate\` makes one of its own`
      return [{ path, message }]
    }),
  )
}
