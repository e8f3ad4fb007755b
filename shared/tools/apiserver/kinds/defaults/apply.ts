import { stringAt, withFields } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { GoField, GoType } from '../../../../schema/go/types.ts'
import { isEmpty, type ValueRewrite } from '../go/decode.ts'
import { CORE_DEFAULTS } from './core.ts'
import { DERIVED_DEFAULTS, DERIVED_SINCE_37 } from './derived.ts'
import { GROUP_DEFAULTS } from './groups.ts'
import { getPullPolicy, LATE_RESOURCES_SINCE, withContainerDefaults } from './pod.ts'
import type { DefaultsTable, RewriteTable } from './rule.ts'

const DEFAULTS_SINCE_35: DefaultsTable = {
  'core/v1.ImageVolumeSource': (image) => ({
    pullPolicy: getPullPolicy(stringAt(image, 'reference')),
  }),
}

type Change = RewriteTable[string]

/** Gives a value the defaults of its type, and then the type's entry in `afterwards`. */
export function defaulter(minor: number, afterwards: RewriteTable): ValueRewrite {
  const defaults = { ...CORE_DEFAULTS, ...GROUP_DEFAULTS, ...(minor >= 35 && DEFAULTS_SINCE_35) }
  const derived: RewriteTable = {
    ...DERIVED_DEFAULTS,
    ...(minor >= LATE_RESOURCES_SINCE && { 'core/v1.Pod': withContainerDefaults }),
    ...(minor >= 37 && DERIVED_SINCE_37),
  }
  const plans = new Map<GoType, Change[]>()
  const reached = new Map<GoType, boolean>()
  const planOf = (type: GoType) => {
    const known = plans.get(type)
    if (known !== undefined) return known
    const changes = [...getFillers(type, defaults), derived[type.name], afterwards[type.name]]
    const plan = changes.filter((change) => change !== undefined)
    plans.set(type, plan)
    return plan
  }
  const reaches = (type: GoType): boolean => {
    const known = reached.get(type)
    if (known !== undefined) return known
    // A recursive type is assumed to have defaults. A wrong guess only costs time.
    reached.set(type, true)
    const isReached = planOf(type).length > 0 || typesWithin(type).some(reaches)
    reached.set(type, isReached)
    return isReached
  }
  return {
    reaches,
    of(value, type) {
      let result = value
      for (const change of planOf(type)) result = change(result)
      return result
    },
  }
}

function typesWithin(type: GoType): GoType[] {
  if (type.form === 'struct') return [...type.fields().values()].map((field) => field.type)
  if (type.form === 'union') return [type.object, type.other]
  return type.form === 'leaf' ? [] : [type.items]
}

function getFillers(type: GoType, defaults: DefaultsTable): Change[] {
  if (type.form !== 'struct') return []
  const fields = type.fields()
  const declared: JsonObject[] = [...fields.values()].flatMap((field) =>
    field.default === undefined ? [] : [{ [field.name]: field.default }],
  )
  const listed = defaults[type.name] ?? []
  return [...declared, ...(Array.isArray(listed) ? listed : [listed])].map(
    (entry) => (struct) =>
      filled(struct, typeof entry === 'function' ? entry(struct) : entry, fields),
  )
}

function filled(
  struct: JsonObject,
  defaults: JsonObject,
  fields: ReadonlyMap<string, GoField>,
): JsonObject {
  let copy: JsonObject | undefined
  for (const name in defaults) {
    const field = fields.get(name)
    if (field === undefined) throw new TypeError(`a default names the unknown field ${name}`)
    if (!isEmpty(field, struct[name] ?? null)) continue
    copy ??= withFields(struct, {})
    copy[name] = defaults[name] ?? null
  }
  return copy ?? struct
}
