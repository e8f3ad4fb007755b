// What a policy means, for somebody who knows who has signed what. It imports nothing of the
// product, and follows CEL's order of evaluation and Kyverno's image functions.

export type Operator = '+' | '-' | '>' | '>=' | '<' | '<=' | '==' | '!='

export type Expression =
  | { is: 'literal'; value: number | string }
  | { is: 'images'; lists: readonly ('containers' | 'initContainers')[] }
  | { is: 'item' | 'variable'; name: string }
  | { is: '!' | 'first' | 'size'; of: Expression }
  | { is: Operator | '&&' | '||'; left: Expression; right: Expression }
  | { is: '?:'; test: Expression; left: Expression; right: Expression }
  | { is: 'all' | 'exists' | 'map' | 'filter'; list: Expression; name: string; of: Expression }
  | { is: 'count'; image: Expression; attestation?: string; keys: readonly string[] }
  | { is: 'payload'; image: Expression; attestation: string }

export interface Policy {
  variables: Record<string, Expression>
  validations: readonly Expression[]
  /** The attestations that count as a signature. */
  listed: readonly string[]
  isRequired: boolean
}

/** What a key has signed: the image itself, or an attestation with a result. */
export interface Signature {
  key: string
  attestation?: string
  result: string
  layout: 'tag' | 'dsse' | 'oci11'
}

export interface Image {
  name: string
  signatures: readonly Signature[]
}

export type Template = Record<'containers' | 'initContainers', readonly Image[]>

export type Verdict = 'admitted' | 'denied' | 'unknown'

export const RESULTS = ['PASSED', 'FAILED']

/** The ways multiply with each image and each unreadable key. */
const MAX_WAYS = 32

type ReadResult = () => string | undefined

/** Undefined unless the key has signed the image, or that attestation of it. */
type Ask = (image: Image, key: string, attestation?: string) => ReadResult | undefined

const ERROR = Symbol('error')
type Value = number | string | boolean | Image | readonly Value[] | typeof ERROR

const OPERATORS: Record<Operator, (a: number, b: number) => Value> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '==': (a, b) => a === b,
  '!=': (a, b) => a !== b,
}

/** CEL's `&&` and `||`: the operand that decides ends the evaluation, and outweighs an error. */
function combine<T>(deciding: boolean, operands: readonly T[], run: (each: T) => Value): Value {
  let result: Value = !deciding
  for (const operand of operands) {
    const value = run(operand)
    if (value === deciding) return deciding
    if (value === ERROR) result = ERROR
  }
  return result
}

function passes(policy: Policy, template: Template, ask: Ask): boolean {
  const variables: Record<string, Value> = {}
  const payloads = new Map<string, ReadResult>()
  const verified = new Set<Image>()
  const run = (node: Expression, items: Record<string, Value>): Value => {
    const get = (each: Expression) => run(each, items)
    switch (node.is) {
      case 'literal':
        return node.value
      case 'images':
        return node.lists.flatMap((list) => template[list])
      case 'item':
        return items[node.name]!
      case 'variable':
        // A variable is evaluated once, where it is first used.
        variables[node.name] ??= run(policy.variables[node.name]!, {})
        return variables[node.name]!
      case 'count': {
        const { attestation, keys } = node
        const image = get(node.image) as Image
        const results = keys.flatMap((key) => ask(image, key, attestation) ?? [])
        if (results.length > 0) verified.add(image)
        if (results[0]) payloads.set(`${image.name} ${attestation}`, results[0])
        return results.length
      }
      case 'payload':
        return payloads.get(`${(get(node.image) as Image).name} ${node.attestation}`)?.() ?? ERROR
      case '&&':
      case '||':
        return combine(node.is === '||', [node.left, node.right], get)
      case '?:': {
        const test = get(node.test)
        return test === ERROR ? ERROR : get(test ? node.left : node.right)
      }
      case '!':
      case 'first':
      case 'size': {
        const value = get(node.of)
        if (value === ERROR) return ERROR
        if (!Array.isArray(value)) return !value
        return node.is === 'size' ? value.length : value[0]
      }
      case 'all':
      case 'exists':
      case 'map':
      case 'filter': {
        const list = get(node.list)
        if (!Array.isArray(list)) return ERROR
        const step = (item: Value) => run(node.of, { ...items, [node.name]: item })
        if (node.is === 'all' || node.is === 'exists')
          return combine(node.is === 'exists', list, step)
        const values = list.map(step)
        if (values.includes(ERROR)) return ERROR
        return node.is === 'map' ? values : list.filter((_, at) => values[at])
      }
      default: {
        const left = get(node.left)
        const right = left === ERROR ? ERROR : get(node.right)
        return right === ERROR ? ERROR : OPERATORS[node.is](left as number, right as number)
      }
    }
  }
  const images = [...template.containers, ...template.initContainers]
  return (
    policy.validations.every((each) => run(each, {}) === true) &&
    (!policy.isRequired || images.every((image) => verified.has(image)))
  )
}

/**
 * Evaluates the policy for everything that the unreadable keys could say. `asked` has the key of
 * each question in the longest evaluation. Undefined if there are too many ways to try them all.
 * With `hides`, an unreadable key's payload may be anything or an error each time that it is read.
 * With `later`, every payload after it is an error too.
 */
export function decide(
  policy: Policy,
  template: Template,
  unreadable: readonly string[],
  hides?: 'unreadable' | 'later',
) {
  const outcomes = new Set<boolean>()
  let longest: string[] = []
  const ways = [new Map<string, string>()]
  for (const assumed of ways) {
    if (!hides && ways.length > MAX_WAYS) return undefined
    const assume = (question: string, first: string, ...others: string[]) => {
      if (assumed.has(question)) return assumed.get(question)!
      for (const other of others) ways.push(new Map(assumed).set(question, other))
      assumed.set(question, first)
      return first
    }
    const asked: string[] = []
    let reads = 0
    const readUnknown = (question: string) => {
      if (!hides) return assume(`${question} result`, 'another', ...RESULTS)
      return assume(`read ${++reads}`, '', ...RESULTS) || undefined
    }
    const ask: Ask = (image, key, attestation) => {
      asked.push(key)
      const kinds = attestation ? [attestation] : [undefined, ...policy.listed]
      const candidates = image.signatures.filter((each) => kinds.includes(each.attestation))
      const question = `${image.name} ${key} ${attestation}`
      const own = candidates.find((each) => each.key === key)
      // Where nobody has signed, no key is needed to tell that this one has not.
      if (!unreadable.includes(key) || candidates.length === 0)
        return own && (() => (hides === 'later' && reads > 0 ? undefined : own.result))
      return assume(question, 'no', 'yes') === 'yes' ? () => readUnknown(question) : undefined
    }
    outcomes.add(passes(policy, template, ask))
    if (asked.length > longest.length) longest = asked
    if (outcomes.size > 1) break
  }
  const certain = outcomes.has(true) ? 'admitted' : 'denied'
  const verdict: Verdict = outcomes.size > 1 ? 'unknown' : certain
  return { verdict, asked: longest }
}
