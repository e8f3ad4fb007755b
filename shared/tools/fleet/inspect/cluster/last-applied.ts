import { objectAt, objectsAt, stringAt, withFields } from '../../../../json/fields.ts'
import { tryParseObject } from '../../../../json/try-parse.ts'
import type { JsonObject } from '../../../../json.ts'

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

/**
 * The size limit for kubectl's last-applied annotation, in characters. All annotations of an object
 * may have 256 KiB together.
 */
const MAX_LAST_APPLIED_CHARS = 200_000

/**
 * Returns the annotation in which kubectl records what was applied. A later `kubectl apply`, as in
 * an emergency, removes only the webhooks and fields that it lists. Their values do not matter for
 * that, so the token and long values are left out.
 */
export function recordLastApplied(webhooks: readonly JsonObject[]): JsonObject {
  const outline = webhooks.map((webhook) =>
    withFields(webhook, {
      rules: undefined,
      clientConfig: Object.fromEntries(
        Object.keys(objectAt(webhook, 'clientConfig')).map((key) => [
          key,
          key === 'service' ? {} : '',
        ]),
      ),
      matchConditions:
        webhook.matchConditions &&
        objectsAt(webhook, 'matchConditions').map((each) => ({ name: stringAt(each, 'name') })),
    }),
  )
  const whole = JSON.stringify({ webhooks: outline })
  if (whole.length <= MAX_LAST_APPLIED_CHARS) return { [LAST_APPLIED]: whole }
  return { [LAST_APPLIED]: JSON.stringify({ webhooks: outline.map(({ name }) => ({ name })) }) }
}

/**
 * Returns the last-applied annotation for a companion policy. It holds only the namespace selector,
 * because nothing else is read back.
 */
export function recordSelector(policy: JsonObject): JsonObject {
  const { namespaceSelector } = objectAt(policy, 'spec', 'matchConstraints')
  if (namespaceSelector === undefined) return {}
  return { [LAST_APPLIED]: JSON.stringify({ spec: { matchConstraints: { namespaceSelector } } }) }
}

/**
 * Returns the object as kubectl or a sync last applied it, or an empty object if that was not
 * recorded.
 */
export function readLastApplied(stored: JsonObject): JsonObject {
  return tryParseObject(stringAt(stored, 'metadata', 'annotations', LAST_APPLIED)) ?? {}
}
