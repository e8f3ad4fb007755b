import { allOf, markUndecided } from './demands.ts'
import type { Attribution, TracedField } from './origin.ts'

/** The most failing alternatives that are searched for guards, because the search is quadratic. */
const MAX_WEIGHED_DEMANDS = 64

/** True if `way` is only a guard for `other`. `isBefore` is their order in the expression. */
type GuardRule = (way: Attribution, other: Attribution, isBefore: boolean) => boolean

const OBJECT_IDENTITY = new Set<unknown>(['name', 'generateName', 'namespace'])
const MARKS = new Set<unknown>(['labels', 'annotations', 'ownerReferences', 'deletionTimestamp'])

/** The rules are tried in order. None is symmetric, so one alternative always remains. */
const GUARDS: readonly GuardRule[] = [
  // !has(x) || x.y == 1
  (way, other) => isPresenceGuard(way, other) && !isPresenceGuard(other, way),
  // object.metadata.namespace == 'kube-system' || …
  (way, other) => renamesObject(way) && !renamesObject(other),
  // c.name == 'istio-proxy' || c.tty == false
  (way, other) => picksItem(way, other, 'kind'),
  (way, other) => picksItem(way, other, 'name'),
  // A label exempts, unless it follows a premise: type != 'LoadBalancer' || 'owner' in labels
  (way, other, isBefore) =>
    isAboutMarks(way) &&
    !isAboutMarks(other) &&
    (isBefore || other.demands.some(({ need }) => need === 'meet')),
]

/**
 * Combines alternatives, of which one must be resolved. Fixes are kept only if the others are
 * guards or exemptions.
 */
export function oneOf(attributions: readonly Attribution[]): Attribution {
  let ways = attributions.filter((way) => !way.isBlocked)
  if (ways.length === 0) return markUndecided(allOf(attributions))
  const count = ways.reduce((sum, way) => sum + way.demands.length, 0)
  const largest = ways.reduce((most, way) => Math.max(most, way.demands.length), 0)
  for (const isGuard of GUARDS) {
    if (ways.length === 1 || count - largest > MAX_WEIGHED_DEMANDS) break
    ways = ways.filter(
      (way, i, all) => !all.some((other, j) => i !== j && isGuard(way, other, i < j)),
    )
  }
  return ways.length === 1 ? allOf(ways) : markUndecided(allOf(ways))
}

function isPresenceGuard(way: Attribution, other: Attribution): boolean {
  return way.demands.every(
    ({ field, need }) =>
      need === 'absent' && other.demands.some((each) => each.field.isWithin(field)),
  )
}

function renamesObject({ demands }: Attribution): boolean {
  return demands.every(
    ({ field }) => field.parent?.step === 'metadata' && OBJECT_IDENTITY.has(field.step),
  )
}

function picksItem(way: Attribution, other: Attribution, key: string): boolean {
  return way.demands.every(
    ({ field: { step, parent } }) =>
      step === key &&
      typeof parent?.step === 'number' &&
      other.demands.some(({ field }) => field.step !== key && field.isWithin(parent)),
  )
}

function isAboutMarks({ demands }: Attribution): boolean {
  return demands.every(({ field }) => isMark(field))
}

function isMark({ parent, step }: TracedField): boolean {
  return parent !== undefined && (parent.step === 'metadata' ? MARKS.has(step) : isMark(parent))
}
