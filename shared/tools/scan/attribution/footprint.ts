import { getOwn, isJsonObject, type JsonValue, stringifyJson } from '../../../json.ts'
import { type LoopForm, READS, type Term } from './terms.ts'

/** Fields that one value may stand for. Each nested condition can double them. */
const MAX_FOOTPRINT_PARTS = 64

const [LIST, MAP, END, WHOLE] = [Symbol('list'), Symbol('map'), Symbol('end'), Symbol('whole')]

/** The parts of a value that an expression can read, whichever way its conditions turn out. */
export class Footprint {
  isWhole = false
  readonly #fields: { key: string; part: Footprint }[] = []
  #items: Footprint | undefined

  field(key: string): Footprint {
    const known = this.#fields.find((each) => each.key === key)
    if (known) return known.part
    const part = new Footprint()
    this.#fields.push({ key, part })
    return part
  }

  /** Every item of a list, or every entry of a map. */
  items(): Footprint {
    this.#items ??= new Footprint()
    return this.#items
  }

  /** Adds what can be read of a value. Two values add the same only if the expression cannot tell them apart. */
  addMarks(value: JsonValue | undefined, marks: unknown[]): void {
    const items = this.#items
    if (typeof value !== 'object' || value === null) marks.push(value)
    else if (Array.isArray(value) && !this.isWhole) {
      marks.push(LIST, value.length)
      if (items) for (const item of value) items.addMarks(item, marks)
    } else if (this.isWhole || !isJsonObject(value)) marks.push(WHOLE, stringifyJson(value))
    else {
      marks.push(MAP)
      for (const { key, part } of this.#fields) part.addMarks(getOwn(value, key), marks)
      if (items === undefined) return
      for (const key of Object.keys(value)) {
        marks.push(key)
        items.addMarks(value[key], marks)
      }
      marks.push(END)
    }
  }
}

/** What a condition reads of the object. Undefined if that is all of it, or it reads the request. */
export function computeFootprint(term: Term): Footprint | undefined {
  if (term.reads & READS.request) return undefined
  const survey = new Survey()
  survey.consume(term)
  return survey.root.isWhole ? undefined : survey.root
}

class Survey {
  readonly root = new Footprint()
  readonly #named = new Map<string | Term, readonly Footprint[]>()

  /** For a value that goes into a function, which may look at all of it. */
  consume(term: Term | undefined): [] {
    for (const part of term ? this.#parts(term) : []) part.isWhole = true
    return []
  }

  /** The parts that a term's value may be, or whose items it may hold. */
  #parts(term: Term): readonly Footprint[] {
    if ((term.reads & READS.fields) === 0) return []
    const { form } = term
    switch (form.type) {
      case 'object':
        return [this.root]
      case 'select':
        return this.#fields(form.of, form.key)
      case 'has':
        this.#fields(form.of, form.key)
        return []
      case 'index': {
        const { node } = form.right
        if (node.k === 'const' && 'string' in node.value)
          return this.#fields(form.left, node.value.string)
        this.consume(form.right)
        return this.#parts(form.left).map((part) => part.items())
      }
      case 'local':
        return this.#named.get(form.name) ?? []
      case 'variable': {
        const parts = this.#named.get(form.of) ?? this.#parts(form.of)
        this.#named.set(form.of, parts)
        return parts
      }
      case 'choice':
        this.consume(form.condition)
        return this.#either(form.ifTrue, form.ifFalse)
      case 'add':
      case 'fallback':
        return this.#either(form.left, form.right)
      case 'all':
      case 'exists':
      case 'one':
      case 'collect':
        return this.#loop(form)
      default:
        // The operands of `transformMap` leave out its body.
        if (form.type === 'other' && term.node.k === 'fold') this.root.isWhole = true
        return term.operands.flatMap((operand) => this.consume(operand))
    }
  }

  #fields(holder: Term, key: string): Footprint[] {
    return this.#parts(holder).map((part) => part.field(key))
  }

  #either(a: Term, b: Term): Footprint[] {
    const parts = new Set([...this.#parts(a), ...this.#parts(b)])
    if (parts.size <= MAX_FOOTPRINT_PARTS) return [...parts]
    this.root.isWhole = true
    return []
  }

  #loop({ range, item, predicate, element }: LoopForm): readonly Footprint[] {
    const lists = this.#parts(range)
    this.#named.set(
      item,
      lists.map((part) => part.items()),
    )
    this.consume(predicate)
    const isFilter = element?.form.type === 'local' && element.form.name === item
    return isFilter ? lists : this.consume(element)
  }
}
