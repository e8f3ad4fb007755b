import type { JsonObject } from '../../../../json.ts'
import { type Labels, matchesLabels } from '../../../../policy/selector.ts'
import { hasStrayLabel } from '../../../webhook/platforms.ts'
import { readReach } from '../../../webhook/reach.ts'
import { BREAK_GLASS_LABEL } from '../../../webhook/selectors.ts'
import type { Namespace } from '../dry-run/namespaces.ts'
import { type Commands, fail, note, type Problem } from '../problems.ts'
import { getContent, getKind, listDenyingWebhooks, MUTATING } from './objects.ts'
import { type Expected, listAddedTerms } from './platform-terms.ts'

/**
 * Returns a function that counts the denying webhooks which select a namespace with these labels.
 */
function createCounter(objects: readonly JsonObject[]): (labels: Labels) => number {
  const selectors = listDenyingWebhooks(objects).map(
    (webhook) => readReach(webhook).namespaceSelector,
  )
  return (labels) => selectors.filter((selector) => matchesLabels(selector, labels)).length
}

/** Lists the namespaces that the wanted webhooks would cover if they had no break-glass label. */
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

/**
 * The Helm chart's namespace. It always has the break-glass label, so that the server's own Pods
 * can start while the server is down.
 */
export const SERVER_NAMESPACE = 'countersign'

export function describeBreakGlass(namespace: string, { kubectl, update }: Commands): Problem {
  const remove = `run \`${kubectl} label namespace ${namespace} ${BREAK_GLASS_LABEL}-\``
  return fail(
    'break-glass',
    `namespace ${namespace} is under break-glass, so nothing in it is checked`,
    namespace === SERVER_NAMESPACE
      ? `if Countersign runs there, keep the label, leave the namespace out with clusters[].webhooks.namespaceSelector, and ${update}; otherwise ${remove}`
      : remove,
  )
}

/** Lists the namespaces that the stored webhooks cover and the wanted ones do not. */
export function listUncovered(
  namespaces: readonly Namespace[],
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
): string[] {
  const [before, after] = [createCounter(stored), createCounter(wanted)]
  return namespaces
    .flatMap(({ name, labels }) => (before(labels) > 0 && after(labels) === 0 ? name : []))
    .sort()
}

/** Names the namespaces that a platform's terms leave out, unless the config asks for just that. */
export function notePlatformExclusions(
  namespaces: readonly Namespace[],
  stored: readonly JsonObject[],
  expected: Expected,
): Problem[] {
  const count = createCounter(stored)
  const countWithout = createCounter(stored.map((each) => getContent(each, expected)))
  const unpinned = stored
    .filter((each) => getKind(each) === MUTATING)
    .flatMap((each) => listAddedTerms(each, expected).flat())
  const { platform } = expected
  const relabel =
    'if a namespace does not belong to the platform, remove the label that excludes it'
  const rows: [isMeant: (namespace: Namespace) => boolean, message: string, fix: string][] = [
    [
      ({ labels }) => countWithout(labels) > count(labels),
      "the platform has added terms to the webhooks' selectors, which leave these namespaces unchecked",
      `${relabel}, or delete the namespace if it is excluded by its name`,
    ],
    [
      ({ name, labels }) => hasStrayLabel(platform, name, labels) && count(labels) === 0,
      "these namespaces are unchecked because they have the platform's label, but are not among the platform's known namespaces",
      relabel,
    ],
    [
      ({ labels }) => count(labels) > 0 && !matchesLabels({ matchExpressions: unpinned }, labels),
      'the platform keeps only the mutating webhooks out of these namespaces, so their tags are verified without being pinned',
      "if they are the platform's own, leave them out with the cluster's platform or webhooks.namespaceSelector",
    ],
  ]
  return rows.flatMap(([isMeant, message, fix]) => {
    const names = namespaces.filter(isMeant).map(({ name }) => name)
    return names.length === 0
      ? []
      : note('platform-excludes', `${message}: ${names.join(', ')}`, fix)
  })
}
