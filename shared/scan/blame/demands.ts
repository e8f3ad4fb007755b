import type { FieldFix } from '../report.ts'
import type { Blame, FieldDemand, TracedField } from './origin.ts'

/** No change to a field would help. */
export const BLOCKED: Blame = { demands: [], isBlocked: true }

export function blameOn(
  fields: readonly TracedField[],
  need: FieldDemand['need'],
  fix?: FieldFix,
): Blame {
  if (fields.length === 0) return BLOCKED
  const demands: FieldDemand[] = []
  for (const field of fields) demands.push({ field, need, fix, isAlternative: false })
  return { demands, isBlocked: false }
}

/** Every one of them has to be resolved. */
export function allOf(blames: readonly Blame[]): Blame {
  if (blames.length <= 1) return blames[0] ?? BLOCKED
  const demands: FieldDemand[] = []
  let isBlocked = false
  for (const blame of blames) {
    isBlocked ||= blame.isBlocked
    for (const demand of blame.demands) demands.push(demand)
  }
  return { demands, isBlocked }
}

/** The same fields, where it is open which of them to change. */
export function undecided({ demands, isBlocked }: Blame): Blame {
  const open: FieldDemand[] = []
  for (const { field, need } of demands)
    open.push({ field, need, fix: undefined, isAlternative: true })
  return { demands: open, isBlocked }
}

/** One demand per field, most relevant first. A missing parent gives way to what it should hold. */
export function ranked(demands: readonly FieldDemand[]): readonly FieldDemand[] {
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
  return [...byField.values()].sort((a, b) => rankOf(a) - rankOf(b))
}

function rankOf({ field, isAlternative }: FieldDemand): number {
  if (!isAlternative) return 0
  return field.value === undefined ? 2 : 1
}
