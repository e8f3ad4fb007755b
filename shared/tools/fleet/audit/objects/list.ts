import { ruleMismatch } from '../../../../admission/rule.ts'
import { isForbidden } from '../../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../../errors.ts'
import { REPORT_APIS } from '../../../../events/policy-report.ts'
import type { JsonObject } from '../../../../json.ts'
import { matchesConstraints } from '../../../../policy/match.ts'
import { compareTexts, policyKey } from '../../../../policy/types.ts'
import { grouped } from '../../../grouped.ts'
import { isTooWide, needsPods, type ResourceNeed } from '../../needs.ts'
import type { ApiResource, Discovery } from '../discovery.ts'
import type { UnlistedResource } from '../report.ts'
import { AUDIT_RESOURCES, formatResource } from '../resources.ts'
import type { SharedSource } from '../shared-source.ts'
import type { ObjectPlan } from './plan.ts'
import { type Api, hasJobEnded, readObject, type StoredObject } from './stored.ts'

/**
 * The API groups of policy reports, which are never audited. A report about a report would be
 * evaluated in the next audit, and so on without end.
 */
const REPORT_GROUPS = Object.values(REPORT_APIS).map(({ apiVersion }) => apiVersion.split('/')[0])

/** A resource that some policies need, and that cannot be listed. */
interface Gap extends Omit<UnlistedResource, 'policies'> {
  needs: readonly ResourceNeed[]
}

/** One list call, and the policies that its objects are for. */
interface Listing {
  api: ApiResource
  /** An empty string means all namespaces. */
  namespace: string
  needs: readonly ResourceNeed[]
}

/**
 * Lists what ValidatingPolicies match apart from Pods, which the audit has already. A resource that
 * cannot be listed goes into `unlisted`. Resources that the audit lists anyway are not listed
 * twice: the returned function collects their objects from the shared list.
 */
export async function startListingObjects(
  plan: ObjectPlan,
  source: SharedSource,
): Promise<() => Promise<{ objects: StoredObject[]; unlisted: UnlistedResource[] }>> {
  const needs = plan.needs.filter((need) => !isTooWide(need))
  const groups = new Set(needs.flatMap(({ rule }) => rule.apiGroups))
  const discovery = await source.discover(groups)
  const gaps = [
    ...plan.needs.filter(isTooWide).map(toWildcardGap),
    ...needs.flatMap((need) => findDiscoveryGaps(need, discovery, source.isDump)),
  ]
  const objects: StoredObject[][] = []
  const reserved: (() => Promise<unknown>)[] = []
  for (const listing of planListings(needs, discovery.resources)) {
    const { api, needs } = listing
    const resource = formatResource(api.group, api.resource)
    const message = whyNotListed(api)
    if (message !== undefined) {
      gaps.push({ type: 'not-covered', resource, message, needs })
      continue
    }
    const { read, isReserved } = prepareListing(listing, source)
    const collect = () =>
      read().then(
        (listed) => objects.push(listed.flat()),
        (thrown) => gaps.push({ ...explainFailure(resource, thrown), resource, needs }),
      )
    if (isReserved) reserved.push(collect)
    else await collect()
  }
  return async () => {
    for (const collect of reserved) await collect()
    return { objects: objects.flat(), unlisted: mergeGaps(gaps, plan) }
  }
}

/** Each policy sees a resource once, in the most preferred version that it matches. */
function planListings(needs: readonly ResourceNeed[], served: readonly ApiResource[]): Listing[] {
  const seen = new Set<string>()
  return served.flatMap((api) => {
    if (api.group === '' && api.resource === 'pods') return []
    const getKey = ({ policy }: ResourceNeed) =>
      JSON.stringify([policyKey(policy), policy.autogen, api.group, api.resource])
    const own = needs.filter((need) => matchesResource(need, api) && !seen.has(getKey(need)))
    for (const need of own) seen.add(getKey(need))
    const isEverywhere = own.some(({ policy }) => policy.namespace === undefined)
    const byNamespace = grouped(own, ({ policy }) => (isEverywhere ? '' : (policy.namespace ?? '')))
    return [...byNamespace].map(([namespace, some]) => ({ api, namespace, needs: some }))
  })
}

export function matchesResource({ policy, rule }: ResourceNeed, api: Api): boolean {
  const target = { ...api, operation: 'CREATE', subresource: '' }
  return (api.isNamespaced || policy.namespace === undefined) && !ruleMismatch(rule, target)
}

function prepareListing({ api, namespace, needs }: Listing, source: SharedSource) {
  const granted = new Set(needs.map(({ policy }) => policyKey(policy)))
  const keep = (item: JsonObject) => {
    const stored = readObject(item, api, granted)
    const isTemplateUsed =
      stored.controller === undefined && !(api.kind === 'Job' && hasJobEnded(item))
    const isWanted = needs.some(
      ({ policy }) =>
        (policy.autogen === undefined || isTemplateUsed) &&
        (policy.namespace ?? stored.namespace) === stored.namespace &&
        matchesConstraints(policy.matchConstraints, stored.request),
    )
    return isWanted ? [stored] : []
  }
  const listAlone = () => source.listResource(api, namespace, keep)
  const audited = AUDIT_RESOURCES.find(
    ({ group, resource }) => group === api.group && resource === api.resource,
  )
  if (audited === undefined || api.version !== 'v1') return { read: listAlone, isReserved: false }
  const listShared = source.reserve(audited.kind, keep)
  // A login may have the right in the policy's namespace alone.
  const read = namespace === '' ? listShared : () => listShared().catch(listAlone)
  return { read, isReserved: true }
}

function whyNotListed({ group, isListable }: ApiResource): string | undefined {
  if (!isListable) return 'the API server does not store them'
  return REPORT_GROUPS.includes(group) ? 'an audit does not evaluate policy reports' : undefined
}

function explainFailure(resource: string, thrown: unknown): Pick<Gap, 'type' | 'message'> {
  const { message } = toAdmissionError(thrown, `listing ${resource}`)
  if (!isForbidden(thrown)) return { type: 'unknown', message }
  // `countersign rbac` never grants the right to list Secrets, so the refusal is expected.
  if (resource === 'secrets')
    return { type: 'not-covered', message: 'the login may not list Secrets' }
  return {
    type: 'unknown',
    message: `${message}; \`countersign rbac\` prints the permissions that the login needs`,
  }
}

function toWildcardGap(need: ResourceNeed): Gap {
  const what = needsPods(need) ? 'only Pods are audited' : 'its resources are not audited'
  const message = `the policy's wildcard matches too many resources to list, so ${what}: name the resources in the rule`
  return { type: 'not-covered', resource: '*', message, needs: [need] }
}

/** A resource that an API server does not serve has no objects, but a dump may just lack them. */
function findDiscoveryGaps(need: ResourceNeed, discovery: Discovery, isDump: boolean): Gap[] {
  const { apiGroups, apiVersions } = need.rule
  const has = (entries: readonly string[], value: string) =>
    entries.includes('*') || entries.includes(value)
  if (!isDump) {
    return discovery.failures
      .filter(({ group, version }) => has(apiGroups, group) && has(apiVersions, version))
      .map(({ group, message }) => {
        const resource = formatResource(group, need.resource)
        return { type: 'unknown', resource, message, needs: [need] }
      })
  }
  const isThere = discovery.resources.some((api) => matchesResource(need, api))
  if (isThere && need.resource !== '*') return []
  const resource = formatResource(apiGroups.length === 1 ? (apiGroups[0] ?? '') : '', need.resource)
  const message = isThere
    ? "the dump may lack some of the resources that the policy's wildcard matches"
    : 'the dump has no such objects in an API version that the policy matches'
  return [{ type: 'not-covered', resource, message, needs: [need] }]
}

/**
 * Merges the gaps by resource and message. In a what-if, an unlisted resource is `unknown` if a
 * changed policy matches it. A match through autogen does not count, because that policy is
 * evaluated on the resource's Pods anyway.
 */
function mergeGaps(gaps: readonly Gap[], { changed }: ObjectPlan): UnlistedResource[] {
  return [...grouped(gaps, ({ resource, message }) => `${resource} ${message}`)]
    .sort(([a], [b]) => compareTexts(a, b))
    .map(([, same]) => {
      const [{ type, resource, message }] = same
      const policies = same.flatMap(({ needs }) => needs.map(({ policy }) => policy))
      const hidesChange = policies.some((each) => !each.autogen && changed.has(policyKey(each)))
      return {
        type: hidesChange ? 'unknown' : type,
        resource,
        policies: [...new Set(policies.map(policyKey))].sort(),
        message,
      }
    })
}
