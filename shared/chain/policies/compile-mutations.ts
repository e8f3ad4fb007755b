import type { Environment } from '../../cel/compile/environment.ts'
import { quote } from '../../cel/library/strings.ts'
import type { JsonObject } from '../../json.ts'
import { type AdmissionExpression, compileExpression } from '../expressions/compile.ts'
import { objectsAt, stringAt } from '../fields.ts'
import type { FieldError } from '../status.ts'

const PATCH_TYPES = {
  ApplyConfiguration: { field: 'applyConfiguration', other: 'jsonPatch', type: 'Object' },
  JSONPatch: { field: 'jsonPatch', other: 'applyConfiguration', type: 'list(JSONPatch)' },
}

export type PolicyMutation = AdmissionExpression & { patchType: keyof typeof PATCH_TYPES }

interface Compiler {
  minor: number
  environment: Environment
  errors: FieldError[]
}

/** The mutations of a policy. What the API server refuses is added to `errors`. */
export function compileMutations(policy: JsonObject, compiler: Compiler): PolicyMutation[] {
  const written = objectsAt(policy, 'spec', 'mutations')
  if (written.length === 0) {
    const detail = 'mutations must contain at least one item'
    compiler.errors.push({ path: 'spec.mutations', type: 'Required value', detail })
  }
  return written.flatMap(
    (each, index) => compileMutation(each, `mutations[${index}]`, compiler) ?? [],
  )
}

function compileMutation(
  mutation: JsonObject,
  name: string,
  { minor, environment, errors }: Compiler,
): PolicyMutation | undefined {
  const patchType = stringAt(mutation, 'patchType')
  if (patchType !== 'ApplyConfiguration' && patchType !== 'JSONPatch') {
    errors.push(patchTypeError(patchType, `spec.${name}.patchType`))
    return undefined
  }
  const { field, other, type } = PATCH_TYPES[patchType]
  const path = `spec.${name}.${field}`
  const expression = compileExpression(
    { name, path: `${path}.expression`, source: stringAt(mutation, field, 'expression') },
    { minor, environment, allowedTypes: [type], isTrimmed: true },
  )
  const specified = `be specified when patchType is ${patchType}`
  if (mutation[field] === undefined) {
    errors.push({ path, type: 'Required value', detail: `must ${specified}` })
  } else if (expression.error) errors.push(expression.error)
  if (mutation[other] !== undefined) {
    const detail = `must not ${specified}`
    errors.push({
      path: `spec.${name}.${other}`,
      type: 'Invalid value',
      value: `"{${other}}"`,
      detail,
    })
  }
  return { ...expression, patchType }
}

function patchTypeError(patchType: string, path: string): FieldError {
  if (patchType === '') return { path, type: 'Required value' }
  const detail = `supported values: ${Object.keys(PATCH_TYPES).map(quote).join(', ')}`
  return { path, type: 'Unsupported value', value: quote(patchType), detail }
}
