import { and, indented, or } from './expression.ts'
import type { Demand, MigratedAttestor, PlannedAttestation } from './plan.ts'

type Leaf = Extract<Demand, { by: MigratedAttestor }>

/** Turns the demands of one policy into CEL about `ref`, and names what they refer to. */
export class DemandWriter {
  readonly attestors: { name: string; planned: MigratedAttestor }[] = []
  readonly attestations: { name: string; key: string; fields: object }[] = []
  readonly #unusable: ReadonlySet<MigratedAttestor>

  constructor(unusable: ReadonlySet<MigratedAttestor>) {
    this.#unusable = unusable
  }

  cel(demand: Demand): string {
    return this.#cel(this.#reduced(demand))
  }

  /** Constants are folded first, so that no unused attestor is declared. */
  #reduced(demand: Demand): Demand {
    if (typeof demand === 'boolean') return demand
    if ('by' in demand) return this.#unusable.has(demand.by) ? false : demand
    const parts = demand.of.map((each) => this.#reduced(each))
    const least = demand.least - parts.filter((each) => each === true).length
    const of = parts.filter((each) => typeof each !== 'boolean')
    if (least <= 0 || least > of.length) return least <= 0
    return (of.length === 1 ? of[0] : undefined) ?? { least, of }
  }

  #cel(demand: Demand): string {
    if (typeof demand === 'boolean') return String(demand)
    if ('by' in demand) return this.#leaf(demand)
    const { least, of } = demand
    const leaves = of.filter((each): each is Leaf => typeof each === 'object' && 'by' in each)
    const attestation = leaves[0]?.attestation
    const isAlike = leaves.filter((each) => each.attestation === attestation).length === of.length
    if (isAlike && attestation?.condition === undefined) return this.#count(leaves, least)
    const parts = of.map((each) => this.#cel(each))
    if (least === 1) return or(parts)
    if (least === of.length) return and(parts)
    return `[\n${indented(parts.join(',\n'))}\n].filter(met, met).size() >= ${least}`
  }

  #leaf(leaf: Leaf): string {
    const signed = this.#count([leaf], 1)
    const { attestation, by } = leaf
    if (attestation?.condition === undefined) return signed
    const payload = `extractPayload(ref, attestations.${this.#attestation(attestation, by)})`
    const predicate = 'intoto' in attestation.fields ? `${payload}.predicate` : payload
    return `${signed} &&\n[${predicate}].all(predicate,\n${indented(attestation.condition)})`
  }

  #count(leaves: readonly Leaf[], least: number): string {
    const who = `[${leaves.map(({ by }) => `attestors.${this.#attestor(by)}`).join(', ')}]`
    const enough = least === 1 ? '> 0' : `>= ${least}`
    const [first] = leaves
    if (first?.attestation === undefined) return `verifyImageSignatures(ref, ${who}) ${enough}`
    const name = this.#attestation(first.attestation, first.by)
    return `verifyAttestationSignatures(ref, attestations.${name}, ${who}) ${enough}`
  }

  #attestor(planned: MigratedAttestor): string {
    const known = this.attestors.find((each) => each.planned === planned)
    if (known !== undefined) return known.name
    const name = identifier(planned.name, this.attestors)
    this.attestors.push({ name, planned })
    return name
  }

  /** A name has one payload, so a condition needs one name per attestor that it reads. */
  #attestation({ name: preferred, fields, condition }: PlannedAttestation, by: MigratedAttestor) {
    const key = JSON.stringify([fields, condition && this.#attestor(by)])
    const known = this.attestations.find((each) => each.key === key)
    if (known !== undefined) return known.name
    const name = identifier(preferred, this.attestations)
    this.attestations.push({ name, key, fields })
    return name
  }
}

const RESERVED =
  /^(\d|$|(as|break|const|continue|else|false|for|function|if|import|in|let|loop|namespace|null|package|return|true|var|void|while)$)/

function identifier(preferred: string, taken: readonly { name: string }[]): string {
  const plain = preferred.replaceAll(/\W+/g, '_')
  const base = RESERVED.test(plain) ? `the_${plain}` : plain
  let name = base
  for (let number = 2; taken.some((each) => each.name === name); number++)
    name = `${base}_${number}`
  return name
}
