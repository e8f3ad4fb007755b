import { isRecord } from '#shared/json.ts'
import { object } from '#shared/policy/document/shape.ts'

/** An object whose keys match in any case, as in Kyverno's CLI. A second spelling of a key is refused. */
export const anyCaseObject: typeof object = (fields, rule) => {
  const shape = object(fields, rule)
  const names = new Map(Object.keys(fields).map((name) => [name.toLowerCase(), name]))
  return (value, path, errors) => {
    if (!isRecord(value)) return shape(value, path, errors)
    const members = new Map<string, unknown>()
    for (const [key, member] of Object.entries(value)) {
      const name = names.get(key.toLowerCase()) ?? key
      members.set(Object.hasOwn(value, name) || members.has(name) ? key : name, member)
    }
    return shape(Object.fromEntries(members), path, errors)
  }
}
