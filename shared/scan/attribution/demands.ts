import type { FieldFix } from '../report.ts'
import type { Attribution, FieldDemand, TracedField } from './origin.ts'

/** No change to a field would help. */
export const BLOCKED: Attribution = { demands: [], isBlocked: true }

export function attributeTo(
  fields: readonly TracedField[],
  need: FieldDemand['need'],
  fix?: FieldFix,
): Attribution {
  if (fields.length === 0) return BLOCKED
  const demands: FieldDemand[] = []
  for (const field of fields) demands.push({ field, need, fix, isAlternative: false })
  return { demands, isBlocked: false }
}

/** Combines attributions that must all be resolved. */
export function allOf(attributions: readonly Attribution[]): Attribution {
  if (attributions.length <= 1) return attributions[0] ?? BLOCKED
  const demands: FieldDemand[] = []
  let isBlocked = false
  for (const attribution of attributions) {
    isBlocked ||= attribution.isBlocked
    for (const demand of attribution.demands) demands.push(demand)
  }
  return { demands, isBlocked }
}

/** Marks the fields as alternatives, because it is unclear which of them to change. */
export function markUndecided({ demands, isBlocked }: Attribution): Attribution {
  const open: FieldDemand[] = []
  for (const { field, need } of demands)
    open.push({ field, need, fix: undefined, isAlternative: true })
  return { demands: open, isBlocked }
}

/**
 * Returns one demand per field, most relevant first. A missing parent is replaced by its children.
 */
export function rankDemands(demands: readonly FieldDemand[]): readonly FieldDemand[] {
  if (demands.length <= 1) return demands
  const byField = new Map<TracedField, FieldDemand>()
  for (const demand of demands) {
    const known = byField.get(demand.field)
    const saysMore = !known || (!known.fix && !demand.isAlternative)
    if (saysMore) byField.set(demand.field, demand)
  }
  for (const { field } of demands) {
    for (let at = field.parent; at && at.value === undefined; at = at.parent) byField.delete(at)
  }
  return [...byField.values()].sort((a, b) => getRank(a) - getRank(b))
}

function getRank({ field, isAlternative }: FieldDemand): number {
  if (!isAlternative) return 0
  return field.value === undefined ? 2 : 1
}
