import { CONTROLLERS } from '#shared/admission/workloads.ts'
import type { Node } from '#shared/cel/ast.ts'
import type { CheckedExpression } from '#shared/cel/types.ts'
import { AUTOGEN_TEMPLATES } from '#shared/policy/compile/autogen.ts'
import { matchesPodCreation } from '#shared/policy/match.ts'
import { expressionsIn } from '#shared/policy/outside.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Mistake } from './mistake.ts'
import { ABSENT, type KnownFields, PRESENT, RequestSketch } from './request-sketch.ts'

/** A Pod that a controller creates, as mutating webhooks get it. */
const UNNAMED_POD: KnownFields = {
  'object.metadata.name': ABSENT,
  'object.metadata.generateName': PRESENT,
  'object.metadata.ownerReferences': PRESENT,
  'object.spec.template': ABSENT,
  'object.kind': 'Pod',
  oldObject: null,
  'request.name': ABSENT,
  'request.operation': 'CREATE',
  'request.kind.kind': 'Pod',
  'request.resource.resource': 'pods',
  'request.subResource': ABSENT,
}

const FOR_TEMPLATES =
  'autogen reads metadata.name from the Pod template, which has no name, so this is an error for Deployments and other workloads: write request.name, which is the name of the Pod or of the workload'

const FOR_PODS =
  "a Pod that a controller creates has no metadata.name until the mutating webhooks have run, so this is an error for such Pods: write object.metadata.?name.orValue(object.metadata.?generateName.orValue('')), which then gives the start of the name"

/**
 * Finds the reads of `metadata.name` that are an error because the object has no name. `variant` is
 * one of the policy's variants for built-in Pod controllers.
 */
export function findAbsentNames(
  policy: CompiledPolicy,
  variant: CompiledPolicy | undefined,
): Mistake[] {
  // A MutatingPolicy sees a template as a Pod that has the workload's name.
  if (policy.mutations) return findInPods(policy).map((each) => toMistake(each, FOR_PODS))
  const inTemplates = variant ? findInTemplates(policy, variant) : []
  return inTemplates.map((each) => toMistake(each, FOR_TEMPLATES))
}

function toMistake(expression: CheckedExpression, message: string): Mistake {
  const offset = Math.max(0, expression.source.search(/(\w+\.)+metadata\.name\b/))
  return { message, at: { expression, offset } }
}

function findInPods(policy: CompiledPolicy): CheckedExpression[] {
  if (policy.admission === false || !matchesPodCreation(policy.matchConstraints)) return []
  return findFailing(policy, listRoots(policy), UNNAMED_POD)
}

/** Looks at the variant, because autogen leaves some spellings of the field as they are. */
function findInTemplates(policy: CompiledPolicy, variant: CompiledPolicy): CheckedExpression[] {
  const template = AUTOGEN_TEMPLATES[variant.autogen === 'cronjobs' ? 'cronjobs' : 'defaults']
  const metadata = [...template, 'metadata'].join('.')
  const resources = variant.matchConstraints.resourceRules.flatMap((rule) => rule.resources)
  const failing = CONTROLLERS.filter(({ resource }) => resources.includes(resource)).flatMap(
    ({ kind, resource }) =>
      findFailing(variant, listRoots(variant), {
        [`object.${metadata}.name`]: ABSENT,
        [`oldObject.${metadata}.name`]: ABSENT,
        'object.spec.containers': ABSENT,
        'object.kind': kind,
        'request.kind.kind': kind,
        'request.resource.resource': resource,
      }),
  )
  const paths = expressionsIn(variant).flatMap(({ path, expression }) =>
    failing.includes(expression) ? [path] : [],
  )
  return expressionsIn(policy).flatMap(({ path, expression }) =>
    paths.includes(path) ? [expression] : [],
  )
}

/** The expressions that are evaluated by themselves. A variable is evaluated only where it is used. */
function listRoots(policy: CompiledPolicy): CheckedExpression[] {
  return expressionsIn({ ...policy, variables: [], exceptions: [] }).map((each) => each.expression)
}

/** The expressions and variables in which a request with these fields may reach an absent name. */
function findFailing(
  policy: CompiledPolicy,
  roots: readonly CheckedExpression[],
  known: KnownFields,
): CheckedExpression[] {
  const request = new RequestSketch(known, policy.variables)
  if (policy.matchConditions.some(({ expression }) => request.evaluate(expression.ast) === false))
    return []
  const reached = new Set(roots)
  const failing: CheckedExpression[] = []
  for (const expression of reached) {
    const nodes = request.listReached(expression.ast)
    for (const node of nodes) {
      const variable = request.getVariable(node)
      if (variable !== undefined) reached.add(variable)
    }
    const isAbsentName = (node: Node) => request.getFailingPath(node)?.endsWith('metadata.name')
    if (nodes.some(isAbsentName)) failing.push(expression)
  }
  return failing
}
