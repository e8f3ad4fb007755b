import type { CelResult } from '../../../cel/values.ts'
import { fieldAt } from '../../../json/fields.ts'
import type { JsonValue } from '../../../json.ts'
import { Branches } from '../branches.ts'
import type { FieldFix, FieldSteps } from '../report.ts'

/** A field of the object, set or not. There is one instance per path. */
export class TracedField {
  readonly type = 'field'
  readonly value: JsonValue | undefined
  readonly parent: TracedField | undefined
  readonly step: string | number
  #children: Branches<string | number, TracedField> | undefined

  constructor(value: JsonValue | undefined, parent?: TracedField, step: string | number = '') {
    this.value = value
    this.parent = parent
    this.step = step
  }

  at(step: string | number): TracedField {
    this.#children ??= new Branches()
    const known = this.#children.get(step)
    return known ?? this.#children.set(step, new TracedField(fieldAt(this.value, step), this, step))
  }

  /** True for the field itself too. */
  isWithin(other: TracedField | undefined): boolean {
    return this === other || (this.parent?.isWithin(other) ?? false)
  }

  /** The outermost field on the way here that is not set; the field itself if its parent is. */
  get firstMissing(): TracedField {
    return this.parent && this.parent.value === undefined ? this.parent.firstMissing : this
  }

  get path(): FieldSteps {
    const steps: (string | number)[] = []
    for (let at: TracedField = this; at.parent; at = at.parent) steps.push(at.step)
    return steps.toReversed()
  }
}

/** What a check requires of one field. */
export interface FieldDemand {
  field: TracedField
  /**
   * `avoid`: the field must stop matching, like a rule's premise. `meet`: it must start matching.
   */
  need: 'absent' | 'avoid' | 'meet'
  fix: FieldFix | undefined
  /** True if changing another field would do as well. */
  isAlternative: boolean
}

/** Why a condition does not have the expected value. */
export interface Attribution {
  demands: readonly FieldDemand[]
  /** True if something other than a field must change too: the kind, the params or the user. */
  isBlocked: boolean
}

/** An item of a computed list, and what would keep it out of that list. */
export interface TracedItem {
  origin: ValueOrigin
  exclusion: Attribution | undefined
}

interface TracedList {
  type: 'list'
  items: readonly TracedItem[]
  /** The object's lists that it was made from. */
  sources: readonly TracedField[]
  /**
   * The fields of its items. They are cached, because nested lists can repeat a list exponentially.
   */
  fields?: readonly TracedField[]
}

/** Where a value comes from: a field as it is, a list made of others, or some function of fields. */
export type ValueOrigin =
  TracedField | TracedList | { type: 'derived'; fields: readonly TracedField[] }

export function deriveOrigin(fields: readonly TracedField[]): ValueOrigin {
  return { type: 'derived', fields }
}

export const NO_ORIGIN = deriveOrigin([])

/** The fields that went into a value. The object as a whole is not one. */
export function getFields(origin: ValueOrigin): readonly TracedField[] {
  if (origin.type === 'field') return origin.parent ? [origin] : []
  if (origin.type === 'derived') return origin.fields
  origin.fields ??= getAllFields(origin.items.map((item) => item.origin))
  return origin.fields.length > 0 ? origin.fields : getSources(origin)
}

export function getAllFields(origins: readonly ValueOrigin[]): readonly TracedField[] {
  let all: readonly TracedField[] = []
  let many: Set<TracedField> | undefined
  for (const origin of new Set(origins)) {
    const fields = getFields(origin)
    if (all.length === 0) all = fields
    else for (const field of fields) many = (many ?? new Set(all)).add(field)
  }
  return many ? [...many] : all
}

/** The lists and maps of the object to which a missing item would be added. */
export function getSources(origin: ValueOrigin): readonly TracedField[] {
  if (origin.type !== 'list') return getFields(origin)
  const set = origin.sources.filter((field) => field.value !== undefined)
  return set.length > 0 ? set : origin.sources.slice(0, 1)
}

/** The origin of `value[key]`. An index that a list lacks leads no further than the list. */
export function getOriginUnder(origin: ValueOrigin, key: CelResult): ValueOrigin {
  if (origin.type === 'derived') return origin
  if (origin.type === 'list') {
    return (
      (typeof key === 'number' && origin.items[key]?.origin) || deriveOrigin(getSources(origin))
    )
  }
  if (typeof key === 'string' && !Array.isArray(origin.value)) return origin.at(key)
  const isItem = typeof key === 'number' && fieldAt(origin.value, key) !== undefined
  return isItem ? origin.at(key) : deriveOrigin(getFields(origin))
}

export function isUnset(origin: ValueOrigin): boolean {
  return origin.type === 'field' && origin.value === undefined
}
