import { compileRegex } from '../../../../cel/regex/engine.ts'
import type { Regex } from '../../../../cel/types.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import type { JsonObject } from '../../../../json.ts'
import { toTimestamp } from '../../../apiserver/generated.ts'
import { groupsOf } from '../../../grouped.ts'
import { formatEntryName, listEntryImages } from '../names.ts'
import { getGroupKey, MAX_FILTERED_IMAGES } from './fit.ts'
import {
  HUB_PREFIXES,
  joinExemptingPatterns,
  LOCALHOST,
  MAX_USUAL_CHARS,
  toFullName,
  UNUSUAL_NAME,
  USUAL_NAME,
  WITHOUT_REGISTRY,
} from './patterns.ts'
import type { FilterTerm, ImageFilter } from './types.ts'

// A filter leaves the images that need no signature out of an entry's name. The API server applies
// it as CEL, and a refresh applies it in TypeScript. Both forms are in this file, because they have
// to give the same name.

/**
 * The name that the condition asks for when a Pod is created at this time, in epoch milliseconds.
 * Undefined for a Pod that cannot be listed.
 */
export function toListedName(
  { filter }: { filter: ImageFilter },
  namespace: string,
  spec: JsonObject,
  time: number,
): string | undefined {
  const lists = listEntryImages(namespace, spec)
  if (lists === undefined) return undefined
  const isKept = (image: string) =>
    lists.flat().length > MAX_FILTERED_IMAGES ||
    !isUsual(image) ||
    !filter.policies.every((policy) =>
      filter.terms.some(
        (term) => term.policy === policy && excludesImage(term, { namespace, image, time }),
      ),
    )
  return formatEntryName(
    namespace,
    lists.map((images) => images.filter(isKept)),
  )
}

/**
 * Returns the entry names that the condition looks up for a Pod between two times. There can be
 * several if an exception expires in between.
 */
export function listNames(
  list: { filter: ImageFilter },
  namespace: string,
  spec: JsonObject,
  { from, until }: { from: number; until: number },
): string[] {
  const ends = list.filter.terms
    .flatMap((term) => term.until ?? [])
    .filter((end) => end > from && end < until)
  const names = [...new Set([from, ...ends])].flatMap(
    (time) => toListedName(list, namespace, spec, time) ?? [],
  )
  return [...new Set(names)]
}

/** An image of a Pod that is created in a namespace at a time, in epoch milliseconds. */
export interface CreatedImage {
  namespace: string
  image: string
  time: number
}

export function excludesImage(term: FilterTerm, { namespace, image, time }: CreatedImage): boolean {
  if ((term.namespace ?? namespace) !== namespace || time >= (term.until ?? Infinity)) return false
  if (term.kind === 'named') return toFullName(image) === term.pattern
  const isExempt = term.kind === 'exempt'
  const regex =
    compiled.get(term) ??
    compileRegex(isExempt ? joinExemptingPatterns([term.pattern]) : term.pattern)
  compiled.set(term, regex)
  return regex.test(toFullName(image)) === isExempt
}

/**
 * For an image with a tag and a digest that stays in an entry's name, returns until when every policy
 * spares it, provided that the tag has this digest. Undefined if one does not.
 */
export function findTagExemptionEnd(
  { policies, terms }: ImageFilter,
  created: CreatedImage,
): number | undefined {
  const tag = { ...created, image: withoutDigest(created.image) }
  if (tag.image === created.image || !/:[^/]*$/.test(tag.image) || !isUsual(created.image))
    return undefined
  // An entry names an image that is left out now only for the time after its exception.
  const isLeftOutBy = (policy: string) =>
    terms.some((term) => term.policy === policy && excludesImage(term, created))
  if (policies.every(isLeftOutBy)) return undefined
  const spares = (term: FilterTerm) =>
    excludesImage(term, created) || (term.kind !== 'uncovered' && excludesImage(term, tag))
  const ends = policies.map((policy) =>
    terms
      .filter((term) => term.policy === policy && spares(term))
      .map(({ until = Number.POSITIVE_INFINITY }) => until),
  )
  return ends.some((own) => own.length === 0)
    ? undefined
    : Math.min(...ends.map((own) => Math.max(...own)))
}

const compiled = new WeakMap<FilterTerm, Regex>()

/**
 * False for an unusually spelled image. The patterns may be wrong about such an image, so it always
 * stays in the entry's name.
 */
export function isUsual(image: string): boolean {
  const name = toFullName(image)
  return name.length <= MAX_USUAL_CHARS && USUAL.test(name) && !UNUSUAL.test(name)
}

const USUAL = new RegExp(USUAL_NAME)
const UNUSUAL = new RegExp(UNUSUAL_NAME)

/** A JSON string is also a valid CEL string literal. Other quotes would make applied webhooks drift. */
const quote = (text: string) => JSON.stringify(text)
const matches = (name: string, pattern: string) => `${name}.matches(${quote(pattern)})`

const FULL_NAME = `!i.contains('/') ? '${HUB_PREFIXES.library}' + i : ${matches('i', WITHOUT_REGISTRY)} && !i.startsWith('${LOCALHOST}') ? '${HUB_PREFIXES.hub}' + i : i`

/**
 * Returns CEL that removes the filtered images from each list in the variable `images`. If a term
 * expires, the CEL also reads the variable `created`, which is the time as RFC 3339 in UTC.
 */
export function formatFilter({ policies, terms }: ImageFilter): string {
  const ofPolicies = policies.map((policy) => terms.filter((term) => term.policy === policy))
  if (ofPolicies.some((own) => own.length === 0)) return 'images'
  const isSpared = [
    `size(n) <= ${MAX_USUAL_CHARS}`,
    ...new Set(ofPolicies.map((own) => `(${formatTerms(own)})`)),
    matches('n', USUAL_NAME),
    `!${matches('n', UNUSUAL_NAME)}`,
  ].join(' && ')
  return `images.map(l, l.filter(i, ${HAS_MANY} || ![${FULL_NAME}].all(n, ${isSpared})))`
}

const HAS_MANY = `size(images[0]) + size(images[1]) + size(images[2]) > ${MAX_FILTERED_IMAGES}`

function formatTerms(terms: readonly FilterTerm[]): string {
  const uncovered = terms.filter(({ kind }) => kind === 'uncovered')
  const exempt = terms.filter(({ kind }) => kind !== 'uncovered')
  const tests = groupsOf(exempt, getGroupKey).map((same) => {
    const [{ kind, namespace, until }] = same
    const patterns = same.map(({ pattern }) => pattern)
    const test =
      kind === 'named'
        ? `n in ${JSON.stringify(patterns)}`
        : matches('n', joinExemptingPatterns(patterns))
    const end = until === undefined ? '' : `created < '${toTimestamp(until)}' && `
    return { namespace, test: end + test }
  })
  const inNamespaces = groupsOf(tests, ({ test }) => test).map((same) => {
    const names = same.map(({ namespace }) => namespace)
    const [{ test }] = same
    return names.includes(undefined)
      ? test
      : `request.namespace in ${JSON.stringify(names)} && ${test}`
  })
  return [...uncovered.map(({ pattern }) => `!${matches('n', pattern)}`), ...inNamespaces].join(
    ' || ',
  )
}
