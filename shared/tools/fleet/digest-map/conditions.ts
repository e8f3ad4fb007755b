import type { Node } from '../../../cel/ast.ts'
import { equals } from '../../../cel/run/equality.ts'
import type { Activation } from '../../../cel/run/frame.ts'
import { planWith } from '../../../cel/run/plan/planner.ts'
import type { CheckedExpression } from '../../../cel/types.ts'
import { CEL_POLICY_COST } from '../../../limits/cel.ts'
import { isDecidedByCreation } from '../../../policy/analysis/creation.ts'
import { findFieldReads } from '../../../policy/analysis/field-reads.ts'
import { isExpired } from '../../../policy/exemption.ts'
import { listDigests } from '../../../policy/may-pin.ts'
import { loadRuntime, planOptions, type Runtime } from '../../../policy/prepare.ts'
import { matchesLabels, NAMESPACE_NAME_LABEL, onlyName } from '../../../policy/selector.ts'
import {
  type CompiledCondition,
  type CompiledException,
  type CompiledPolicy,
  type PlannedExpression,
  policyKey,
} from '../../../policy/types.ts'
import type { MappedTag } from '../../webhook/digest-map/format.ts'
import type { DenyingPolicy, ImageList } from '../../webhook/verified-list/lists.ts'
import { findImageReads, IMAGE_VARIABLE } from './image-reads.ts'

// The API server writes the map's digests before it evaluates the conditions of validate, and mutate
// is not there to look at the name as written. So the map must not have a tag whose digest could take a
// Pod out of a denying policy, even if the Pods of the last refresh would pass that policy.

/** A match condition or an extractor by which a digest may take a Pod out of a denying policy. */
export interface ChangedCondition {
  policy: CompiledPolicy
  /** What a message calls it, as in `match condition releases of policy signed`. */
  description: string
}

/** Returns undefined if the tag may be mapped to this digest. */
export type ConditionFinder = (line: Omit<MappedTag, 'owner'>) => ChangedCondition | undefined

/** @param now epoch milliseconds */
export async function createConditionFinder(
  lists: readonly ImageList[],
  now: number,
): Promise<ConditionFinder> {
  const mapped = lists.find(({ digestMap }) => digestMap)
  const isInForce = (each: CompiledException) =>
    (mapped?.exceptions?.has(each.name) ?? true) && !isExpired(each, now)
  const all = await Promise.all((mapped?.denying ?? []).map((each) => listWatched(each, isInForce)))
  const watched = all.flat()
  return (line) => watched.find((each) => each.mayTakeOut(line))
}

interface Watched extends ChangedCondition {
  mayTakeOut: (line: Omit<MappedTag, 'owner'>) => boolean
}

/** Lists those of a policy's conditions and extractors that read the names of images. */
async function listWatched(
  { policy, selectors }: DenyingPolicy,
  isInForce: (exception: CompiledException) => boolean,
): Promise<Watched[]> {
  const runtime = await loadRuntime(policy)
  // The labels of a namespace can change before the next refresh.
  const selector = onlyName(selectors.namespaceSelector ?? {})
  const watch = (
    role: Role,
    { name, expression }: CompiledCondition,
    exception?: CompiledException,
  ): Watched[] => {
    const mayChange = createChangeTest(expression, role, runtime)
    if (mayChange === undefined) return []
    const own = exception?.matchConditions ?? []
    const limits = [...policy.matchConditions, ...own].flatMap((each) =>
      listNamespaceTests(each.expression, runtime),
    )
    // An exception that spells out a digest is meant for the pinned name.
    const meant = listDigests([
      ...(exception?.images ?? []),
      ...own.map((each) => each.expression.source),
    ])
    const mayTakeOut: Watched['mayTakeOut'] = ({ namespace, tag, digest }) =>
      (policy.namespace ?? namespace) === namespace &&
      matchesLabels(selector, { [NAMESPACE_NAME_LABEL]: namespace }) &&
      limits.every((mayHold) => mayHold(namespace)) &&
      !meant.includes(digest) &&
      mayChange(tag, `${tag}@${digest}`)
    const what = role === 'extractor' ? 'extractor' : 'match condition'
    const owner = exception ? `exception ${exception.name}` : `policy ${policyKey(policy)}`
    return [{ policy, description: `${what} ${name} of ${owner}`, mayTakeOut }]
  }
  return [
    ...policy.matchConditions.flatMap((each) => watch('policy', each)),
    ...policy.images.flatMap((each) => watch('extractor', each)),
    ...policy.exceptions
      .filter(isInForce)
      .flatMap((own) => own.matchConditions.flatMap((each) => watch('exception', each, own))),
  ]
}

/** A Pod leaves a policy if the policy's condition turns false, an exception's true, or an extractor changes. */
type Role = 'policy' | 'exception' | 'extractor'

/** Returns the test whether a digest may change the expression in that way. Undefined if none can. */
function createChangeTest(expression: CheckedExpression, role: Role, runtime: Runtime) {
  const plan = (ast: Node) => planPart(expression, ast, runtime)
  const isFixed = (part: Node) => {
    const program = plan(part)
    return program !== undefined && isDecidedByCreation(program)
  }
  const reads = findImageReads(expression.ast, { isFixed, isExtractor: role === 'extractor' })
  if (reads?.length === 0) return undefined
  const planned = reads?.map(({ ast, sign }) => ({ program: plan(ast), sign }))
  return (tag: string, pinned: string): boolean =>
    planned?.some(({ program, sign }) => {
      const [before, after] = [tag, pinned].map((image) =>
        evaluate(program, { [IMAGE_VARIABLE]: image }),
      )
      if (before === undefined || after === undefined) return true
      const turnsTrue = after === sign > 0
      return equals(before, after) !== true && (sign === 0 || turnsTrue === (role === 'exception'))
    }) ?? true
}

const NAMESPACE_PATHS = ['namespace', 'object.metadata.namespace']

/** Returns a test for each operand of a condition's `&&` that reads only the name of the namespace. */
function listNamespaceTests(expression: CheckedExpression, runtime: Runtime) {
  const split = (node: Node): Node[] =>
    node.k === 'call' && node.fn === '_&&_' ? node.args.flatMap(split) : [node]
  return split(expression.ast)
    .filter((ast) =>
      findFieldReads(ast, []).every(({ path }) => NAMESPACE_PATHS.includes(path.join('.'))),
    )
    .map((ast) => planPart(expression, ast, runtime))
    .map((program) => (namespace: string) => {
      const object = { metadata: { namespace } }
      return evaluate(program, { object, request: { namespace, object } }) !== false
    })
}

function planPart(whole: CheckedExpression, ast: Node, runtime: Runtime) {
  const result = planWith({ ...whole, ast }, planOptions(runtime))
  return result.ok ? result.program : undefined
}

/** An error gives undefined. That includes every lookup, since there is no host. */
function evaluate(program: PlannedExpression | undefined, activation: Activation) {
  const result = program?.evaluate(activation, { budget: { limit: CEL_POLICY_COST, spent: 0 } })
  return result?.kind === 'value' ? result.value : undefined
}
