import { compose } from '../../cel/compile/composition.ts'
import { quote, trim } from '../../cel/library/strings.ts'
import { RESERVED } from '../../cel/run/variables.ts'
import type { JsonObject } from '../../json.ts'
import {
  type AdmissionExpression,
  admissionEnvironment,
  planExpression,
} from '../expressions/compile.ts'
import { type CompiledConditions, compileConditions } from '../expressions/conditions.ts'
import type { PolicyVariables } from '../expressions/evaluate.ts'
import { fieldAt, objectsAt, stringAt } from '../fields.ts'
import type { FieldError } from '../status.ts'
import { compileMutations, type PolicyMutation } from './compile-mutations.ts'
import { compileChecks, type PolicyChecks } from './compile-validations.ts'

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

/** The programs of a decoded policy. */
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
  const errors = [...conditions.errors]
  const { variables, declareIn } = compileVariables(policy, minor, hasParams, errors)
  const isMutating = policy.kind === 'MutatingAdmissionPolicy'
  const environmentFor = (use: Parameters<typeof admissionEnvironment>[1]) => {
    const base = admissionEnvironment(minor, use, hasParams)
    return variables.size > 0 ? declareIn(base) : base
  }
  const common = { minor, errors, conditions, variables }
  if (isMutating) {
    const mutations = compileMutations(policy, {
      minor,
      errors,
      environment: environmentFor('mutation'),
    })
    return { ...common, mutations, validations: [], messages: [], annotations: [] }
  }
  const environments = {
    environment: environmentFor('check'),
    forMessages: environmentFor('message'),
  }
  return { ...common, mutations: [], ...compileChecks(policy, { minor, errors, ...environments }) }
}

/** Of two variables with the same name, the later one counts. */
function compileVariables(
  policy: JsonObject,
  minor: number,
  hasParams: boolean,
  errors: FieldError[],
) {
  const written = objectsAt(policy, 'spec', 'variables').map((variable) => ({
    name: stringAt(variable, 'name'),
    expression: stringAt(variable, 'expression'),
  }))
  const composition = compose(admissionEnvironment(minor, 'check', hasParams), written)
  const variables = new Map<string, AdmissionExpression>()
  for (const [index, { name, result }] of composition.variables.entries()) {
    const path = `spec.variables[${index}]`
    const source = written[index]?.expression ?? ''
    const variable = planExpression(
      { name: `variables.${name}`, path: `${path}.expression`, source },
      result,
      { minor, whenBlank: 'expression is not specified' },
    )
    errors.push(...variableNameErrors(name, `${path}.name`))
    if (variable.error) errors.push(variable.error)
    variables.set(name, variable)
  }
  return { variables, declareIn: composition.declareIn }
}

function variableNameErrors(name: string, path: string): FieldError[] {
  if (trim(name) === '') return [{ path, type: 'Required value', detail: 'name is not specified' }]
  if (/^[A-Za-z_]\w*$/.test(name) && !RESERVED.split(' ').includes(name)) return []
  return [
    { path, type: 'Invalid value', value: quote(name), detail: 'must be a valid CEL identifier' },
  ]
}
