import type { Node } from '../cel/ast.ts'
import { isVariables, walk } from '../cel/tree.ts'
import { COUNTS } from '../policy/host-functions.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import { type Evaluate, listCases } from './evaluate-cases.ts'
import { createPass } from './host-calls/call-cache.ts'
import type { Pass } from './host-calls/types.ts'

// `||` and `exists` go on after a count that is not known, and so verify images that they would
// not have reached with it. If `required` took that evidence, a seal or an outage would admit a Pod
// that is otherwise denied.

/** The most combinations of unknown signatures that are tried. It is enough for all those of six signatures. */
const MAX_CASES = 64

const stopping = new WeakMap<CompiledPolicy, boolean>()

/** The images of a passing policy that it does not verify for some value of its unknown counts. */
export function listUnreached(
  policy: CompiledPolicy,
  first: Pass,
  images: readonly string[],
  peek: Evaluate,
): string[] {
  if (!policy.required || !mayStopEarly(policy)) return []
  let reached = new Set(images)
  const run: Evaluate = (pass, options) => {
    pass.signed = new Set()
    const result = peek(pass, options)
    // The cases share one budget, and a case that it cuts short does not show what the policy reaches.
    const { spent = 0, limit = 0 } = options?.budget ?? {}
    if (spent <= limit) reached = reached.intersection(pass.signed)
    return result
  }
  const isUnknown = first.hasWaited || first.hasSkipped || first.doubt !== undefined
  run(createPass({ assume: () => false, follows: 'payloads' }))
  if (isUnknown) run(createPass({ assume: () => true, follows: 'payloads' }))
  // A warm Pod's usual policy, with one `||` for each image, is spared the cases between those two.
  if (isUnknown && (first.doubt !== undefined || !policy.moreNeverHurts))
    listCases(policy, run).take(MAX_CASES).toArray()
  return images.filter((image) => !reached.has(image))
}

/** False if the validations pass only after each of their counts, as with `all` and `&&` alone. */
function mayStopEarly(policy: CompiledPolicy): boolean {
  let mayStop = stopping.get(policy)
  if (mayStop !== undefined) return mayStop
  mayStop = false
  for (const each of [...policy.variables, ...policy.validations]) {
    walk(each.expression.ast, (node, ancestors) => {
      const isCount = node.k === 'call' && COUNTS.has(node.fn)
      if (!isCount && !isVariables(node)) return
      mayStop ||= ancestors.some((branch, at) => {
        const above = ancestors.slice(0, at)
        // The step of `filter` is a condition too, which is evaluated for every item.
        if (isCall(branch, '_?_:_')) return above.at(-1)?.k !== 'fold'
        if (!isCall(branch, '_&&_')) return isCall(branch, '_||_')
        return (
          'name' in each || !above.every((outer) => outer.k === 'fold' || isCall(outer, '_&&_'))
        )
      })
    })
  }
  stopping.set(policy, mayStop)
  return mayStop
}

function isCall(node: Node, fn: string): boolean {
  return node.k === 'call' && node.fn === fn
}
