import {
  type AdmissionExpression,
  compileExpression,
  type ExpressionTarget,
} from '../expressions/compile.ts'
import type { ObjectField } from '../kinds/validation/field.ts'

const PATCH_TYPES = {
  ApplyConfiguration: { field: 'applyConfiguration', other: 'jsonPatch', type: 'Object' },
  JSONPatch: { field: 'jsonPatch', other: 'applyConfiguration', type: 'list(JSONPatch)' },
}

export type PolicyMutation = AdmissionExpression & { patchType: keyof typeof PATCH_TYPES }

/** The mutations of a policy. What the API server refuses is added to the list's errors. */
export function compileMutations(list: ObjectField, target: ExpressionTarget): PolicyMutation[] {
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
