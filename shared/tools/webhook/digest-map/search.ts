import { FALLBACK_KEY, FALLBACK_RESOURCE, MAX_NAMES_IN_RULE, RESOURCE_PREFIX } from './format.ts'

// These functions write the CEL by which the policy searches the digest map. Their arguments are CEL
// too. The lines that start with `start` sort between it and `end`, which adds a tilde to it.

/** A role without rules has null in their place. */
const RULES = '(has(params.rules) && params.rules != null ? params.rules : [])'

const NAMES = 'rule.?resourceNames.orValue([])'

const hasResource = (resource: string) => `${resource} in rule.?resources.orValue([])`

/** A rule's names are sorted, so the policy reads only the slices of this length that can match. */
const SLICE = 20

const SLICE_STARTS = `[${Array.from({ length: MAX_NAMES_IN_RULE / SLICE }, (_, at) => at * SLICE).join(', ')}]`

const MAY_MATCH = `at < size(names) && (at + ${SLICE} >= size(names) || names[at + ${SLICE}] >= start) && names[at] < end`

const SLICED = `names.slice(at, at + ${SLICE} < size(names) ? at + ${SLICE} : size(names))`

/** Gives `body` the variables `start` and `end`. */
const withRange = (start: string, body: string) =>
  `[${start}].map(start, [start + '~'].map(end, ${body})[0])[0]`

const withOwner = (key: string, body: string) =>
  withRange(
    `request.namespace + ' ' + ${key} + ' '`,
    `['${RESOURCE_PREFIX}' + ${key}.charAt(0)].map(resource, ${body})[0]`,
  )

/** The images under an owner's key, each as tag@digest. */
export function findOwnImages(key: string): string {
  return withOwner(
    key,
    `${RULES}.map(rule, ${hasResource('resource')}, ${NAMES}).map(names, ${SLICE_STARTS}.map(at, ${MAY_MATCH}, ${SLICED})).flatten(2).map(name, name.startsWith(start), name.substring(size(start)))`,
  )
}

/** True if `findOwnImages` finds any. It stops at the first. */
export function hasOwnImages(key: string): string {
  return withOwner(
    key,
    `${RULES}.exists(rule, ${hasResource('resource')} && [${NAMES}].exists(names, ${SLICE_STARTS}.exists(at, ${MAY_MATCH} && ${SLICED}.exists(name, name.startsWith(start)))))`,
  )
}

/** The names of the fallbacks, as one list for each rule. */
export const FALLBACK_RULES = `${RULES}.map(rule, ${hasResource(`'${FALLBACK_RESOURCE}'`)}, ${NAMES})`

/**
 * What follows `text` in the fallbacks that have it after `FALLBACK_KEY`. A name has several lines,
 * and if any line matches, one in the last name before `end` does. Only that name is read.
 */
export function findFallbacks(rules: string, text: string): string {
  return withRange(
    `request.namespace + ' ${FALLBACK_KEY}' + ${text}`,
    `${rules}.map(names, ${SLICE_STARTS}.map(at, ${MAY_MATCH}, ${SLICED})).flatten(2).filter(name, name < end).reverse()[?0].orValue('').split(',').map(line, line.startsWith(start), line.substring(size(start)))`,
  )
}
