import {
  findOnlyIn,
  findWideScope,
  isAttached,
  isListedAsWide,
  type PlacedException,
} from '#shared/policy/analysis/exception-scope.ts'
import { isExpired } from '#shared/policy/exemption.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  compareTexts,
  type ExceptionOptions,
  policyId,
} from '#shared/policy/types.ts'
import type { PolicyPayload } from '../payload.ts'

interface Selection {
  exceptions: readonly CompiledException[]
  /** Describes each exception that exempts other requests than the policy's hash stands for. */
  changes: string[]
}

/**
 * Returns a function that gives a policy of the bundle the exceptions that these settings allow.
 * One that may not leave its namespace is kept in it, where the loader would refuse the files.
 */
export function createExceptionSelector(
  { policies, background = [], leftOut = [], issuedAt }: PolicyPayload,
  options: ExceptionOptions,
): (policy: CompiledPolicy) => Selection {
  const others = Map.groupBy(leftOut, ({ policy }) => policy)
  const listAllowed = (policy: CompiledPolicy) =>
    [...policy.exceptions, ...(others.get(policyId(policy)) ?? []).map((each) => each.exception)]
      .filter((exception) => isAttached(place(exception, [policy]), policy, options))
      .sort((a, b) => compareTexts(a.name, b.name))
  const uses = [...policies, ...background].flatMap((policy) =>
    listAllowed(policy).map((exception) => ({ policy, exception })),
  )
  const reaches = new Map<string, Reach>()
  for (const [name, same] of Map.groupBy(uses, ({ exception }) => exception.name)) {
    const targets = same.map(({ policy }) => policy)
    if (same[0]) reaches.set(name, findReach(same[0].exception, targets, options, issuedAt))
  }
  return (policy) => {
    const allowed = listAllowed(policy).filter(({ name }) => reaches.get(name)?.isDropped !== true)
    const exceptions = allowed.map((each) => withOnlyIn(each, reaches.get(each.name)?.onlyIn))
    const [before, after] = [new Set(policy.exceptions), new Set(allowed)]
    const changes = [
      ...policy.exceptions.filter((each) => !after.has(each)).map((each) => `-${each.name}`),
      ...allowed.filter((each) => !before.has(each)).map(describeAdded),
      ...allowed.filter(({ name }) => reaches.get(name)?.isNarrowed).map(({ name }) => name),
    ]
    // Similar policies share their list, which saves memory.
    const isSame = changes.length === 0 && exceptions.every((each) => before.has(each))
    return { exceptions: isSame ? policy.exceptions : exceptions, changes }
  }
}

function place(exception: CompiledException, refs: readonly CompiledPolicy[]): PlacedException {
  return { exception, namespace: exception.name.split('/')[0] ?? '', refs }
}

function withOnlyIn(exception: CompiledException, onlyIn: Reach['onlyIn']): CompiledException {
  const { onlyIn: had, ...rest } = exception
  if (JSON.stringify(had) === JSON.stringify(onlyIn)) return exception
  return onlyIn === undefined ? rest : { ...rest, onlyIn }
}

interface Reach {
  onlyIn?: CompiledException['onlyIn']
  isNarrowed?: true
  isDropped?: true
}

/** Whether an exception has expired is asked at `issuedAt`, as the loader did, so that all instances agree. */
function findReach(
  exception: CompiledException,
  targets: readonly CompiledPolicy[],
  options: ExceptionOptions,
  issuedAt: number,
): Reach {
  const placed = place(exception, targets)
  const scope = findWideScope(placed, targets, options)
  const onlyIn = findOnlyIn(placed, scope, options)
  if (onlyIn !== undefined) return { onlyIn }
  if (isExpired(exception, issuedAt) || isListedAsWide(placed, options)) return {}
  // A request about a Namespace has that Namespace's name, so `onlyIn` would not keep it out.
  if (scope?.namespacePolicy !== undefined) return { isDropped: true }
  // Webhook conditions take a single name to follow from the exception's conditions, but test a list.
  return { onlyIn: [placed.namespace], isNarrowed: true }
}

/** The hash in the bundle does not cover an exception that was left out. */
function describeAdded({ source: _, matchConditions, ...exception }: CompiledException): string {
  return JSON.stringify([exception, matchConditions.map(({ expression }) => expression.source)])
}
