import type { UserInfo } from '../../../../admission/types.ts'
import { NEWEST_MINOR } from '../../../../cel/compile/profiles.ts'
import type { ExpandNames } from '../../../../deployment/url-names.ts'
import { objectsAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import { type JsonObject, parseJson } from '../../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../../policy/selector.ts'
import { type CompiledPolicy, POLICY_SCOPES } from '../../../../policy/types.ts'
import { isShortName } from '../../../../policy/url-short-name.ts'
import type { ChainContext, ClusterState } from '../../../apiserver/context.ts'
import { toTimestamp } from '../../../apiserver/generated.ts'
import { loadCatalog, TYPES_MINOR } from '../../../apiserver/kinds/load.ts'
import { bareNamespace, createClusterState } from '../../../apiserver/server/cluster.ts'
import { pastContext, toCreateRequest } from '../../../apiserver/server/stored.ts'
import { StatusError } from '../../../apiserver/status.ts'
import { type Hook, readHooks } from '../../../apiserver/webhooks/hook.ts'
import { selectHook } from '../../../apiserver/webhooks/select.ts'
import { grouped } from '../../../grouped.ts'
import { getRoute, parseWebhookUrl } from '../../../webhook/url.ts'
import { CURRENT_NAME } from '../../../webhook/verified-list/names.ts'
import type { Namespaces } from '../../audit/coverage.ts'
import { getWebhooks, MUTATING, runsMutations, VALIDATING } from '../../inspect/cluster/objects.ts'
import { createList } from '../../rbac/verified-list.ts'
import { formatRules } from '../role.ts'
import type { Applied } from './applied.ts'

/** A request of a controller. Without `oldObject` it is a creation, and without `object` a deletion. */
export interface Request {
  object: JsonObject | null
  oldObject?: JsonObject
  user: UserInfo
}

/** One of Countersign's webhooks, and what the API server does with it for one request. */
export interface Call {
  hook: Hook
  /** The webhook as it is stored. */
  webhook: JsonObject
  /** Those policies of the files that its URL names. */
  policies: readonly CompiledPolicy[]
  /** The object that its match conditions have read. */
  object: JsonObject
  /** `listed` means that only the verified list keeps the API server from calling it. */
  outcome: 'called' | 'listed' | 'error'
  /** The error of a match condition, which denies the request. */
  error?: string
}

/** The webhook stages of the API server's model, with a cluster's webhooks and verified list. */
export interface Server {
  /** Leaves out the webhooks that do not match the request. */
  send(phase: Hook['phase'], request: Request): Call[]
  /** The names of other people's mutating webhooks that get the request. */
  listInjectors(request: Request): string[]
  /**
   * The MutatingPolicies that fail open and may have changed a stored Pod. Their match conditions
   * and object selectors are ignored, because those often stop matching once a policy was applied.
   */
  listOpenMutations(request: Request): CompiledPolicy[]
}

/** A break-glass label is temporary, so it is set aside. */
export async function createServer(
  applied: Applied,
  policies: readonly CompiledPolicy[],
  { namespaces, now, expand }: { namespaces: Namespaces; now: number; expand: ExpandNames },
): Promise<Server> {
  const catalog = await loadCatalog({ minor: TYPES_MINOR, definitions: [] })
  const getResource = (object: JsonObject) => {
    const resource =
      object.kind === 'Binding'
        ? catalog.resource({ group: '', version: 'v1', resource: 'pods' }, 'binding')
        : catalog.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
    if (resource === undefined) throw new TypeError('only built-in kinds are asked about')
    return resource
  }
  const getCluster = splitList(applied, (objects) =>
    createClusterState(
      objects.map((object) => ({ object, resource: getResource(object) })),
      { minor: TYPES_MINOR, catalog, isComplete: true },
    ),
  )
  const getNamespace = (name: string) =>
    withMetadata(bareNamespace(name), {
      labels: { ...namespaces.getLabelsWithoutBreakGlass(name), [NAMESPACE_NAME_LABEL]: name },
    })

  const select = (webhooks: readonly Webhook[], { object, oldObject, user }: Request): Call[] => {
    const shown = object ?? oldObject
    if (shown === undefined || webhooks.length === 0) return []
    const operation = oldObject ? (object ? 'UPDATE' : 'DELETE') : 'CREATE'
    const created = toCreateRequest(shown, getResource(shown))
    const request = { ...created, operation, object, oldObject: oldObject ?? null, user } as const
    const { namespace } = request
    let isListed = false
    const context: ChainContext = {
      ...pastContext(getCluster(namespace), now),
      isTraced: false,
      namespace: getNamespace,
      report: ({ mismatch }) => {
        isListed = mismatch?.kind === 'listed'
      },
    }
    return webhooks.flatMap((each): Call | [] => {
      const toCall = (outcome: Call['outcome']): Call => {
        const own = each.policies.filter((policy) => (policy.namespace ?? namespace) === namespace)
        return { ...each, policies: own, object: shown, outcome }
      }
      try {
        if (selectHook(each.hook, request, context)) return toCall('called')
        return isListed ? toCall('listed') : []
      } catch (thrown) {
        if (!(thrown instanceof StatusError)) throw thrown
        return { ...toCall('error'), error: thrown.message }
      }
    })
  }

  const isOurs = (webhook: JsonObject) => parseWebhookUrl(webhook) !== undefined
  const read = (kind: string) =>
    compile(applied.own, kind, isOurs).map((each) => withPolicies(each, policies, expand))
  const own = { mutate: read(MUTATING), validate: read(VALIDATING) }
  const injectors = compile(applied.mutating, MUTATING, (each) => !isOurs(each))
  const open = own.mutate
    .filter(({ hook, webhook }) => hook.failurePolicy === 'Ignore' && runsMutations(webhook))
    .map(({ hook, ...each }) => {
      const criteria = { ...hook.criteria, objectSelector: {} }
      return { ...each, hook: { ...hook, criteria, conditions: undefined } }
    })
  const creationTimestamp = toTimestamp(now)
  return {
    send(phase, request) {
      const isStamped = phase === 'validate' && request.object && !request.oldObject
      const object = isStamped && withMetadata(request.object ?? {}, { creationTimestamp })
      return select(own[phase], object ? { ...request, object } : request)
    },
    listInjectors: (request) => select(injectors, request).map(({ hook }) => hook.name),
    listOpenMutations: (request) => select(open, request).flatMap((each) => each.policies),
  }
}

type Webhook = Pick<Call, 'hook' | 'webhook' | 'policies'>

/** The cluster has accepted the conditions, so they may use the CEL functions of any version. */
function compile(
  configurations: readonly JsonObject[],
  kind: string,
  isWanted: (webhook: JsonObject) => boolean,
): Webhook[] {
  const phase = kind === MUTATING ? 'mutate' : 'validate'
  return configurations
    .filter((each) => each.kind === kind)
    .flatMap((each) => getWebhooks(each).filter(isWanted))
    .flatMap((webhook) =>
      readHooks([{ object: { webhooks: [webhook] } }], phase, NEWEST_MINOR).map((hook) => ({
        hook,
        webhook,
        policies: [],
      })),
    )
}

/** A short name of other policies may stand for any, and a stale webhook evaluates all. */
function withPolicies(each: Webhook, all: readonly CompiledPolicy[], expand: ExpandNames): Webhook {
  const [scope, , ...listed] = getRoute(each.webhook, expand)
  const [names, hasAll] = [new Set(listed), listed.some(isShortName)]
  const policies = all.filter(
    ({ kind, name, autogen }) =>
      autogen === undefined && POLICY_SCOPES[kind] === scope && (hasAll || names.has(name)),
  )
  return { ...each, policies }
}

/**
 * Returns a cluster for each namespace, whose role has only the entries that a request in it can ask
 * for. With all entries, each lookup would search a list as long as the cluster is large.
 */
function splitList(
  { entries, listFault }: Applied,
  create: (objects: readonly JsonObject[]) => ClusterState,
): (namespace: string) => ClusterState {
  const byNamespace = grouped(entries, ({ name }) => name.split(' ')[0])
  const current = entries.filter(({ name }) => name === CURRENT_NAME)
  const { role, binding } = createList('')
  const known = new Map<string, ClusterState>()
  return (namespace) => {
    const found = known.get(namespace)
    if (found) return found
    const rules = formatRules([...current, ...(byNamespace.get(namespace) ?? [])])
    const objects = listFault ? [] : [{ ...role, rules }, binding]
    const cluster = create(objectsAt(parseJson(JSON.stringify(objects))))
    known.set(namespace, cluster)
    return cluster
  }
}
