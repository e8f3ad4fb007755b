import type { JsonObject } from '../../../json.ts'
import { type Labels, matchesLabels } from '../../../policy/selector.ts'
import { readReach } from '../../webhook/reach.ts'
import { BREAK_GLASS_LABEL } from '../../webhook/selectors.ts'
import { getContent, listValidatingWebhooks } from '../sync/objects.ts'
import type { Namespace } from '../sync/probe-pods.ts'
import { fail, note, type Problem } from './report.ts'
import type { Commands } from './webhooks.ts'

/** Returns a function that counts the validating webhooks that select a namespace with these labels. */
function createCounter(objects: readonly JsonObject[]): (labels: Labels) => number {
  const selectors = listValidatingWebhooks(objects).map(
    (webhook) => readReach(webhook).namespaceSelector,
  )
  return (labels) => selectors.filter((selector) => matchesLabels(selector, labels)).length
}

/** The namespaces that the wanted webhooks would cover without their break-glass label. */
export function listBreakGlass(
  namespaces: readonly Namespace[],
  wanted: readonly JsonObject[],
): string[] {
  const count = createCounter(wanted)
  return namespaces.flatMap(({ name, labels }) => {
    const { [BREAK_GLASS_LABEL]: _, ...others } = labels
    return count(others) > count(labels) ? name : []
  })
}

export function describeBreakGlass(namespace: string, { kubectl }: Commands): Problem {
  return fail(
    'break-glass',
    `namespace ${namespace} is under break-glass, so nothing in it is checked`,
    `run \`${kubectl} label namespace ${namespace} ${BREAK_GLASS_LABEL}-\``,
  )
}

/** Names the namespaces that only a platform's terms leave out. Those terms are no drift, and sync keeps them. */
export function notePlatformExclusions(
  namespaces: readonly Namespace[],
  stored: readonly JsonObject[],
): Problem[] {
  const [count, countWithout] = [createCounter(stored), createCounter(stored.map(getContent))]
  const names = namespaces.flatMap(({ name, labels }) =>
    countWithout(labels) > count(labels) ? name : [],
  )
  if (names.length === 0) return []
  const message = `terms that the platform has added to the selectors leave these namespaces unchecked: ${names.join(', ')}`
  return [
    note(
      'platform-excludes',
      message,
      "if one is not the platform's own, remove the label by which it is left out",
    ),
  ]
}
