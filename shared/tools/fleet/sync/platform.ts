import { objectAt, objectsAt, stringAt, withFields } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { readLastApplied } from './last-applied.ts'

/**
 * The labels by which managed platforms exclude their own namespaces from every webhook. Any other
 * added term is drift, because it lets Pods pass unchecked.
 */
const PLATFORM_LABEL =
  /^(control-plane|runlevel|([a-z0-9.-]+\.)?(azure\.com|gke\.io|amazonaws\.com|openshift\.io|gardener\.cloud)\/.+)$/

/** The terms that a platform has added to the namespace selectors, by the name of the webhook. */
export function findPlatformTerms(stored: JsonObject): Map<string, JsonObject[]> {
  const lastApplied = readLastApplied(stored)
  return new Map(
    objectsAt(stored, 'webhooks').map((webhook) => {
      const own = getTerms(lastApplied.find(({ name }) => name === webhook.name))
      const added = getTerms(webhook).filter(
        (term) =>
          PLATFORM_LABEL.test(stringAt(term, 'key')) &&
          (term.operator === 'NotIn' || term.operator === 'DoesNotExist') &&
          !includes(own, term),
      )
      return [stringAt(webhook, 'name'), added]
    }),
  )
}

/** The webhooks of a stored configuration, as they were before a platform added to them. */
export function withoutPlatformTerms(stored: JsonObject): JsonObject[] {
  const added = findPlatformTerms(stored)
  return objectsAt(stored, 'webhooks').map((webhook) => {
    const terms = added.get(stringAt(webhook, 'name')) ?? []
    return withTerms(
      webhook,
      getTerms(webhook).filter((term) => !terms.includes(term)),
    )
  })
}

/** These webhooks with what a platform has added to the stored ones, so that a write keeps it. */
export function withPlatformTerms(
  webhooks: readonly JsonObject[],
  stored: JsonObject,
): JsonObject[] {
  const added = findPlatformTerms(stored)
  return webhooks.map((webhook) => {
    const own = getTerms(webhook)
    const more = added.get(stringAt(webhook, 'name')) ?? []
    return withTerms(webhook, [...own, ...more.filter((term) => !includes(own, term))])
  })
}

function getTerms(webhook: JsonObject | undefined): JsonObject[] {
  return objectsAt(webhook, 'namespaceSelector', 'matchExpressions')
}

function withTerms(webhook: JsonObject, terms: JsonObject[]): JsonObject {
  const matchExpressions = terms.length === 0 ? undefined : terms
  const namespaceSelector = withFields(objectAt(webhook, 'namespaceSelector'), { matchExpressions })
  return { ...webhook, namespaceSelector }
}

function includes(terms: readonly JsonObject[], term: JsonObject): boolean {
  return terms.some((each) => isJsonEqual(each, term))
}
