import type { LabelSelector } from '../policy/types.ts'

/**
 * This label exempts a namespace from verification, so anyone who can label namespaces can opt out.
 */
export const BREAK_GLASS_LABEL = 'countersign.dev/break-glass'
export const UNVERIFIED_NAMESPACES = ['kube-node-lease', 'kube-system']

/** Excludes the namespaces that must keep working while the functions are down. */
export const SAFE_NAMESPACES: LabelSelector = {
  matchExpressions: [
    { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: UNVERIFIED_NAMESPACES },
    { key: BREAK_GLASS_LABEL, operator: 'DoesNotExist' },
  ],
}
