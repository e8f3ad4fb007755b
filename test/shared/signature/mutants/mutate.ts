import type { Bytes } from '#shared/bytes.ts'
import { type DerElement, encodeDer, readDer } from '#shared/signature/der.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import type { Random } from '#test/generator/random.ts'

const ODD_BYTES = [0, 1, 0x7f, 0x80, 0x81, 0x82, 0x84, 0xff, 0x0a, 0x22, 0x5c]
const ODD_TAGS = [
  1, 2, 3, 4, 5, 6, 0x0c, 0x13, 0x16, 0x17, 0x18, 0x1e, 0x30, 0x31, 0x80, 0xa0, 0xa1,
]
const ODD_VALUES = [
  null,
  true,
  0,
  -1,
  1.5,
  2 ** 53,
  1e300,
  '',
  '0',
  '-1',
  'AAAA',
  '\ud800',
  '__proto__',
  'constructor',
  [],
  [[]],
  [null],
  {},
]
const PEM_BODY = /(?<=-----\n)[A-Za-z0-9+/=\n]{64,}(?=\n-----END)/

/**
 * Makes one change to a document. It goes down through JSON, PEM, base64 and DER and writes each level anew, so that most changes get
 * past the outer parsers. The donor is a genuine document of the same form: its parts are signed, but say something else.
 */
export function mutate(random: Random, bytes: Buffer, donor: Buffer): Buffer {
  if (random.chance(0.08)) return donor
  if (random.chance(0.12)) return mutateBytes(random, bytes, donor)
  const json = readJson(bytes)
  if (json !== undefined)
    return Buffer.from(JSON.stringify(mutateJson(random, json, readJson(donor))))
  const body = PEM_BODY.exec(`${bytes}`)?.[0]
  if (body !== undefined) {
    const changed = mutateBase64(random, body, PEM_BODY.exec(`${donor}`)?.[0] ?? '', 'base64')
    return Buffer.from(`${bytes}`.replace(body, changed))
  }
  const elements = readElements(bytes)
  if (elements.length > 0) return mutateDer(random, elements, readElements(donor))
  return mutateBytes(random, bytes, donor)
}

function mutateBytes(random: Random, bytes: Buffer, donor: Buffer): Buffer {
  const at = random.below(bytes.length)
  const count = 1 + random.below(random.pick([4, 100]))
  const splice = (removed: number, added: Iterable<number>) =>
    Buffer.concat([bytes.subarray(0, at), Buffer.from([...added]), bytes.subarray(at + removed)])
  const noise = () => Array.from({ length: count }, () => random.below(256))
  return random.pick([
    () => splice(1, [(bytes[at] ?? 0) ^ (1 << random.below(8))]),
    () => splice(1, [(bytes[at] ?? 0) + random.pick([1, -1])]),
    () => splice(1, [random.pick(ODD_BYTES)]),
    () => splice(0, noise()),
    () => splice(count, noise()),
    () => splice(count, []),
    () => splice(count, donor.subarray(at, at + count)),
    () => splice(0, bytes.subarray(at, at + count)),
    () => bytes.subarray(0, at),
    () => Buffer.concat([bytes, Buffer.from(noise())]),
  ])()
}

function mutateDer(
  random: Random,
  elements: readonly DerElement[],
  donors: readonly DerElement[],
): Buffer {
  // Each element is picked in proportion to its size, so that the deep ones are reached.
  let rest = random.below(elements.reduce((sum, { whole }) => sum + whole.length + 8, 0))
  const at = elements.findIndex(({ whole }) => {
    rest -= whole.length + 8
    return rest < 0
  })
  const { tag, content, whole } = elements[at]!
  const donor = donors[at]
  const all = elements.map((each): Uint8Array => each.whole)
  const replace = (...added: Uint8Array[]) => Buffer.concat(all.toSpliced(at, 1, ...added))
  const inner = readElements(content)
  // A large element is seldom changed as a whole, or few changes would reach its parts.
  if (inner.length > 0 && !random.chance(0.02 + 8 / whole.length))
    return replace(encodeDer(tag, mutateDer(random, inner, readElements(donor?.content))))
  const changeContent = () =>
    replace(
      encodeDer(tag, mutateBytes(random, Buffer.from(content), Buffer.from(donor?.content ?? []))),
    )
  return random.pick([
    changeContent,
    changeContent,
    changeContent,
    () => replace(),
    () => replace(whole, whole),
    () => replace(donor?.whole ?? random.pick(all)),
    () => replace(encodeDer(tag)),
    () => replace(encodeDer(tag, whole)),
    () => replace(encodeDer(random.pick(ODD_TAGS), content)),
    () => Buffer.concat(all.toReversed()),
  ])()
}

function mutateJson(random: Random, json: Json, donorJson: Json): Json {
  const places = listPlaces(json, donorJson)
  if (places.length === 0) return random.pick(ODD_VALUES)
  const { parent, key, donor } = random.pick(places)
  const value = parent[key]
  if (typeof value === 'string' && random.chance(0.6)) {
    parent[key] = mutateText(random, value, typeof donor === 'string' ? donor : '')
    return json
  }
  const set = (changed: Json) => () => Object.assign(parent, { [key]: changed })
  const isList = Array.isArray(parent)
  random.pick<() => unknown>([
    set(donor),
    set(donor),
    set(random.pick(ODD_VALUES)),
    set(typeof value === 'number' ? value + 1 : [value]),
    () => (isList ? parent.splice(Number(key), 1) : delete parent[key]),
    () => (isList ? parent.push(value) : Object.assign(parent, { [key.toUpperCase()]: donor })),
    () =>
      isList
        ? parent.unshift(donor)
        : Object.assign(parent, { [key]: undefined, [`${key}s`]: value }),
  ])()
  return json
}

/** Every member and item below the value, with what the donor has in the same place. */
function listPlaces(parent: Json, donors: Json): { parent: Json; key: string; donor: Json }[] {
  if (typeof parent !== 'object' || parent === null) return []
  return Object.keys(parent).flatMap((key) => [
    { parent, key, donor: donors?.[key] },
    ...listPlaces(parent[key], donors?.[key]),
  ])
}

function mutateText(random: Random, text: string, donor: string): string {
  if (/^\d+$/.test(text) && random.chance(0.5)) return String(BigInt(text) + random.pick([1n, -1n]))
  const encoding = (['base64', 'base64url'] as const).find(
    (each) => text.length > 20 && Buffer.from(text, each).toString(each) === text,
  )
  if (encoding !== undefined && random.chance(0.85))
    return mutateBase64(random, text, donor, encoding)
  return `${mutate(random, Buffer.from(text), Buffer.from(donor))}`
}

function mutateBase64(
  random: Random,
  text: string,
  donor: string,
  encoding: BufferEncoding,
): string {
  return mutate(random, Buffer.from(text, encoding), Buffer.from(donor, encoding)).toString(
    encoding,
  )
}

/** The JSON object that the bytes hold, if they hold one. */
export function readJson(bytes: Buffer): Json {
  try {
    const json = JSON.parse(`${bytes}`.replace(/^\ufeff/, ''))
    return typeof json === 'object' && json !== null ? json : undefined
  } catch {
    return undefined
  }
}

function readElements(bytes: Uint8Array = new Uint8Array()): readonly DerElement[] {
  return readDer(bytes as Bytes) ?? []
}
