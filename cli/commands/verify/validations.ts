import { POD_TYPE } from '#shared/admission/pod-type.ts'
import { findAllChains } from '#shared/cel/chains.ts'
import { evaluateAll } from '#shared/engine/evaluation.ts'
import type { Finding } from '#shared/engine/finding.ts'
import { CallCache } from '#shared/engine/host-calls/call-cache.ts'
import type { Resolver } from '#shared/engine/host-calls/resolver.ts'
import { withFailingImages } from '#shared/engine/messages/failing-images.ts'
import { type EvidenceCall, findCalls } from '#shared/policy/analysis/evidence.ts'
import { findVolumeCoverage, readsOnlyVolumes } from '#shared/policy/analysis/image-volumes.ts'
import { Dependencies } from '#shared/policy/dependencies.ts'
import { loadRuntime, preparePolicy } from '#shared/policy/prepare.ts'
import { createView, type RequestView } from '#shared/policy/request-view.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { FactSet } from '#shared/seal/facts.ts'

/** The CEL variables that only a request, or its cluster, can fill. */
const OF_A_REQUEST = [
  'object',
  'oldObject',
  'request',
  'namespaceObject',
  'resource',
  'http',
  'globalContext',
]

/** A policy's validations, by whether an image alone decides them. */
export interface SplitPolicy {
  /** The policy with only those that it does; absent if there are none. */
  evaluable?: CompiledPolicy
  /** The verifications that the others may ask for. */
  unevaluated: readonly EvidenceCall[]
}

/** Splits a policy, with a note on each validation that needs a request. */
export function splitValidations(
  policy: CompiledPolicy,
  warn: (note: string) => void,
): SplitPolicy {
  // A policy's own extractors take the images from the object. If they only add its volumes to its
  // containers, a Pod with the image in a container still decides.
  const isPodEnough =
    policy.images.length === 0 ||
    (policy.images.every(({ expression }) => readsOnlyVolumes(expression.ast)) &&
      findVolumeCoverage(policy).readsContainers)
  const dependencies = new Dependencies([...OF_A_REQUEST, ...(isPodEnough ? [] : ['images'])])
  for (const { name, expression } of policy.variables) dependencies.variable(name, expression.ast)
  const validations = policy.validations.filter(({ expression }, index) => {
    const needs = [...dependencies.of(expression.ast)].join(' and ')
    if (needs !== '')
      warn(
        `policy ${policyKey(policy)}: validations[${index}] is skipped, because it reads ${needs}, which only admission can provide`,
      )
    return needs === ''
  })
  const others = policy.validations.filter((each) => !validations.includes(each))
  const readsVariables = others.some(
    ({ expression }) => findAllChains(expression.ast, 'variables').length > 0,
  )
  const variables = readsVariables ? policy.variables : []
  const images = isPodEnough ? policy.images : []
  const bare = { matchImageReferences: [], images, auditAnnotations: [], exceptions: [] }
  return {
    ...(validations.length > 0 && { evaluable: { ...policy, ...bare, validations } }),
    unevaluated: findCalls({ ...policy, variables, validations: others }),
  }
}

/** Has the engine evaluate policies from `splitValidations` on a Pod with this pinned image. */
export async function evaluateOnImage(
  policies: readonly CompiledPolicy[],
  image: string,
  resolver: Resolver,
): Promise<Finding[]> {
  const prepared = await Promise.all(
    policies.map(async (each) => preparePolicy(each, await loadRuntime(each))),
  )
  const callCache = new CallCache(new FactSet(), { isSealed: () => false })
  const [view, exemptions] = [createPodView(image), new Map()]
  const findings = await evaluateAll(prepared, view, { callCache, resolver, exemptions })
  return withFailingImages(findings, { view, callCache, exemptions })
}

/** The creation of a Pod that has nothing but this image. */
export function createPodView(image: string): RequestView {
  return createView({
    uid: '',
    ...POD_TYPE,
    operation: 'CREATE',
    userInfo: {},
    object: {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {},
      spec: { containers: [{ name: 'image', image }], volumes: [] },
    },
    oldObject: null,
    options: null,
  })
}
