import type { GroupVersionKind, GroupVersionResource } from '../admission/types.ts'
import { schemaOfType } from './go/schema.ts'
import { parseTypes } from './go/types.ts'
import { RESOURCES, TYPES } from './table.ts'
import type { TypeSchema } from './types.ts'

export const builtInType = parseTypes(TYPES)

/** One version of a resource or subresource that the API server has built in. */
export interface BuiltInResource extends GroupVersionResource {
  /** Empty for the resource itself. */
  subresource: string
  isNamespaced: boolean
  verbs: readonly string[]
  /** The kind of its objects. That of a subresource may be in another group. */
  kind: string
  kindApiVersion: string
  /** The kind's Go type, such as `autoscaling/v1.Scale`. */
  typeName: string
  /** The first minor version of Kubernetes that has the kind in this version. */
  since: number
}

export const BUILT_IN_RESOURCES: readonly BuiltInResource[] = RESOURCES.trim()
  .split('\n')
  .map(parseResource)

function parseResource(line: string): BuiltInResource {
  const [apiVersion = '', name = '', scope, verbs = '', kindApiVersion = '', typeName = '', since] =
    line.split(' ')
  const [version = '', group = ''] = apiVersion.split('/').reverse()
  const [resource = '', subresource = ''] = name.split('/')
  return {
    group,
    version,
    resource,
    subresource,
    isNamespaced: scope === 'Namespaced',
    verbs: verbs.split(','),
    kind: typeName.slice(typeName.indexOf('.') + 1),
    kindApiVersion,
    typeName,
    since: Number(since),
  }
}

/** The Go type of each kind, by `apiVersion Kind`. */
const TYPE_NAMES = new Map(
  BUILT_IN_RESOURCES.map((each) => [`${each.kindApiVersion} ${each.kind}`, each.typeName]),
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
  return BUILT_IN_RESOURCES.some((each) => each.group === group)
}

export function getResourceSchema({ typeName }: BuiltInResource): TypeSchema {
  return schemaOfType(builtInType(typeName))
}
