import { type Bytes, isDigest, utf8 } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import { pinnedDigest } from '../image/pin.ts'
import { decodeJson, getOwn, isJsonObject, type JsonValue, stringifyJson } from '../json.ts'
import { MAX_SEAL_BYTES } from '../limits/seal.ts'
import { isLasting } from './facts.ts'
import type { Fact, Outcomes } from './types.ts'

/** The host function whose facts are about attestations. */
const ATTESTATIONS = 'verifyAttestationSignatures'

const FACT = ['number', 'number', 'number', 'number'] as const
const ATTESTED_FACT = [...FACT, 'number', 'number'] as const

/** The contents of a seal. Times are epoch milliseconds. */
export interface SealBody {
  outcomes: Outcomes
  issuedAt: number
  expiresAt: number
}

/**
 * The bytes of a seal's body. Repeated strings stand once in a table and are referred to by index,
 * so that hundreds of facts fit: `{iat, exp, policies: [[name, hash, evaluated]], functions,
 * images, attestors, facts: [[policy, function, image, attestor]]}`. An attestor with expressions
 * is `[name, hash of their results]`.
 *
 * A fact about an attestation has two more indices, into `attestations` and `blobs: [[digest,
 * size]]`. These tables exist only with such facts, and a reader that predates them refuses the
 * body. `record`, `silent: [[name, milliseconds]]`, `added: [image]` and `signers: [[name, fact…]]`
 * are optional, and older readers ignore them.
 *
 * A fact's digest is the suffix of its image; facts about unpinned images are left out. Throws
 * `SEAL_TOO_LARGE`.
 */
export function encodeBody({ outcomes, issuedAt, expiresAt }: SealBody): Bytes {
  const policies = new Table()
  const functions = new Table()
  const images = new Table()
  const attestors = new Table()
  const attestations = new Table()
  const blobs = new Table()
  for (const { policy, policyHash } of outcomes.policies) policies.index([policy, policyHash, 1])
  const evaluated = policies.size
  const signers = new Map<string, number[]>()
  const facts = outcomes.facts.filter(isLasting).map((fact, index) => {
    if (fact.signer) signers.set(fact.signer, [...(signers.get(fact.signer) ?? []), index])
    const known = policies.find([fact.policy, fact.policyHash, 1])
    return [
      known ?? policies.index([fact.policy, fact.policyHash, 0]),
      functions.index(fact.function),
      images.index(fact.image),
      attestors.index(
        fact.inputsHash === undefined ? fact.attestor : [fact.attestor, fact.inputsHash],
      ),
      ...(fact.attestation === undefined || fact.payload === undefined
        ? []
        : [
            attestations.index(fact.attestation),
            blobs.index([fact.payload.digest, fact.payload.size]),
          ]),
    ]
  })
  const added = outcomes.added?.map((image) => images.index(image))
  const body = {
    iat: issuedAt,
    exp: expiresAt,
    policies: policies.rows,
    functions: functions.rows,
    images: images.rows,
    attestors: attestors.rows,
    ...(attestations.size === 0 ? {} : { attestations: attestations.rows, blobs: blobs.rows }),
    facts,
    ...(outcomes.record !== undefined && { record: outcomes.record }),
    ...(outcomes.silent?.length && { silent: outcomes.silent.map((row) => [...row]) }),
    ...(added && { added }),
  }
  const named = signers.size > 0 && { signers: [...signers].map((row) => row.flat()) }
  let bytes = utf8(stringifyJson({ ...body, ...named }))
  // Only the log needs the signers, so they must not cost a Pod its seal.
  if (bytes.length > MAX_SEAL_BYTES) bytes = utf8(stringifyJson(body))
  if (bytes.length > MAX_SEAL_BYTES) {
    throw new AdmissionError(
      'SEAL_TOO_LARGE',
      `a seal of ${facts.length} facts and ${evaluated} policies takes ${bytes.length} bytes; the limit is ${MAX_SEAL_BYTES}`,
    )
  }
  return bytes
}

/** The body in these bytes. Throws `JSON_INVALID` or `SIGNATURE_MALFORMED` for anything that `encodeBody` does not write. */
export function decodeBody(bytes: Uint8Array): SealBody {
  const body = decodeJson(bytes, { maxDepth: 3 })
  if (!isJsonObject(body)) throw malformed('is not an object')
  const policies = list(body, 'policies').map((row) => tuple(row, ['string', 'string', 'number']))
  const functions = list(body, 'functions').map((row) => text(row))
  const images = list(body, 'images').map((row) => text(row))
  const attestors = list(body, 'attestors').map(readAttestor)
  const attested = readAttested(body)
  const facts = list(body, 'facts').map((row): Fact => {
    const isAttested = Array.isArray(row) && row.length > 4
    const [p, f, i, a, t, b] = tuple(row, isAttested ? ATTESTED_FACT : FACT)
    const [policy, policyHash] = at(policies, p)
    const image = at(images, i)
    const digest = pinnedDigest(image)
    if (digest === undefined) throw malformed('has a fact about an image that is not pinned')
    const name = at(functions, f)
    if ((name === ATTESTATIONS) !== isAttested) throw malformed('has a fact without a subject')
    return {
      policy: text(policy),
      policyHash: text(policyHash),
      function: name,
      image,
      digest,
      ...at(attestors, a),
      ...(isAttested
        ? { attestation: at(attested.attestations, t), payload: at(attested.blobs, b) }
        : {}),
    }
  })
  for (const row of getOwn(body, 'signers') === undefined ? [] : list(body, 'signers')) {
    const [name, ...indexes] = Array.isArray(row) ? row : []
    const signer = text(name)
    for (const index of indexes) at(facts, index).signer = signer
  }
  const evaluated = policies.filter(([, , flag]) => flag === 1)
  const record = getOwn(body, 'record')
  const silent = getOwn(body, 'silent') === undefined ? [] : list(body, 'silent').map(readSilent)
  const added = getOwn(body, 'added') === undefined ? undefined : list(body, 'added')
  return {
    outcomes: {
      ...(added && { added: added.map((index) => at(images, index)) }),
      ...(record !== undefined && { record: text(record) }),
      ...(silent.length > 0 && { silent }),
      policies: evaluated.map(([policy, hash]) => ({
        policy: text(policy),
        policyHash: text(hash),
      })),
      facts,
    },
    issuedAt: time(body, 'iat'),
    expiresAt: time(body, 'exp'),
  }
}

function readSilent(row: JsonValue): [string, number] {
  const [name, waitedMs] = tuple(row, ['string', 'number'])
  return [text(name), Number(waitedMs)]
}

function readAttestor(row: JsonValue): Pick<Fact, 'attestor' | 'inputsHash'> {
  if (typeof row === 'string') return { attestor: row }
  const [name, hash] = tuple(row, ['string', 'string'])
  return { attestor: text(name), inputsHash: text(hash) }
}

/** The two tables of facts about attestations, empty where there are none. */
function readAttested(body: { [key: string]: JsonValue }) {
  if (getOwn(body, 'attestations') === undefined) return { attestations: [], blobs: [] }
  const blobs = list(body, 'blobs').map((row) => {
    const [digest, size] = tuple(row, ['string', 'number'])
    if (typeof digest !== 'string' || !isDigest(digest))
      throw malformed('has a blob without a digest')
    if (typeof size !== 'number' || !Number.isSafeInteger(size) || size < 0) {
      throw malformed('has a blob without a size')
    }
    return { digest, size }
  })
  return { attestations: list(body, 'attestations').map((row) => text(row)), blobs }
}

type Row = string | (string | number)[]

/** A string gets a prefix that no JSON list starts with. */
function keyOf(row: Row): string {
  return typeof row === 'string' ? `"${row}` : JSON.stringify(row)
}

/** Distinct rows in the order they were first seen. */
class Table {
  readonly rows: JsonValue[] = []
  readonly #indices = new Map<string, number>()

  get size(): number {
    return this.rows.length
  }

  find(row: Row): number | undefined {
    return this.#indices.get(keyOf(row))
  }

  index(row: Row): number {
    const key = keyOf(row)
    const known = this.#indices.get(key)
    if (known !== undefined) return known
    this.#indices.set(key, this.rows.length)
    return this.rows.push(row) - 1
  }
}

function list(body: { [key: string]: JsonValue }, key: string): JsonValue[] {
  const value = getOwn(body, key)
  if (!Array.isArray(value)) throw malformed(`has no list "${key}"`)
  return value
}

function tuple(row: JsonValue, types: readonly ('string' | 'number')[]): JsonValue[] {
  const isRight =
    Array.isArray(row) &&
    row.length === types.length &&
    row.every((value, index) => typeof value === types[index])
  if (!isRight) throw malformed('has a row of the wrong shape')
  return row
}

function at<T>(rows: readonly T[], index: JsonValue | undefined): T {
  const row = typeof index === 'number' ? rows[index] : undefined
  if (row === undefined) throw malformed('refers to a row that does not exist')
  return row
}

function text(value: JsonValue | undefined): string {
  if (typeof value !== 'string') throw malformed('has a value that is not a string')
  return value
}

function time(body: { [key: string]: JsonValue }, key: string): number {
  const value = getOwn(body, key)
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) {
    throw malformed(`has no time "${key}"`)
  }
  return value
}

function malformed(problem: string): AdmissionError {
  return new AdmissionError('SIGNATURE_MALFORMED', `the body of the seal ${problem}`)
}
