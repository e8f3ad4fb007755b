import type { Random } from '#test/generator/random.ts'
import { type Expression, type Operator, type Policy, RESULTS } from './oracle.ts'

export const KEYS = ['release', 'qa', 'security', 'retired']
export const ATTESTATIONS = ['tests', 'scan']

type Type = 'test' | 'count' | 'images'

/** Where an expression stands: the images that loops have bound, and how much deeper it may nest. */
interface Place {
  bound: readonly string[]
  depth: number
}

/** Forms with their weights. */
type Forms<T> = readonly (readonly [number, () => T])[]

const literal = (value: number | string): Expression => ({ is: 'literal', value })
const item = (name: string): Expression => ({ is: 'item', name })
const CONTAINERS: Expression = { is: 'images', lists: ['containers'] }

/** Draws one policy. The forms that people write most have the most weight. */
class Grammar {
  readonly #random: Random
  readonly #variables: Record<string, Expression> = {}
  /** Most calls are about one attestation, so that they meet each other's payload. */
  readonly #usual: string
  /** Some policies are all about payloads and some all about counts, so that two of a kind meet. */
  readonly #weights: { payloads: number; counts: number }

  constructor(random: Random) {
    this.#random = random
    this.#usual = random.pick(ATTESTATIONS)
    const payloads = random.pick([0, 0, 6, 12, 12])
    this.#weights = { payloads, counts: 13 - payloads }
  }

  drawPolicy(): Policy {
    const random = this.#random
    const validations = Array.from({ length: random.pick([1, 2, 2, 3]) }, () => {
      const place = { bound: [], depth: random.pick([0, 0, 1, 1, 2]) }
      return random.chance(0.7) ? this.#loop(place) : this.#test(place)
    })
    return {
      variables: this.#variables,
      // Variables are then not declared in the order of their first use.
      validations: shuffle(random, validations),
      listed: ATTESTATIONS.filter(() => random.chance(0.35)),
      isRequired: random.chance(0.4),
    }
  }

  #choose<T>(forms: Forms<T>): T {
    return this.#random.pick(forms.flatMap(([weight, draw]) => Array(weight).fill(draw)))()
  }

  #test(place: Place): Expression {
    const inner = { ...place, depth: place.depth - 1 }
    const test = () => this.#test(inner)
    const nests = place.depth > 0 ? 1 : 0
    const { payloads, counts } = this.#weights
    return this.#choose<Expression>([
      [counts, () => this.#compare(this.#count(place), place)],
      [payloads, () => this.#attested(place)],
      [Math.sign(payloads), () => this.#result(this.#image(place), this.#attestation())],
      [nests * 7, () => ({ is: '&&', left: test(), right: test() })],
      [nests * 7, () => ({ is: '||', left: test(), right: test() })],
      [nests * 3, () => ({ is: '!', of: test() })],
      [nests * 3, () => ({ is: '?:', test: test(), left: test(), right: test() })],
      [nests * 2, () => this.#loop(inner)],
      [nests * 3, () => this.#variable('test', () => this.#loop({ ...inner, bound: [] }))],
    ])
  }

  #loop(place: Place): Expression {
    const is = this.#random.pick(['all', 'all', 'all', 'exists'] as const)
    const name = `image${place.bound.length}`
    const inside = { ...place, bound: [...place.bound, name] }
    const list = this.#images()
    if (this.#random.chance(0.85)) return { is, list, name, of: this.#test(inside) }
    // Kyverno's own examples first map the images to their counts.
    const counts: Expression = { is: 'map', list, name, of: this.#count(inside) }
    return { is, list: counts, name: 'count', of: this.#compare(item('count'), place) }
  }

  #compare(left: Expression, place: Place): Expression {
    const any = () => this.#random.pick<Operator>(['>', '>=', '<', '<=', '==', '!='])
    return this.#choose<Expression>([
      [8, () => ({ is: '>', left, right: literal(0) })],
      [2, () => ({ is: '>=', left, right: literal(2) })],
      [1, () => ({ is: '==', left, right: literal(0) })],
      [2, () => ({ is: any(), left, right: literal(this.#random.below(4)) })],
      [1, () => ({ is: any(), left: literal(this.#random.below(3)), right: left })],
      [1, () => ({ is: any(), left, right: this.#count({ ...place, depth: 0 }) })],
    ])
  }

  #count(place: Place): Expression {
    const inner = { ...place, depth: place.depth - 1 }
    const count = () => this.#count(inner)
    const call = (attestation?: string) => this.#call(this.#image(place), attestation)
    const [adds, nests] = [place.depth >= 0 ? 1 : 0, place.depth > 0 ? 1 : 0]
    return this.#choose<Expression>([
      [10, () => call()],
      [4, () => call(this.#attestation())],
      [adds * 8, () => ({ is: '+', left: count(), right: count() })],
      [adds, () => ({ is: '-', left: count(), right: count() })],
      [adds * 2, () => this.#variable('count', () => this.#count({ ...inner, bound: [] }))],
      [nests, () => ({ is: '?:', test: this.#test(inner), left: count(), right: count() })],
      [nests, () => this.#countImages(inner)],
    ])
  }

  #countImages(place: Place): Expression {
    const name = `image${place.bound.length}`
    const of = this.#test({ ...place, bound: [...place.bound, name] })
    return { is: 'size', of: { is: 'filter', list: this.#images(), name, of } }
  }

  /** An attestation is verified, and then its result is read. */
  #attested(place: Place): Expression {
    const [image, attestation] = [this.#image(place), this.#attestation()]
    const left: Expression = { is: '>', left: this.#call(image, attestation), right: literal(0) }
    return { is: '&&', left, right: this.#result(image, attestation) }
  }

  #result(image: Expression, attestation: string): Expression {
    const is = this.#random.pick(['==', '==', '!='] as const)
    const right = literal(this.#random.pick(RESULTS))
    return { is, left: { is: 'payload', image, attestation }, right }
  }

  #call(image: Expression, attestation: string | undefined): Expression {
    const keys = shuffle(this.#random, KEYS).slice(0, this.#random.pick([1, 1, 1, 2, 2, 3]))
    return { is: 'count', image, keys, ...(attestation && { attestation }) }
  }

  #attestation(): string {
    return this.#random.chance(0.8) ? this.#usual : this.#random.pick(ATTESTATIONS)
  }

  #image({ bound }: Place): Expression {
    if (bound.length === 0) return { is: 'first', of: CONTAINERS }
    return item(this.#random.chance(0.7) ? bound.at(-1)! : this.#random.pick(bound))
  }

  #images(): Expression {
    const both = (): Expression => ({ is: 'images', lists: ['initContainers', 'containers'] })
    return this.#choose<Expression>([
      [6, () => CONTAINERS],
      [1, () => ({ is: 'images', lists: ['initContainers'] })],
      [2, both],
      [2, () => this.#variable('images', both)],
    ])
  }

  /** Uses a variable of that type again, or declares one. */
  #variable(type: Type, draw: () => Expression): Expression {
    const known = Object.keys(this.#variables).filter((name) => name.startsWith(type))
    if (known.length > 0 && this.#random.chance(0.6))
      return { is: 'variable', name: this.#random.pick(known) }
    const expression = draw()
    const name = `${type}${Object.keys(this.#variables).length}`
    this.#variables[name] = expression
    return { is: 'variable', name }
  }
}

export function drawPolicy(random: Random): Policy {
  return new Grammar(random).drawPolicy()
}

export function shuffle<T>(random: Random, items: readonly T[]): T[] {
  const left = [...items]
  return items.flatMap(() => left.splice(random.below(left.length), 1))
}

/** The expression in CEL. */
export function print(node: Expression): string {
  const operand = (each: Expression) =>
    'left' in each || each.is === '!' || (each.is === 'images' && each.lists.length > 1)
      ? `(${print(each)})`
      : print(each)
  switch (node.is) {
    case 'literal':
      return typeof node.value === 'string' ? `'${node.value}'` : `${node.value}`
    case 'images':
      return node.lists.map((list) => `images.${list}`).join(' + ')
    case 'item':
      return node.name
    case 'variable':
      return `variables.${node.name}`
    case '!':
      return `!${operand(node.of)}`
    case 'first':
      return `${operand(node.of)}[0]`
    case 'size':
      return `size(${print(node.of)})`
    case '?:':
      return `${operand(node.test)} ? ${operand(node.left)} : ${operand(node.right)}`
    case 'all':
    case 'exists':
    case 'map':
    case 'filter':
      return `${operand(node.list)}.${node.is}(${node.name}, ${print(node.of)})`
    case 'count': {
      const attestors = `[${node.keys.map((key) => `attestors.${key}`).join(', ')}]`
      return node.attestation === undefined
        ? `verifyImageSignatures(${print(node.image)}, ${attestors})`
        : `verifyAttestationSignatures(${print(node.image)}, attestations.${node.attestation}, ${attestors})`
    }
    case 'payload':
      return `extractPayload(${print(node.image)}, attestations.${node.attestation}).predicate.result`
    default:
      return `${operand(node.left)} ${node.is} ${operand(node.right)}`
  }
}
