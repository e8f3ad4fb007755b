import type { CheckedExpression } from '../../cel/types.ts'
import { remember } from '../../remember.ts'
import { IMAGE_CALLS } from '../host-functions.ts'
import { everyExpression, loadRuntime, preparePolicy } from '../prepare.ts'
import type { CompiledPolicy } from '../types.ts'
import { pathsIn, readByException } from '../update/affected.ts'
import { isDecidedByCreation } from './creation.ts'
import { listLogic } from './evidence.ts'
import { listsImageVolumes } from './image-volumes.ts'
import type { ListedPolicy } from './members.ts'
import { Monotonicity } from './monotonicity.ts'
import { CREATION_INPUT, exceptionsInput, imagesInput } from './review-input.ts'
import { FAILS, isMonotone, opaque, type Summary } from './summary.ts'
import { findTimeUses } from './time.ts'

/**
 * Something that a policy's verdict on a new Pod depends on, beside its images and the name of its
 * namespace.
 * - `field`: another part of the Pod or of the request.
 * - `outside`: the cluster, a service, the time or chance.
 * - `extractor`: images from elsewhere than containers and image volumes.
 * - `exception`: an exception could turn its pass into a failure.
 */
export interface ListNeed {
  kind: 'field' | 'outside' | 'extractor' | 'exception'
  /** Where in the policy: `spec.validations[0].expression`. */
  path: string
  /** What it reads there: `object.metadata.labels`, `time`. */
  what: string
}

/** The `needs` of expressions that depend on their arguments and on registries alone. */
const ABOUT_IMAGES: ReadonlySet<string> = new Set(['regex', 'yaml', 'gzip', ...IMAGE_CALLS.keys()])

/**
 * Lists the reasons why a policy that passes one Pod might fail another new Pod with the same
 * images in the same namespace. The list is empty if a pass always carries over. The first pass is
 * taken to be without exceptions and match conditions. Message expressions are ignored, since they
 * run only on a failure. A comparison with the time is no reason, since a refresh checks that it keeps
 * its result until the entry expires.
 */
export function listNeeds(policy: ListedPolicy): ListNeed[] {
  const needs = findNeedsOnce(policy)
  const isTime = ({ kind, what }: ListNeed) => kind === 'outside' && what === 'time'
  if (!needs.some(isTime) || findTimeUses(policy) === undefined) return [...needs]
  return needs.filter((need) => !isTime(need))
}

const findNeedsOnce = remember(findNeeds, (policy) => [
  ...listLogic(policy),
  policy.images.length,
  ...policy.images.flatMap(({ name, expression }) => [name, expression]),
  ...policy.attestors.flatMap((each, index) =>
    each.kind === 'unresolved'
      ? [index, ...each.expressions.map(({ expression }) => expression)]
      : [],
  ),
  findPartial(policy),
  ...policy.auditAnnotations.map(({ valueExpression }) => valueExpression),
])

/** An exception that does not skip the policy shortens the lists of `images`, and fills `exceptions`. */
function findPartial({ exceptions }: ListedPolicy): string | undefined {
  return exceptions.find((each) => each.images || each.allowedValues)?.name
}

function findNeeds(policy: ListedPolicy): ListNeed[] {
  const found = new Map<string, ListNeed>()
  const add = (kind: ListNeed['kind'], path: string, all: readonly string[]) => {
    for (const what of all) found.set(`${path}: ${what}`, { kind, path, what })
  }
  const addReads = (path: string, { needs }: CheckedExpression, missing: readonly string[]) => {
    add('field', path, missing)
    add(
      'outside',
      path,
      needs.filter((need) => !ABOUT_IMAGES.has(need)),
    )
  }
  const partial = findPartial(policy)
  const names = new Map(CREATION_INPUT)
    .set('images', imagesInput(policy.images.map(({ name }) => [name, 'workload'])))
    .set('exceptions', exceptionsInput('increasing'))
  const analysis = new Monotonicity(policy.variables, {
    names,
    onVariable: (index, missing) => {
      const variable = policy.variables[index]
      if (variable) addReads(`spec.variables[${index}].expression`, variable.expression, missing)
    },
  })
  const check = (path: string, expression: CheckedExpression, holds: (of: Summary) => boolean) => {
    const summary = analysis.of(expression.ast)
    addReads(path, expression, opaque([summary]).missing)
    if (!holds(summary)) add('exception', path, partial === undefined ? [] : [partial])
  }

  for (const [index, { name, expression }] of policy.images.entries()) {
    if (listsImageVolumes(expression)) continue
    const { missing } = opaque([analysis.of(expression.ast)])
    const isAboutImages = expression.needs.every((need) => ABOUT_IMAGES.has(need))
    if (missing.length > 0 || !isAboutImages)
      add('extractor', `spec.images[${index}].expression`, [name])
  }
  for (const [index, attestor] of policy.attestors.entries()) {
    if (attestor.kind !== 'unresolved') continue
    for (const [which, { expression }] of attestor.expressions.entries()) {
      const path = `spec.attestors[${index}].expressions[${which}].expression`
      check(path, expression, (each) => isMonotone(each, 'constant'))
    }
  }
  for (const [index, { expression }] of policy.validations.entries()) {
    const path = `spec.validations[${index}].expression`
    check(path, expression, (each) => isMonotone(each, 'increasing'))
  }
  // The value of an audit annotation decides nothing, but its error denies.
  for (const [index, { valueExpression }] of policy.auditAnnotations.entries()) {
    const path = `spec.auditAnnotations[${index}].valueExpression`
    check(path, valueExpression, (each) => !each.fails || isMonotone(each, 'constant'))
  }
  return [...found.values()]
}

/** The names of the match conditions that may end in an error when a Pod is created. */
export async function listFallibleConditions(policy: CompiledPolicy): Promise<string[]> {
  if (policy.matchConditions.length === 0) return []
  const analysis = new Monotonicity([], { names: CREATION_INPUT })
  const isTotal = ({ ast, needs }: CheckedExpression) => {
    const { fails, missing, assumes } = opaque([analysis.of(ast)], FAILS.never)
    const looksUp = needs.some((need) => need !== 'regex')
    return fails === FAILS.never && missing.length + assumes.length === 0 && !looksUp
  }
  return preparePolicy(policy, await loadRuntime(policy))
    .matchConditions.filter(({ program }) => !isDecidedByCreation(program))
    .filter(({ program }) => !isTotal(program.checked))
    .map(({ name }) => name)
}

/** True if removing a finalizer, which also changes the managed fields, may change what it reads. */
export function readsFinalizers(policy: CompiledPolicy): boolean {
  const paths = everyExpression(policy).flatMap(({ ast }) => pathsIn(ast))
  return [...paths, ...policy.exceptions.flatMap(readByException)].some(
    ([first = 'metadata', second = 'finalizers']) =>
      first === 'metadata' && ['finalizers', 'managedFields'].includes(second),
  )
}
