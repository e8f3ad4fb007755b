import type { Formula } from './cel/formula.ts'
import { and, not, or } from './cel/logic.ts'
import { printReference } from './cel/print.ts'
import { ANY, type FieldType, isUntyped, type JsonType } from './field-types.ts'
import { every, someEntry } from './lists.ts'
import { BLANKS, type Data, fromRoot, selectField, test, type Value } from './values.ts'

/**
 * The types that follow from how a rule uses a value and its parts, where no schema gives them. A
 * rule that reads `spec.hosts[]` takes `spec` for a map, and `hosts` for a list.
 */
export class InferredType {
  #types: readonly JsonType[] | undefined
  /** The types that suit every use since the last `settle`. */
  #expected: readonly JsonType[] | undefined
  #items: InferredType | undefined
  readonly #fields = new Map<string, InferredType>()

  /** Returns the type with what has been inferred so far. Its `expect` records further uses. */
  refine(type: FieldType): FieldType {
    const types = this.#types ?? type.types
    const expect: FieldType['expect'] = (expected, possible) => {
      // A use that is guarded by a type test does not rule out the value's other types.
      if (types.some((each) => each !== 'null' && !possible.includes(each))) return
      this.#expected = (this.#expected ?? types).filter((each) => expected.includes(each))
    }
    const own = { ...type, types, ...(isUntyped(type) && { expect }) }
    // The parts of a value are inferred only once it has one type.
    if (types.length > 1) return own
    return {
      ...own,
      getField: (name) => {
        const field = this.#fields.get(name) ?? new InferredType()
        this.#fields.set(name, field)
        const given = type.getField ? type.getField(name) : ANY
        return given && field.refine(given)
      },
      getItems: () => {
        this.#items ??= new InferredType()
        return this.#items.refine(type.getItems?.() ?? ANY)
      },
    }
  }

  /**
   * Adopts the types that the recorded uses expect, unless they contradict each other. Returns true
   * if any type changed.
   */
  settle(): boolean {
    const expected = this.#expected ?? []
    const isNew = expected.length > 0 && expected.length !== this.#types?.length
    if (isNew) this.#types = expected
    this.#expected = undefined
    const ofParts = [...this.#fields.values(), this.#items].map((part) => part?.settle())
    return isNew || ofParts.includes(true)
  }

  /** Says what has been inferred, such as `spec.hosts is a list`. */
  describe(path = ''): string[] {
    const below = [
      ...[...this.#fields].flatMap(([name, each]) =>
        each.describe(path ? `${path}.${name}` : name),
      ),
      ...(this.#items?.describe(`${path}[]`) ?? []),
    ]
    const words = new Set(this.#types?.map((type) => WORDS[type] ?? type))
    // The path of a part already says that this is a map or a list.
    return below.length > 0 || words.size === 0
      ? below
      : [`${path} is a ${[...words].join(' or ')}`]
  }

  /** Returns a formula that holds if the value and its parts are absent or have the inferred types. */
  check(value: Data): Formula {
    if (this.describe().length === 0) return true
    const is = (type: JsonType) =>
      test(orBlank(value, this.#types?.[0] ?? type), (cel) => `type(${cel}) == ${type}`)
    return and(
      this.#types === undefined || or(...this.#types.map(is)),
      ...[...this.#fields].map(([name, field]) => field.check(selectField(value, name))),
      this.#checkItems(value),
    )
  }

  #checkItems(value: Data): Formula {
    const items = this.#items
    if (items === undefined || items.describe().length === 0) return true
    const check = (item: Value) => item.kind !== 'data' || items.check(item)
    if ((this.#types ?? value.type.types).includes('list'))
      return every(orBlank(value, 'list'), check)
    return not(someEntry(orBlank(value, 'map'), (_, each) => not(check(each))))
  }
}

const WORDS: Partial<Record<JsonType, string>> = { int: 'number', double: 'number' }

/** Returns a field that reads as the empty value of a type if it or one of its parents is absent. */
function orBlank(field: Data, type: JsonType): Data {
  if (field.reference.steps.length === 0) return field
  const cel = printReference({ ...field.reference, optionalFrom: 0, fallback: BLANKS[type] })
  return fromRoot(cel, field.type, field.names, field.label)
}
