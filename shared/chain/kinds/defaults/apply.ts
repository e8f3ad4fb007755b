import type { JsonObject } from '../../../json.ts'
import { withFields } from '../../fields.ts'
import { isEmpty, type ValueRewrite } from '../go/decode.ts'
import type { GoField, GoType } from '../go/types.ts'
import { CORE_DEFAULTS } from './core.ts'
import { DERIVED_DEFAULTS } from './derived.ts'
import { GROUP_DEFAULTS } from './groups.ts'
import type { RewriteTable } from './rule.ts'

type Change = RewriteTable[string]

const DEFAULTS = { ...CORE_DEFAULTS, ...GROUP_DEFAULTS }

/** Gives a value the defaults of its type, and then the type's entry in `afterwards`. */
export function defaulter(afterwards: RewriteTable): ValueRewrite {
  const plans = new WeakMap<GoType, Change[]>()
  return (value, type) => {
    let plan = plans.get(type)
    if (plan === undefined) {
      const changes = [...fillersOf(type), DERIVED_DEFAULTS[type.name], afterwards[type.name]]
      plan = changes.filter((change) => change !== undefined)
      plans.set(type, plan)
    }
    return plan.reduce((current, change) => change(current), value)
  }
}

function fillersOf(type: GoType): Change[] {
  if (type.form !== 'struct') return []
  const fields = type.fields()
  const declared: JsonObject[] = [...fields.values()].flatMap((field) =>
    field.default === undefined ? [] : [{ [field.name]: field.default }],
  )
  const listed = DEFAULTS[type.name] ?? []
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
  for (const name of Object.keys(defaults)) {
    const field = fields.get(name)
    if (field === undefined) throw new TypeError(`a default names the unknown field ${name}`)
    if (!isEmpty(field, struct[name] ?? null)) continue
    copy ??= withFields(struct, {})
    copy[name] = defaults[name] ?? null
  }
  return copy ?? struct
}
