import { type CompiledPolicy, policyKey } from '../../policy/types.ts'

/**
 * A policy's key in the outcomes annotation: its name, as in Kyverno, or `namespace/name` if a
 * cluster-wide policy has the same name.
 */
export function recordKey(policy: CompiledPolicy, all: readonly CompiledPolicy[]): string {
  const isTaken =
    policy.namespace !== undefined &&
    all.some(({ name, namespace }) => namespace === undefined && name === policy.name)
  return isTaken ? policyKey(policy) : policy.name
}
