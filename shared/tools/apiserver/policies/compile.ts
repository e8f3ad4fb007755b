import { compose } from '../../../cel/compile/composition.ts'
import { trim } from '../../../cel/library/strings.ts'
import { fieldAt, getName, objectsAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { isIdentifier } from '../../../policy/names.ts'
import {
  type AdmissionExpression,
  compileExpression,
  type ExpressionTarget,
  getAdmissionEnvironment,
} from '../expressions/compile.ts'
import { type CompiledConditions, compileConditions } from '../expressions/conditions.ts'
import type { PolicyVariables } from '../expressions/evaluate.ts'
import { ObjectField } from '../kinds/validation/field.ts'
import type { FieldError } from '../status.ts'
import { compileChecks, NO_EXPRESSION, type PolicyChecks } from './compile-validations.ts'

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
  return [...getPrograms(policy, minor).errors]
}

export function getPrograms(policy: JsonObject, minor: number): PolicyPrograms {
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
  const environment = getAdmissionEnvironment(minor, 'check', hasParams)
  const { variables, declareIn } = compileVariables(spec.at('variables'), { minor, environment })
  const targetFor = (use: Parameters<typeof getAdmissionEnvironment>[1]) => {
    const base = getAdmissionEnvironment(minor, use, hasParams)
    return { minor, environment: variables.size > 0 || use === 'mutation' ? declareIn(base) : base }
  }
  const common = { minor, errors: spec.errors, conditions, variables }
  if (policy.kind === 'MutatingAdmissionPolicy') {
    const mutations = compileMutations(spec.at('mutations'), targetFor('mutation'))
    return { ...common, mutations, validations: [], messages: [], annotations: [] }
  }
  const checks = compileChecks(spec, getName(policy), targetFor('check'), targetFor('message'))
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

const PATCH_TYPES = {
  ApplyConfiguration: { field: 'applyConfiguration', other: 'jsonPatch', type: 'Object' },
  JSONPatch: { field: 'jsonPatch', other: 'applyConfiguration', type: 'list(JSONPatch)' },
}

export type PolicyMutation = AdmissionExpression & { patchType: keyof typeof PATCH_TYPES }

/** The mutations of a policy. What the API server refuses is added to the list's errors. */
function compileMutations(list: ObjectField, target: ExpressionTarget): PolicyMutation[] {
  list.require('mutations must contain at least one item')
  return list.items.flatMap(
    (each, index) => compileMutation(each, `mutations[${index}]`, target) ?? [],
  )
}

function compileMutation(
  mutation: ObjectField,
  name: string,
  target: ExpressionTarget,
): PolicyMutation | undefined {
  const patchType = mutation.at('patchType').text
  if (patchType !== 'ApplyConfiguration' && patchType !== 'JSONPatch') {
    mutation.at('patchType').require()?.unsupported(Object.keys(PATCH_TYPES))
    return undefined
  }
  const { field, other, type } = PATCH_TYPES[patchType]
  const specified = `be specified when patchType is ${patchType}`
  const source = mutation.at(field).ifSet?.at('expression')
  if (source === undefined) mutation.at(field).missing(`must ${specified}`)
  const rules = { allowedTypes: [type], trims: 'checked and quoted' } as const
  const expression = source && compileExpression(source, name, target, rules)
  mutation.at(other).ifSet?.invalid(`must not ${specified}`, `{${other}}`)
  return expression && { ...expression, patchType }
}
