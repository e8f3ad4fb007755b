import { sha256, toHex, utf8 } from '../../bytes.ts'
import { objectAt, objectsAt, stringAt } from '../../json/fields.ts'
import { canonicalJson, isJsonObject, type JsonObject } from '../../json.ts'
import type { CompiledPolicy } from '../types.ts'

// A CRD among the policies tells an apply configuration how the lists of its kind are merged.

export function isDefinition(value: Record<string, unknown>): value is JsonObject {
  return value.apiVersion === 'apiextensions.k8s.io/v1' && value.kind === 'CustomResourceDefinition'
}

export function needsDefinition(
  { mutations = [], matchConstraints }: CompiledPolicy,
  definition: JsonObject,
): boolean {
  const has = (list: readonly string[], ...path: string[]) =>
    list.some((each) =>
      ['*', stringAt(definition, 'spec', ...path)].includes(each.split('/')[0] ?? ''),
    )
  return (
    mutations.some(({ patchType }) => patchType === 'ApplyConfiguration') &&
    matchConstraints.resourceRules.some(
      (rule) => has(rule.apiGroups, 'group') && has(rule.resources, 'names', 'plural'),
    )
  )
}

/** Attaches the schemas that a policy needs. They become part of its hash, because its results depend on them. */
export async function withSchemas(
  policy: CompiledPolicy,
  definitions: readonly JsonObject[],
): Promise<CompiledPolicy> {
  const entries = definitions
    .filter((each) => needsDefinition(policy, each))
    .flatMap(({ spec }) =>
      objectsAt(spec, 'versions').map((version) => [
        `${stringAt(spec, 'group')}/${stringAt(version, 'name')}/${stringAt(spec, 'names', 'kind')}`,
        keepStructure(objectAt(version, 'schema', 'openAPIV3Schema')),
      ]),
    )
  if (entries.length === 0) return policy
  const schemas: Record<string, JsonObject> = Object.fromEntries(entries)
  return {
    ...policy,
    schemas,
    hash: toHex(await sha256(utf8(canonicalJson([policy.hash, schemas])))),
  }
}

/** Descriptions and validation rules are most of a CRD, and a merge needs neither. */
function keepStructure({
  description: _,
  'x-kubernetes-validations': __,
  ...schema
}: JsonObject): JsonObject {
  const { properties, items, additionalProperties: others } = schema
  const fields = Object.entries(objectAt(properties)).map(([name, each]) => [
    name,
    keepStructure(objectAt(each)),
  ])
  return {
    ...schema,
    ...(fields.length > 0 && { properties: Object.fromEntries(fields) }),
    ...(isJsonObject(items) && { items: keepStructure(items) }),
    ...(isJsonObject(others) && { additionalProperties: keepStructure(others) }),
  }
}
