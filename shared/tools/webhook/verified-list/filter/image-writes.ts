import { CONTAINER_LISTS } from '../../../../admission/workloads.ts'
import type { Node, StructNode } from '../../../../cel/ast.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'

/** The fields of a Pod that hold images further down. */
const HOLDERS: ReadonlySet<string> = new Set(['spec', 'volumes', ...CONTAINER_LISTS])
const IMAGE_FIELDS: ReadonlySet<string> = new Set(['image', 'reference'])

/** The placeholder for a part of a JSON pointer or map key that is not a string literal. */
const COMPUTED = '\uffff'

/** True unless it is certain from a MutatingPolicy's expressions that it changes no image. */
export function mayWriteImages({ mutations = [] }: CompiledPolicy): boolean {
  return mutations.some(({ expression }) => mayHoldImage(expression.ast, []))
}

/** `harmless` has the variables of macros whose values are known to hold no image. */
function mayHoldImage(node: Node, harmless: readonly string[]): boolean {
  const inAny = (nodes: readonly Node[]) => nodes.some((each) => mayHoldImage(each, harmless))
  const inField = (name: string, value: Node) =>
    name.includes(COMPUTED) || IMAGE_FIELDS.has(name) || (HOLDERS.has(name) && inAny([value]))
  switch (node.k) {
    case 'const':
      return false
    case 'ident':
      return !harmless.includes(node.name)
    case 'list':
      return inAny(node.elements)
    case 'map':
      return node.entries.some(({ key, value }) => inField(readText(key), value))
    case 'struct':
      return node.name === 'JSONPatch'
        ? mayPatchImage(node, harmless)
        : node.fields.some(({ name, value }) => inField(name, value))
    case 'call':
      if (node.fn === '_?_:_') return inAny(node.args.slice(1))
      if (node.fn === 'flatten' && node.target) return inAny([node.target])
      return !['_+_', 'dyn'].includes(node.fn) || inAny(node.args)
    case 'fold': {
      const outer = harmless.filter((name) => name !== node.iterVar && name !== node.iterVar2)
      const inner = [node.step, node.result]
      return (
        inAny([node.accuInit]) || inner.some((each) => mayHoldImage(each, [...outer, node.accuVar]))
      )
    }
    default:
      return true
  }
}

function mayPatchImage({ fields }: StructNode, harmless: readonly string[]): boolean {
  const find = (wanted: string) => fields.find(({ name }) => name === wanted)?.value
  const [path, value] = [find('path'), find('value')]
  const keys = (path ? readText(path) : '').split('/')
  const mayBeImage = (key: string) => key.includes(COMPUTED) || IMAGE_FIELDS.has(key)
  const leadsElsewhere = (key: string) =>
    !(mayBeImage(key) || HOLDERS.has(key) || /^(\d*|-)$/.test(key))
  if (keys.some(leadsElsewhere)) return false
  if (keys.some(mayBeImage) || find('from')) return true
  return value !== undefined && mayHoldImage(value, harmless)
}

/** The text of a literal, or of literals and other values that are joined by `+`. */
function readText(node: Node): string {
  if (node.k === 'const' && 'string' in node.value) return node.value.string
  return node.k === 'call' && node.fn === '_+_' ? node.args.map(readText).join('') : COMPUTED
}
