import { walk } from '#shared/cel/tree.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { everyExpression } from '#shared/policy/prepare.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { listResourceSchemas } from '#shared/schema/built-in.ts'
import type { TypeSchema } from '#shared/schema/types.ts'
import { findUnverifiedRewrites } from '#shared/tools/fleet/rewrites.ts'

/** Finds the mistakes in MutatingPolicies that compile, and otherwise show only at admission. */
export async function findMutationNotes(all: readonly CompiledPolicy[]): Promise<Diagnostic[]> {
  const unknown = all
    .filter(({ mutations, autogen }) => mutations && !autogen)
    .flatMap((policy) => findUnknownFields(policy).map((message) => ({ policy, message })))
  const found = [...unknown, ...(await findUnverifiedRewrites(all, Date.now()))]
  return found.map(({ policy, message }) => ({
    path: `${policy.source}:1`,
    field: 'spec.mutations',
    message,
  }))
}

/** A policy on a wildcard or a custom resource may mean any field, and so may a JSON patch. */
function findUnknownFields(policy: CompiledPolicy): string[] {
  if (policy.mutations?.some(({ patchType }) => patchType === 'JSONPatch')) return []
  const schemas = policy.matchConstraints.resourceRules.flatMap(({ apiGroups, resources }) =>
    apiGroups.flatMap((group) => resources.map((name) => listResourceSchemas(group, name))),
  )
  if (schemas.some(({ length }) => length === 0)) return []
  const unknown: string[] = []
  for (const { ast } of everyExpression(policy)) {
    walk(ast, (node) => {
      if (node.k !== 'struct') return
      for (const { name } of node.fields) {
        const [root, ...path] = [...node.name.split('.'), name]
        if (root === 'Object' && !schemas.flat().some((schema) => hasField(schema, path)))
          unknown.push(path.join('.'))
      }
    })
  }
  return unknown.map(
    (path) =>
      `no matched kind has the field ${path}, so setting it is an error at admission; correct the name, or set a newer field with a JSONPatch`,
  )
}

/** The name of a literal leaves out the items of lists. */
function hasField({ type, fields, items }: TypeSchema, path: readonly string[]): boolean {
  const [name, ...rest] = path
  if (type === 'list' && items) return hasField(items, path)
  if (name === undefined || items !== undefined || !fields?.size) return true
  const member = fields.get(name)
  return member !== undefined && hasField(member, rest)
}
