import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { createEngine } from '#shared/engine/engine.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { getSignerSetting } from '#shared/policy/default-deny.ts'
import { POLICY_SCOPES } from '#shared/policy/types.ts'
import type { DeployedCluster } from '#shared/tools/fleet/inspect/wanted.ts'
import type { PassingList } from '#shared/tools/webhook/verified-list/passing/plan.ts'

export const PODS = {
  apiGroups: [''],
  apiVersions: ['v1'],
  operations: ['CREATE', 'UPDATE'],
  resources: ['pods'],
}

/** A ValidatingPolicy that denies Pods and their workloads. `key` may be `namespace/name`. */
export function rule(expression: string, spec: object = {}, key = 'p') {
  const [name, namespace] = key.split('/').reverse()
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: `${namespace === undefined ? '' : 'Namespaced'}ValidatingPolicy`,
    metadata: { name, namespace },
    spec: {
      validationActions: ['Deny'],
      matchConstraints: { resourceRules: [PODS] },
      validations: [{ expression }],
      ...spec,
    },
  }
}

/** An exception from one policy. */
export function exception(expression: string, spec: object = {}, policy = 'p', name = 'e') {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: `${policy}-${name}`, namespace: 'default' },
    spec: {
      policyRefs: [{ kind: 'ValidatingPolicy', name: policy }],
      matchConditions: [{ name: 'c', expression }],
      ...spec,
    },
  }
}

export const matching = (members: object, constraints: object = {}) => ({
  matchConstraints: { resourceRules: [{ ...PODS, ...members }], ...constraints },
})

export const named = (key: string, ...expressions: string[]) => ({
  [key]: expressions.map((expression, at) => ({
    name: 'abcdefghijklmnopqrstuvwxyz'[at],
    expression,
  })),
})

/** Variables by their names, and validations that read them, as in a migrated policy. */
export const excused = (variables: Record<string, string>, ...validations: string[]) => ({
  variables: Object.entries(variables).map(([name, expression]) => ({ name, expression })),
  validations: validations.map((expression) => ({ expression })),
})

/** Tells whether the functions admit a request that the webhook of a list sends to them. */
export function createFunctions({ deployment, cluster }: DeployedCluster, now: () => number) {
  const engine = createEngine({
    policies: deployment.policies,
    live: () => Promise.reject(new Error('a ValidatingPolicy that qualifies looks nothing up')),
    now,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
  })
  const { exceptions } = getClusterPolicies(deployment, cluster, nodeHash)
  return async ({ policies }: PassingList, request: AdmissionRequest): Promise<boolean> => {
    const { allowed } = await engine.validate(request, {
      cluster: cluster.name,
      ...getSignerSetting(cluster),
      scope: POLICY_SCOPES[policies[0]!.kind],
      policies: policies.map(({ name }) => name),
      webhookSelects: true,
      ...(exceptions && { exceptions }),
      signal: new AbortController().signal,
    })
    return allowed
  }
}
