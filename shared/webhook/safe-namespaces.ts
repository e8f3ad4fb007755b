import type { LabelSelector } from '../policy/types.ts'

/** Whoever can label a namespace can take it out of image verification; that is what the label is for. */
export const BREAK_GLASS_LABEL = 'countersign.dev/break-glass'
export const UNVERIFIED_NAMESPACES = ['kube-node-lease', 'kube-system']

/** Excludes the namespaces that must keep working while the functions are down. */
export const SAFE_NAMESPACES: LabelSelector = {
  matchExpressions: [
    { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: UNVERIFIED_NAMESPACES },
    { key: BREAK_GLASS_LABEL, operator: 'DoesNotExist' },
  ],
}
