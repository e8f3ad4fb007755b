import { TEMPLATE_PATHS } from '../../admission/workloads.ts'
import type { Node } from '../../cel/ast.ts'
import { walk } from '../../cel/tree.ts'
import { type BuiltInResource, getResourceSchema } from '../../schema/built-in.ts'
import type { TypeSchema } from '../../schema/types.ts'
import { ANY, findFieldReads, startsWith } from '../field-reads.ts'
import type { CompiledPolicy, ResourceRule } from '../types.ts'
import { listNamedResources, mayNameCustom } from './resource-rules.ts'

/** A field that an expression names, and that none of the matched kinds has. */
export interface UnknownField {
  /** The path from the object's root to the unknown name. */
  path: readonly string[]
  /** The fields that do exist at that level. */
  known: readonly string[]
  /** The path of the Pod template, if the field is one of the Pod's spec. */
  inTemplate?: readonly string[] | undefined
  /** Where the expression names it, in UTF-16 units. */
  offset: number
}

/** The resources that rules match. Undefined if one of them may be a custom resource, which has any field. */
export function listMatchedResources(
  rules: readonly ResourceRule[],
): BuiltInResource[] | undefined {
  const lists = rules.flatMap(({ apiGroups, resources }) =>
    resources.map((entry) =>
      mayNameCustom(apiGroups, entry) ? [] : listNamedResources(apiGroups, entry),
    ),
  )
  return lists.length === 0 || lists.some(({ length }) => length === 0) ? undefined : lists.flat()
}

/**
 * The unknown fields that each of a policy's expressions selects with a dot. One in brackets is
 * left alone, which is the way to read a field of a newer Kubernetes.
 */
export function findUnknownReads(
  asts: readonly Node[],
  variables: CompiledPolicy['variables'],
  resources: readonly BuiltInResource[],
): UnknownField[][] {
  const schemas = resources.map(getResourceSchema)
  const reads = asts.map((ast) =>
    findFieldReads(ast, variables)
      .filter(({ path: [root] }) => root === 'object' || root === 'oldObject')
      .map(({ path: [, ...path] }) => ({ path, unknown: findUnknown(schemas, path) })),
  )
  const found = reads.flat().flatMap(({ path, unknown }) => (unknown ? [] : [toPodPath(path)]))
  // An expression for both Pods and workloads reads the same field at each kind's path, even for
  // kinds that the policy does not match. It is enough that one of those paths exists.
  const isForOtherKind = (path: readonly string[]) =>
    found.some((each) => startsWith(each, toPodPath(path)))
  return asts.map((ast, index) =>
    (reads[index] ?? []).flatMap(({ path, unknown }) => {
      if (unknown === undefined || isForOtherKind(path)) return []
      const offset = findSelection(ast, unknown.path.at(-1))
      const inTemplate = TEMPLATE_PATHS.find(
        (each) => path[0] === 'spec' && !findUnknown(schemas, [...each, ...unknown.path]),
      )
      return offset === undefined ? [] : { ...unknown, inTemplate, offset }
    }),
  )
}

/** The unknown fields that the literals of an apply configuration set. */
export function findUnknownWrites(
  ast: Node,
  resources: readonly BuiltInResource[],
): UnknownField[] {
  const schemas = resources.map(getResourceSchema)
  const found: UnknownField[] = []
  walk(ast, (node) => {
    if (node.k !== 'struct') return
    const [root, ...parent] = node.name.split('.')
    for (const { name, value } of root === 'Object' ? node.fields : []) {
      const unknown = findUnknown(schemas, [...parent, name], true)
      if (unknown) found.push({ ...unknown, offset: value.pos[0] })
    }
  })
  return found
}

/**
 * Follows a path through all schemas at once, and returns the first step that none of them has.
 * `skipsItems` is for the type name of an object literal, which has no steps for list items.
 */
function findUnknown(
  roots: readonly TypeSchema[],
  path: readonly string[],
  skipsItems = false,
): Omit<UnknownField, 'offset'> | undefined {
  let schemas = roots
  for (const [at, step] of path.entries()) {
    if (skipsItems) schemas = schemas.map((each) => (each.type === 'list' && each.items) || each)
    const next = schemas.flatMap((schema) => listMembers(schema, step))
    if (next.length === 0) {
      const known = [...new Set(schemas.flatMap(({ fields }) => [...(fields?.keys() ?? [])]))]
      return { path: path.slice(0, at + 1), known }
    }
    // The kinds of workloads share the schema of their Pod template.
    schemas = [...new Set(next)]
  }
  return undefined
}

const ANYTHING: TypeSchema = { type: 'any' }

function listMembers({ type, fields, items }: TypeSchema, step: string): TypeSchema[] {
  if (step === ANY || type === 'map') return [items ?? ANYTHING]
  // In a list of scalars, the step is the value that `in` looks for, not a field name.
  if (type === 'any' || fields?.size === 0 || items?.type === 'scalar') return [ANYTHING]
  const member = fields?.get(step)
  return member ? [member] : []
}

/** The path in a Pod that corresponds to one at or below a workload's template. */
function toPodPath(path: readonly string[]): readonly string[] {
  const template = TEMPLATE_PATHS.find((each) => startsWith(path, each) || startsWith(each, path))
  return template === undefined || path.join() === 'spec' ? path : path.slice(template.length)
}

/** The end of the first operand that the field is selected from. */
function findSelection(ast: Node, field: string | undefined): number | undefined {
  const offsets: number[] = []
  walk(ast, (node) => {
    if (node.k === 'select' && node.field === field) offsets.push(node.operand.pos[1])
    if (node.k !== 'call' || node.fn !== '_?._') return
    const [operand, key] = node.args
    if (operand && key?.k === 'const' && 'string' in key.value && key.value.string === field)
      offsets.push(operand.pos[1])
  })
  return offsets[0]
}
