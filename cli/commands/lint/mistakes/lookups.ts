import type { CallNode } from '#shared/cel/ast.ts'
import { walk } from '#shared/cel/tree.ts'
import { resolveVariable } from '#shared/policy/analysis/lookups.ts'
import { expressionsIn } from '#shared/policy/outside.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { BUILT_IN_RESOURCES } from '#shared/schema/built-in.ts'
import { type Mistake, readText } from './mistake.ts'

/** The overloads whose first two arguments are an apiVersion and a resource. */
const BY_RESOURCE = /^(namespaced_)?resource_(get|list)_string_/
/** The overloads of `resource.ToGVR`, which takes an apiVersion and a kind. */
const BY_KIND = /^convert_to_gvr_/

/** Finds the lookups that name a kind in place of a resource, or a resource in place of a kind. */
export function findLookupMistakes(policy: CompiledPolicy): Mistake[] {
  const found: Mistake[] = []
  for (const { expression } of expressionsIn(policy)) {
    if (!expression.needs.includes('resource')) continue
    walk(expression.ast, (node) => {
      if (node.k !== 'call') return
      const message = explainCall(node, policy)
      const [offset] = (node.args[1] ?? node).pos
      if (message !== undefined) found.push({ message, at: { expression, offset } })
    })
  }
  return found
}

function explainCall({ fn, args, overloads = [] }: CallNode, policy: CompiledPolicy) {
  const [apiVersion, name] = args.map((each) => readText(resolveVariable(each, policy)))
  if (apiVersion === undefined || name === undefined) return undefined
  const group = apiVersion.split('/').at(-2) ?? ''
  const builtIn = BUILT_IN_RESOURCES.find(
    (each) =>
      each.group === group &&
      each.subresource === '' &&
      [each.kind.toLowerCase(), each.resource].includes(name.toLowerCase()),
  )
  const failure = `so the lookup of ${JSON.stringify(name)} fails`
  if (overloads.some((id) => BY_KIND.test(id))) {
    return builtIn && builtIn.kind !== name
      ? `resource.${fn} takes a kind, ${failure}: write "${builtIn.kind}"`
      : undefined
  }
  const resource = builtIn?.resource ?? name.toLowerCase()
  if (resource === name || !overloads.some((id) => BY_RESOURCE.test(id))) return undefined
  const advice = builtIn
    ? `"${resource}"`
    : 'the name that kubectl api-resources shows for this kind'
  return `resource.${fn} takes the plural name of a resource in lower case and not a kind, ${failure}: write ${advice}`
}
