import { hashJson } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { canonicalJson, type JsonValue } from '#shared/json.ts'
import { type CompiledPolicy, policyId } from '#shared/policy/types.ts'
import type { PolicyPayload } from '../payload.ts'
import { applyToAttestor, outlineAttestor } from './attestors.ts'
import { createExceptionSelector } from './exceptions.ts'

/** The policies that were compiled under the deployed config. Reading them may parse them all. */
export type Built = Pick<Deployment, 'policies' | 'background'>

/**
 * Replaces what the signer's config has put into a bundle's policies with what this config would
 * have put there. A policy on which both agree keeps its hash. Throws `CONFIG_INVALID` for a policy
 * that cannot be brought under the config.
 */
export async function applyConfig(
  payload: PolicyPayload,
  config: Config,
  built: Built,
): Promise<Required<Built>> {
  const selectExceptions = createExceptionSelector(payload, config.exceptions ?? {})
  const findBuilt = createFinder(built)
  const apply = async (policy: CompiledPolicy): Promise<CompiledPolicy> => {
    const findOwn = () => findBuilt(policy)
    const { exceptions, changes } = selectExceptions(policy)
    const attestors = await Promise.all(
      policy.attestors.map((each) => applyToAttestor(each, policy, config, findOwn)),
    )
    if (changes.length === 0 && attestors.every((each, at) => each === policy.attestors[at]))
      return { ...policy, exceptions }
    // Caches, seals and webhook URLs must tell this policy from the one in the bundle. If it has become
    // the deployed policy, it takes that one's hashes, and so agrees with a sync from the same files.
    const changed = { ...policy, attestors, exceptions }
    const own = findOwn()
    if (own !== undefined && outline(own) === outline(changed)) return own
    const content = [policy.hash, changes, attestors.map((each) => [each.hash, each.fromConfig])]
    return { ...changed, hash: await hashJson(content) }
  }
  return {
    policies: await Promise.all(payload.policies.map(apply)),
    background: await Promise.all((payload.background ?? []).map(apply)),
  }
}

/** Returns a function that finds the deployed policy of the same name. It reads them at its first call. */
function createFinder(built: Built): (policy: CompiledPolicy) => CompiledPolicy | undefined {
  const toKey = (policy: CompiledPolicy) => `${policyId(policy)} ${policy.autogen}`
  let byKey: Map<string, CompiledPolicy> | undefined
  return (policy) => {
    byKey ??= new Map([...built.policies, ...(built.background ?? [])].map((it) => [toKey(it), it]))
    return byKey.get(toKey(policy))
  }
}

/** Serializes a policy without its hashes and file names. */
function outline({
  hash: _,
  source: __,
  attestors,
  exceptions,
  ...policy
}: CompiledPolicy): string {
  const content = {
    ...policy,
    attestors: attestors.map(outlineAttestor),
    exceptions: exceptions.map(({ source: _, ...exception }) => exception),
  }
  // Policies are JSON by construction; interfaces just have no index signature.
  return canonicalJson(content as unknown as JsonValue)
}
