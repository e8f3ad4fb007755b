import { findAllChains } from '../cel/chains.ts'
import type { CheckedExpression } from '../cel/types.ts'
import type { CompiledException, CompiledPolicy } from './types.ts'

/** Labels that controllers give their Pods beside those of the template; some also behind a prefix such as `batch.kubernetes.io/`. */
const ADDED_LABELS =
  /pod-template-(hash|generation)|controller-(revision-hash|uid)|job-(name|completion-index)|kubernetes\.io\/pod-(name|index)/

type Expressions = readonly { expression: CheckedExpression }[]

/** Caches `mayTrustControllers`, which the engine calls for every owned workload. */
const known = new WeakMap<CompiledPolicy, boolean>()

/**
 * True if a policy may pass a Pod because a controller created it, in a way that evaluating the
 * template would not reveal. Such a policy must evaluate the workload itself, even if it has an owner.
 */
export function mayTrustControllers(policy: CompiledPolicy): boolean {
  const answer = known.get(policy) ?? readsControllers(policy)
  known.set(policy, answer)
  return answer
}

function readsControllers(policy: CompiledPolicy): boolean {
  const { matchConditions, images, variables, validations, attestors } = policy
  const deciding = [
    ...images,
    ...variables,
    ...validations,
    ...attestors.flatMap((each) => (each.kind === 'unresolved' ? each.expressions : [])),
  ]
  const texts = [
    JSON.stringify(policy.matchConstraints.objectSelector ?? {}),
    ...[...deciding, ...matchConditions].map(({ expression }) => expression.source),
  ]
  return readsCreator(deciding) || texts.some((text) => ADDED_LABELS.test(text))
}

/**
 * The exceptions whose conditions read an object's creator or owner. One that reads only labels is
 * not among them: whoever writes a template can set any label, and so claim that exception anyway.
 */
export function exceptionsByCreator({ exceptions }: CompiledPolicy): CompiledException[] {
  return exceptions.filter(({ matchConditions }) => readsCreator(matchConditions))
}

function readsCreator(expressions: Expressions): boolean {
  return expressions.some(
    ({ expression: { ast, source } }) =>
      source.includes('ownerReferences') ||
      findAllChains(ast, 'request').some(
        ({ steps: [first] }) => (first?.key ?? 'userInfo') === 'userInfo',
      ),
  )
}
