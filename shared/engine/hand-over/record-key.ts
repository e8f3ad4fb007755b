import { type CompiledPolicy, policyKey } from '../../policy/types.ts'

/** A policy's key in the readable record: its name, as in Kyverno, and `namespace/name` where a policy of the whole cluster has that name too. */
export function recordKey(policy: CompiledPolicy, all: readonly CompiledPolicy[]): string {
  const isTaken =
    policy.namespace !== undefined &&
    all.some(({ name, namespace }) => namespace === undefined && name === policy.name)
  return isTaken ? policyKey(policy) : policy.name
}
