import type { Manifest } from './objects.ts'

interface Rule {
  name: string
  [more: string]: unknown
}

export interface Policy extends Manifest {
  spec: { rules: Rule[]; [more: string]: unknown }
}

export const matching = (resources: object, subjects: object = {}) => ({
  any: [{ resources, ...subjects }],
})

/** An enforcing ClusterPolicy, or a Policy if the metadata has a namespace. */
export function toPolicy(name: string, rules: Rule[], spec = {}, metadata = {}): Policy {
  return {
    apiVersion: 'kyverno.io/v1',
    kind: 'namespace' in metadata ? 'Policy' : 'ClusterPolicy',
    metadata: { name, ...metadata },
    spec: { validationFailureAction: 'Enforce', background: false, rules, ...spec },
  }
}
