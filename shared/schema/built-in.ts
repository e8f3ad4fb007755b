import type { GroupVersionKind } from '../admission/types.ts'
import { schemaOfType } from './go/schema.ts'
import { parseTypes } from './go/types.ts'
import { RESOURCES, TYPES } from './table.ts'
import type { TypeSchema } from './types.ts'

export const builtInType = parseTypes(TYPES)

/** The Go type of each kind, by `apiVersion Kind`. They are the fifth and sixth words of a resource's line. */
const TYPE_NAMES = new Map(
  RESOURCES.split('\n').map((line) => {
    const [apiVersion, type = ''] = line.split(' ').slice(4)
    return [`${apiVersion} ${type.slice(type.indexOf('.') + 1)}`, type]
  }),
)

/** Undefined for a custom kind, and for a kind that is newer than the table. */
export function findBuiltInSchema({
  group,
  version,
  kind,
}: GroupVersionKind): TypeSchema | undefined {
  const name = TYPE_NAMES.get(`${group && `${group}/`}${version} ${kind}`)
  return name === undefined ? undefined : schemaOfType(builtInType(name))
}

export function isBuiltInGroup(group: string): boolean {
  return group === '' || [...TYPE_NAMES.keys()].some((key) => key.startsWith(`${group}/`))
}

/** The schemas of all versions of a resource, which is named as in a rule. None for a custom one. */
export function listResourceSchemas(group: string, resource: string): TypeSchema[] {
  return RESOURCES.split('\n').flatMap((line) => {
    const [apiVersion = '', name, , , , type = ''] = line.split(' ')
    const isNamed = name === resource && (apiVersion.split('/').at(-2) ?? '') === group
    return isNamed ? schemaOfType(builtInType(type)) : []
  })
}
