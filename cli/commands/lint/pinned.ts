import { ruleMismatch } from '#shared/admission/rule.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { POD_KINDS } from '#shared/admission/workloads.ts'
import { walk } from '#shared/cel/tree.ts'
import { createEngine } from '#shared/engine/engine.ts'
import { describeRepeats } from '#shared/engine/messages/repeats.ts'
import type { AppliedPolicy } from '#shared/engine/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isReference } from '#shared/image/reference.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { findFieldReads } from '#shared/policy/field-reads.ts'
import { POD_CREATION } from '#shared/policy/match.ts'
import { everyExpression } from '#shared/policy/prepare.ts'
import { type CompiledPolicy, POLICY_SCOPES } from '#shared/policy/types.ts'
import { listTestImages } from '#shared/tools/fleet/test-image.ts'
import { TEST_NAME, TEST_TAG, toTestRequest, toTestSpec } from './test-request.ts'

/** A text that may be the start of an image: it has a registry's host, or ends in a slash. */
const IMAGE_START = /^([\w-]+([.:][\w-]+)+(\/[\w./-]*)?|[\w/-]+\/)$/

/**
 * Finds the MutatingPolicies that break a pinned image, by trying each on a plain Pod or workload.
 * Nothing is looked up.
 */
export async function findPinBreakingMutations(
  all: readonly CompiledPolicy[],
): Promise<{ policy: CompiledPolicy; message: string }[]> {
  const found = all
    .filter(({ mutations, autogen }) => mutations && !autogen)
    .map(async (policy) => {
      const results = await tryImages(policy, listImagesToTry(policy, all))
      return describeRepeats(results).map((message) => ({ policy, message }))
    })
  return (await Promise.all(found)).flat()
}

/** The result for the first image that the policy breaks, if there is one. */
async function tryImages(written: CompiledPolicy, images: readonly string[]) {
  const plain = toRequest(written, `${TEST_NAME}:${TEST_TAG}`)
  if (plain === undefined) return []
  const apply = createApplier(await withoutSelection(written, plain))
  for (const image of images) {
    const broken = (await apply(toRequest(written, image) ?? plain)).filter(
      (each) => each.breaksPin,
    )
    if (broken.length > 0) return broken
  }
  return []
}

/**
 * Lists the images to try: one under each image prefix in the policy's expressions, one for each
 * glob of the policies, and Docker Hub's with and without the registry's name.
 */
function listImagesToTry(policy: CompiledPolicy, all: readonly CompiledPolicy[]): string[] {
  const named: string[] = []
  for (const { ast } of everyExpression(policy)) {
    walk(ast, (node) => {
      if (node.k === 'const' && 'string' in node.value && IMAGE_START.test(node.value.string))
        named.push(`${node.value.string.replace(/\/$/, '')}/${TEST_NAME}`)
    })
  }
  const names = [...named, ...listTestImages(all), `docker.io/library/${TEST_NAME}`, TEST_NAME]
  const tagged = names.map((name) => (/[:@][^/]*$/.test(name) ? name : `${name}:${TEST_TAG}`))
  return [...new Set(tagged)].filter(isReference)
}

/** Builds a CREATE request for the first kind with containers that the policy matches. */
function toRequest(policy: CompiledPolicy, image: string): AdmissionRequest | undefined {
  const kind = POD_KINDS.find(({ group, resource }) =>
    policy.matchConstraints.resourceRules.some(
      (rule) => !ruleMismatch(rule, { ...POD_CREATION, group, resource }),
    ),
  )
  return kind && toTestRequest(kind, toTestSpec(image), policy.namespace)
}

/**
 * Removes the selectors, exceptions and conditions that would keep the policy from matching the
 * test object. Conditions that read the object's `spec` are kept.
 */
async function withoutSelection(
  written: CompiledPolicy,
  plain: AdmissionRequest,
): Promise<CompiledPolicy> {
  const resourceRules = written.matchConstraints.resourceRules.map(
    ({ resourceNames: _, ...rule }) => rule,
  )
  const matchConstraints = { resourceRules, excludeResourceRules: [] }
  const policy = { ...written, matchConstraints, exceptions: [] }
  const kept = written.matchConditions.map(async (condition) => {
    const reads = findFieldReads(condition.expression.ast, written.variables)
    if (reads.some(({ path }) => path[1] === 'spec')) return [condition]
    // A condition that the test object meets is kept too, because it may look for a marker that the
    // policy sets so as not to run twice.
    const [result] = await createApplier({ ...policy, matchConditions: [condition] })(plain)
    return result?.status === 'pass' ? [condition] : []
  })
  return { ...policy, matchConditions: (await Promise.all(kept)).flat() }
}

function createApplier(policy: CompiledPolicy) {
  const engine = createEngine({
    policies: [policy],
    live: () => Promise.reject(new AdmissionError('REGISTRY_UNREACHABLE', 'no registry is called')),
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: Date.now,
  })
  const call = {
    cluster: 'lint',
    scope: POLICY_SCOPES[policy.kind],
    policies: [],
    forCommand: { triesAgain: true },
    signal: new AbortController().signal,
  }
  return async (request: AdmissionRequest): Promise<readonly AppliedPolicy[]> =>
    (await engine.mutate(request, call)).applied?.() ?? []
}
