import { compose } from '../../cel/compile/composition.ts'
import { trim } from '../../cel/library/strings.ts'
import type { JsonObject } from '../../json.ts'
import { isIdentifier } from '../../policy/document/names.ts'
import {
  type AdmissionExpression,
  admissionEnvironment,
  compileExpression,
  type ExpressionTarget,
} from '../expressions/compile.ts'
import { type CompiledConditions, compileConditions } from '../expressions/conditions.ts'
import type { PolicyVariables } from '../expressions/evaluate.ts'
import { fieldAt, nameOf, objectsAt } from '../fields.ts'
import { ObjectField } from '../kinds/validation/field.ts'
import type { FieldError } from '../status.ts'
import { compileMutations, type PolicyMutation } from './compile-mutations.ts'
import { compileChecks, NO_EXPRESSION, type PolicyChecks } from './compile-validations.ts'

/** The expressions of a ValidatingAdmissionPolicy or a MutatingAdmissionPolicy. */
export interface PolicyPrograms extends PolicyChecks {
  minor: number
  errors: FieldError[]
  conditions: CompiledConditions
  variables: PolicyVariables
  mutations: readonly PolicyMutation[]
}

/** A policy is validated when it is loaded and run afterwards; one compilation serves both. */
const compiled = new WeakMap<JsonObject, PolicyPrograms>()

/** What the API server refuses in a policy's conditions, variables, validations, annotations and mutations. */
export function policyExpressionErrors(policy: JsonObject, minor: number): FieldError[] {
  return [...programsOf(policy, minor).errors]
}

export function programsOf(policy: JsonObject, minor: number): PolicyPrograms {
  const known = compiled.get(policy)
  const programs = known?.minor === minor ? known : compilePolicy(policy, minor)
  compiled.set(policy, programs)
  return programs
}

function compilePolicy(policy: JsonObject, minor: number): PolicyPrograms {
  const hasParams = fieldAt(policy, 'spec', 'paramKind') !== undefined
  const conditions = compileConditions(objectsAt(policy, 'spec', 'matchConditions'), {
    minor,
    path: 'spec.matchConditions',
    hasParams,
  })
  const spec = new ObjectField(policy.spec, 'spec', [...conditions.errors])
  const environment = admissionEnvironment(minor, 'check', hasParams)
  const { variables, declareIn } = compileVariables(spec.at('variables'), { minor, environment })
  const targetFor = (use: Parameters<typeof admissionEnvironment>[1]) => {
    const base = admissionEnvironment(minor, use, hasParams)
    return { minor, environment: variables.size > 0 || use === 'mutation' ? declareIn(base) : base }
  }
  const common = { minor, errors: spec.errors, conditions, variables }
  if (policy.kind === 'MutatingAdmissionPolicy') {
    const mutations = compileMutations(spec.at('mutations'), targetFor('mutation'))
    return { ...common, mutations, validations: [], messages: [], annotations: [] }
  }
  const checks = compileChecks(spec, nameOf(policy), targetFor('check'), targetFor('message'))
  return { ...common, mutations: [], ...checks }
}

/** Of two variables with the same name, the later one wins. */
function compileVariables({ items }: ObjectField, target: ExpressionTarget) {
  const written = items.map((each) => ({
    name: each.at('name').text,
    expression: each.at('expression').text,
  }))
  const composition = compose(target.environment, written)
  const variables = new Map<string, AdmissionExpression>()
  for (const [index, item] of items.entries()) {
    const name = item.at('name')
    if (trim(name.text) === '') name.missing('name is not specified')
    else if (!isIdentifier(name.text)) name.invalid('must be a valid CEL identifier')
    const rules = { checked: composition.variables[index]?.result, whenBlank: NO_EXPRESSION }
    const field = item.at('expression')
    variables.set(name.text, compileExpression(field, `variables.${name.text}`, target, rules))
  }
  return { variables, declareIn: composition.declareIn }
}
