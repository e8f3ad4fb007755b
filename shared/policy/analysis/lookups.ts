import type { CallNode, Node } from '../../cel/ast.ts'
import { walk } from '../../cel/tree.ts'
import { expressionsIn } from '../outside.ts'
import type { CompiledPolicy } from '../types.ts'

/** A call of `resource.Get` or `resource.List`. A field is undefined if a request decides it. */
export interface Lookup {
  /** Where in the policy: `spec.validations[0].expression`. */
  path: string
  verb: 'get' | 'list'
  apiVersion: string | undefined
  /** The plural name, unless the call names the `kind` through `resource.ToGVR`. */
  resource: string | undefined
  kind: string | undefined
  /** Empty for all namespaces, or a cluster-scoped resource. */
  namespace: string | undefined
  name: string | undefined
}

const OVERLOAD =
  /^(?<namespaced>namespaced_)?(?:resource_(?<verb>get|list)|list_resources)_(?<gvr>gvr)?/

/** What a policy and its exceptions read from the cluster, as far as their text tells. */
export function listLookups(policy: CompiledPolicy): Lookup[] {
  const lookups: Lookup[] = []
  for (const { path, expression } of expressionsIn(policy)) {
    walk(expression.ast, (node) => {
      const lookup = node.k === 'call' ? readCall(node, policy) : undefined
      if (lookup !== undefined) lookups.push({ path, ...lookup })
    })
  }
  return lookups
}

function readCall(call: CallNode, policy: CompiledPolicy): Omit<Lookup, 'path'> | undefined {
  const overloads = (call.overloads ?? [])
    .map((id) => OVERLOAD.exec(id)?.groups)
    .filter((groups) => groups !== undefined)
  const [overload] = overloads
  if (overload === undefined) return undefined
  const text = (node: Node | undefined) => {
    const value = resolveVariable(node, policy)
    return value?.k === 'const' && 'string' in value.value ? value.value.string : undefined
  }
  const first = resolveVariable(call.args[0], policy)
  const toGvr = first?.k === 'call' && /^toGVR$/i.test(first.fn) ? first : undefined
  const isByKind = toGvr !== undefined || overloads.every(({ gvr }) => gvr !== undefined)
  const rest = call.args.slice(isByKind ? 1 : 2).map(text)
  const [namespace, name] = overload.namespaced ? [policy.namespace, ...rest] : rest
  const verb = overload.verb === 'get' ? 'get' : 'list'
  return {
    verb,
    apiVersion: text(isByKind ? toGvr?.args[0] : first),
    resource: isByKind ? undefined : text(call.args[1]),
    kind: text(toGvr?.args[1]),
    namespace,
    name: verb === 'get' ? name : undefined,
  }
}

/** Follows `variables.NAME` to its expression. A variable can name only earlier ones. */
export function resolveVariable(
  node: Node | undefined,
  { variables }: Pick<CompiledPolicy, 'variables'>,
): Node | undefined {
  const isVariable =
    node?.k === 'select' && node.operand.k === 'ident' && node.operand.name === 'variables'
  if (!isVariable) return node
  const variable = variables.find(({ name }) => name === node.field)
  return resolveVariable(variable?.expression.ast, {
    variables: variables.filter((each) => each !== variable),
  })
}
