import { getName, objectAt, objectsAt, stringAt, withFields } from '../../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../../json.ts'
import { isPlatformTerm, type PlatformName, type Term } from '../../../webhook/platforms.ts'
import { readTerm } from '../../../webhook/reach.ts'
import { readLastApplied } from './last-applied.ts'

// This file tells our terms in a namespace selector apart from those that a platform has added. Any
// other added term is drift, because it lets Pods pass unchecked.

/** What the config says of a cluster's objects. */
export interface Expected {
  platform?: PlatformName | undefined
  /** A term that the wanted objects have too is ours, even if it looks like a platform's. */
  wanted?: readonly JsonObject[]
}

/** Lists the terms that a platform has added to each webhook of a stored configuration. */
export function listAddedTerms(stored: JsonObject, expected: Expected): Term[][] {
  return objectsAt(stored, 'webhooks').map((webhook) =>
    findAdded(webhook, stored, expected).map(readTerm),
  )
}

/**
 * Returns the webhooks or the spec of a stored object, without the terms that a platform has added.
 */
export function withoutPlatformTerms(stored: JsonObject, expected: Expected): JsonObject {
  const strip = (part: JsonObject) => {
    const added = findAdded(part, stored, expected)
    return withTerms(
      part,
      getTerms(part).filter((term) => !added.includes(term)),
    )
  }
  if (stringAt(stored, 'kind').endsWith('WebhookConfiguration'))
    return { webhooks: objectsAt(stored, 'webhooks').map(strip) }
  const spec = objectAt(stored, 'spec')
  const matchConstraints = spec.matchConstraints && strip(objectAt(spec, 'matchConstraints'))
  return { spec: withFields(spec, { matchConstraints }) }
}

/**
 * Adds the platform's terms from the stored webhooks to these, so that writing them keeps those
 * terms.
 */
export function withPlatformTerms(
  webhooks: readonly JsonObject[],
  stored: JsonObject,
  expected: Expected,
): JsonObject[] {
  return webhooks.map((webhook) => {
    const before = findPart(stored, webhook)
    const added = before === undefined ? [] : findAdded(before, stored, expected)
    const own = getTerms(webhook)
    return withTerms(webhook, [...own, ...added.filter((term) => !includes(own, term))])
  })
}

/** `part` is a webhook of `stored`, or the `matchConstraints` of that policy. */
function findAdded(
  part: JsonObject,
  stored: JsonObject,
  { platform, wanted = [] }: Expected,
): JsonObject[] {
  const same = wanted.find((each) => each.kind === stored.kind && getName(each) === getName(stored))
  const records = [readLastApplied(stored), same ?? {}].map((each) =>
    getTerms(findPart(each, part)),
  )
  const terms = getTerms(part)
  return terms.filter((term, index) => {
    // A platform may add a term that is there already.
    const earlier = count(terms.slice(0, index), term)
    const isOurs = records.some((own) => earlier < count(own, term))
    return !isOurs && isPlatformTerm(platform, readTerm(term))
  })
}

function findPart(object: JsonObject, { name }: JsonObject): JsonObject | undefined {
  return name === undefined
    ? objectAt(object, 'spec', 'matchConstraints')
    : objectsAt(object, 'webhooks').find((each) => each.name === name)
}

function getTerms(part: JsonObject | undefined): JsonObject[] {
  return objectsAt(part, 'namespaceSelector', 'matchExpressions')
}

function withTerms(part: JsonObject, terms: JsonObject[]): JsonObject {
  const matchExpressions = terms.length === 0 ? undefined : terms
  const namespaceSelector = withFields(objectAt(part, 'namespaceSelector'), { matchExpressions })
  return { ...part, namespaceSelector }
}

function count(terms: readonly JsonObject[], term: JsonObject): number {
  return terms.filter((each) => isJsonEqual(each, term)).length
}

function includes(terms: readonly JsonObject[], term: JsonObject): boolean {
  return count(terms, term) > 0
}
