import { sha256, toHex, utf8 } from '../../bytes.ts'
import { matchesLabels, mergeSelectors, selectsAll } from '../../policy/selector.ts'
import { splitByLabels } from '../../policy/unlabelled.ts'
import type { Entry } from './entries.ts'
import { distinctRules, matchesResource, toWebhookRules } from './rules.ts'
import { describePolicy, getForms, type PolicySource } from './sources.ts'
import type { WebhookNote, WebhookOptions, WebhookRule } from './types.ts'

type Part = keyof ReturnType<typeof splitByLabels>

/**
 * Moves the requests whose objects have no labels to a second webhook, which lacks the cluster's
 * object selector. The API server calls no webhook with a selector for a CONNECT, even if the
 * selector only opts out, and a Scale or an Eviction never has the label that opts in.
 */
export async function splitOffUnlabelled(
  entry: Entry,
  { objectSelector }: WebhookOptions,
): Promise<Entry[]> {
  if (selectsAll(objectSelector)) return [entry]
  const unlabelled = narrowEntry(entry, 'unlabelled')
  const [first] = unlabelled.sources
  if (first === undefined) return [entry]
  const { of } = entry.identity
  const key = 'policy' in of ? of.policy.key : of.selectors
  const hash = toHex(await sha256(utf8(`unlabelled ${key}`)))
  // The policies of one entry have the same selectors.
  const own = mergeSelectors(first.base.matchConstraints.objectSelector, undefined)
  return [
    narrowEntry(entry, 'labelled'),
    {
      ...unlabelled,
      identity: { ...entry.identity, of: { selectors: hash, isOnly: false } },
      selectors: { ...entry.selectors, objectSelector: own },
    },
  ]
}

function narrowEntry(entry: Entry, part: Part): Entry {
  const sources = entry.sources.filter((source) => listRules(source, part).length > 0)
  return {
    ...entry,
    sources,
    policies: entry.policies.filter((name) => sources.some(({ base }) => base.name === name)),
    rules: distinctRules(entry.rules.flatMap((rule) => splitByLabels(rule)[part])),
  }
}

function listRules(source: PolicySource, part: Part): WebhookRule[] {
  return toWebhookRules(getForms(source)).flatMap((rule) => splitByLabels(rule)[part])
}

/** The built-in subresources that are written with an object of another kind. */
const OTHER_KINDS = [
  { group: '', resource: 'pods', subresource: 'binding' },
  { group: '', resource: 'pods', subresource: 'eviction' },
  { group: '', resource: 'replicationcontrollers', subresource: 'scale' },
  { group: '', resource: 'serviceaccounts', subresource: 'token' },
  { group: 'apps', resource: 'deployments', subresource: 'scale' },
  { group: 'apps', resource: 'replicasets', subresource: 'scale' },
  { group: 'apps', resource: 'statefulsets', subresource: 'scale' },
].map((each) => ({ ...each, isNamespaced: true }))

/** Warns of subresources that a policy matches by a wildcard, and the cluster's selector leaves out. */
export function findUnselected(
  source: PolicySource,
  { objectSelector = {} }: WebhookOptions,
): WebhookNote[] {
  if (matchesLabels(objectSelector, {})) return []
  const [labelled, unlabelled] = [listRules(source, 'labelled'), listRules(source, 'unlabelled')]
  const missed = OTHER_KINDS.filter(
    (each) => matchesResource(labelled, each) && !matchesResource(unlabelled, each),
  ).map(({ resource, subresource }) => `${resource}/${subresource}`)
  if (missed.length === 0) return []
  const message = `is not enforced for ${missed.join(', ')}, whose objects lack the label that webhooks.objectSelector requires: to have them sent for all objects, name them in another rule, without a wildcard`
  return [{ path: describePolicy(source), message }]
}
