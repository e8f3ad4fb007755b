import type { Origin } from '../../notes.ts'
import { isValidSelector, type SourceSelector } from '../../terms.ts'
import { hasWildcard } from '../../wildcards.ts'
import type { Formula } from './cel/formula.ts'
import { and, not, or } from './cel/logic.ts'
import { someEntry } from './lists.ts'
import { fitsPattern } from './texts.ts'
import { Untranslatable } from './untranslatable.ts'
import { constant, ifField, type Value } from './values.ts'

/** The object has a label or an annotation whose key fits `key`, and its value one of `values`. */
export function hasEntry(
  object: Value,
  map: 'labels' | 'annotations',
  key: string,
  values: readonly string[],
): Formula {
  const fits = (value: Value) => or(...values.map((each) => fitsPattern(value, constant(each))))
  const has = (entries: Value) =>
    hasWildcard(key)
      ? someEntry(entries, (name, value) => and(fitsPattern(name, constant(key)), fits(value)))
      : ifField(entries, key, fits, false)
  return ifField(object, 'metadata', (metadata) => ifField(metadata, map, has, false), false)
}

/** A label selector, with Kyverno's wildcards. */
export function isSelected(object: Value, selector: SourceSelector, at: Origin): Formula {
  const message =
    'Kyverno cannot parse these matchExpressions: use keys and values without wildcards'
  if (!isValidSelector(selector)) throw new Untranslatable(message, at)
  const { matchLabels = {}, matchExpressions = [] } = selector
  return and(
    ...Object.entries(matchLabels).map(([key, value]) => hasEntry(object, 'labels', key, [value])),
    ...matchExpressions.map(({ key, operator, values = [] }) => {
      const has = hasEntry(object, 'labels', key, operator.endsWith('In') ? values : ['*'])
      return operator.includes('Not') ? not(has) : has
    }),
  )
}

/**
 * True if the selector matches an empty set of labels. Kyverno treats an object without a namespace
 * as if its namespace had no labels.
 */
export function selectsNoLabels(selector: SourceSelector, at: Origin): boolean {
  return isSelected(constant({}), selector, at) === true
}
