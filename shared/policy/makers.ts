import { allChainsOf } from '../cel/chains.ts'
import type { CheckedExpression } from '../cel/types.ts'
import type { CompiledException, CompiledPolicy } from './types.ts'

/** Labels that controllers give their Pods beside those of the template; some also behind a prefix such as `batch.kubernetes.io/`. */
const ADDED_LABELS =
  /pod-template-(hash|generation)|controller-(revision-hash|uid)|job-(name|completion-index)|kubernetes\.io\/pod-(name|index)/

type Expressions = readonly { expression: CheckedExpression }[]

/**
 * True where a policy may let a Pod pass because a controller made it, in a way that no trial with a template shows. Such a policy relies on its
 * verdict about the workload, whoever owns that.
 */
export function mayTrustControllers(policy: CompiledPolicy): boolean {
  const { matchConditions, exceptions, images, variables, validations, attestors } = policy
  const judging = [
    ...images,
    ...variables,
    ...validations,
    ...attestors.flatMap((each) => (each.kind === 'unresolved' ? each.expressions : [])),
  ]
  const all = [
    ...judging,
    ...matchConditions,
    ...exceptions.flatMap((each) => each.matchConditions),
  ]
  const texts = [
    JSON.stringify(policy.matchConstraints.objectSelector ?? {}),
    ...all.map(({ expression }) => expression.source),
  ]
  return readsMaker(judging) || texts.some((text) => ADDED_LABELS.test(text))
}

/** The exceptions that go by who makes or owns an object. */
export function exceptionsByMaker({ exceptions }: CompiledPolicy): CompiledException[] {
  return exceptions.filter(({ matchConditions }) => readsMaker(matchConditions))
}

function readsMaker(expressions: Expressions): boolean {
  return expressions.some(
    ({ expression: { ast, source } }) =>
      source.includes('ownerReferences') ||
      allChainsOf(ast, 'request').some(
        ({ steps: [first] }) => (first?.key ?? 'userInfo') === 'userInfo',
      ),
  )
}
