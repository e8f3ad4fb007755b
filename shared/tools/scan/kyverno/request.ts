import type { AdmissionRequest } from '../../../admission/types.ts'
import { toListItem } from '../../../cluster/list.ts'
import type { ClusterSession, Collection } from '../../../cluster/types.ts'
import { createInstanceState, type InstanceState } from '../../../engine/instance.ts'
import { selectDemandingDigests } from '../../../engine/kept-tags.ts'
import { selectKeepingTags } from '../../../engine/pinning.ts'
import { type EngineCall, getPinScope } from '../../../engine/types.ts'
import { AdmissionError } from '../../../errors.ts'
import { fieldAt, objectAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { SEAL_TTL_MS } from '../../../limits/seal.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { ServedResource } from '../../apiserver/catalog.ts'
import type { ClusterState, RequestAttributes } from '../../apiserver/context.ts'
import { getInVersion } from '../../apiserver/input/target.ts'
import { matchRequest, NAMESPACES } from '../../apiserver/match.ts'
import { convertRequest } from '../../apiserver/review.ts'
import { givenNamespace } from '../../apiserver/server/cluster.ts'
import { resourceText } from '../../apiserver/status.ts'
import type { JudgedRequest } from '../ports.ts'
import type { Examination } from './checks.ts'
import { examineWithTemplates, listMatching } from './custom-workloads.ts'
import { examine, getOutcome } from './examine.ts'
import { notPinned, pinRequest } from './pinning.ts'
import type { KyvernoSettings, PolicyOutcome, ScanRun } from './types.ts'
import { NO_REGISTRY, ScanCallCache } from './unknown.ts'
import { getReach, type ScanWebhook, toAdmissionRequest } from './webhooks.ts'

/** What all requests of a scan share. */
export interface ScanDeployment {
  settings: KyvernoSettings
  webhooks: readonly ScanWebhook[]
  select: InstanceState['select']
}

export interface RequestOutcomes {
  outcomes: { policy: CompiledPolicy; outcome: PolicyOutcome; request: AdmissionRequest }[]
  pinned?: JsonObject
}

/** Runs a request through mutate and validate. Policies that do not match give no outcome. */
export async function admitImages(
  asked: JudgedRequest,
  deployment: ScanDeployment,
): Promise<RequestOutcomes> {
  const called = calledWebhooks(asked, deployment.webhooks)
  // An update keeps its digests even under policies that match only CREATE.
  if (called.length === 0 && asked.request.operation !== 'UPDATE') return { outcomes: [] }
  // Without the stored object, any image may be new.
  const attributes =
    asked.isOldKnown === false ? { ...asked.request, oldObject: null } : asked.request
  const sent = toAdmissionRequest(attributes.resource, attributes)
  const reach = getReach(sent, asked, deployment.settings.cluster)
  const start = getEngine(asked, deployment)
  const pinning =
    reach === 'called' ? await pinRequest(sent, start({ scope: 'ivpol' })) : notPinned(sent)
  const { known, judged, stored, unresolved, missing } = pinning
  const outcomes: RequestOutcomes['outcomes'] = []
  for (const { route, resource } of called) {
    const { request, guess } =
      resource === attributes.resource
        ? { request: judged }
        : convert(resource, { ...attributes, object: judged.object }, asked)
    const run = start(route)
    const callCache = new ScanCallCache(run, unresolved)
    const fixed = reach === 'called' ? guess : reach
    const found = fixed
      ? (await listMatching(request, run)).map((policy) => [policy, fixed] as const)
      : await examineWithTemplates(
          { ...run, callCache, missing, view: callCache.viewOf(request) },
          examine,
        )
    const asStored =
      stored && !fixed
        ? await examineStored({ ...run, callCache, missing, view: callCache.viewOf(stored) })
        : undefined
    for (const [policy, outcome] of found) {
      outcomes.push({ policy, outcome: asStored?.get(policy) ?? outcome, request: judged })
    }
  }
  return { outcomes, ...(known !== sent && known.object !== null && { pinned: known.object }) }
}

/** Examines the policies that a digest does not satisfy unless it is written. */
async function examineStored(exam: Examination): Promise<Map<CompiledPolicy, PolicyOutcome>> {
  const selected = await exam.instance.select(exam.view.request, exam.call)
  const keeping = await selectKeepingTags(selected, exam.view, exam)
  const demanding = selectDemandingDigests(selected, keeping).map(({ policy }) => policy)
  if (demanding.length === 0) return new Map()
  return new Map([...(await examine(exam))].filter(([policy]) => demanding.includes(policy)))
}

/**
 * Converts the request to another version. `guess` is the outcome if that needs a conversion
 * webhook.
 */
export function convert(
  resource: ServedResource,
  attributes: RequestAttributes,
  { context }: JudgedRequest,
) {
  const guesses: PolicyOutcome[] = []
  const assume = (text: string) =>
    guesses.push(getOutcome('unknown', `it would have to assume that ${text}`, 'matchConstraints'))
  const request = toAdmissionRequest(
    resource,
    convertRequest(resource, attributes, { ...context, assume }),
  )
  return { request, guess: guesses[0] }
}

/** The webhooks whose rules match, each with the version that it gets. */
export function calledWebhooks(
  { request, context, asks }: JudgedRequest,
  webhooks: readonly ScanWebhook[],
) {
  return webhooks.flatMap(({ route, keys, criteria, bootstrap }) => {
    if (!keys.some((key) => asks(key))) return []
    const match = matchRequest(criteria, request, context)
    if (!match.isMatch) return []
    const { resource } = match
    return bootstrap?.evaluate(resource, request, context).outcome === 'no-match'
      ? []
      : [{ route, resource }]
  })
}

const NO_DEADLINE = new AbortController().signal

/** Starts calls of an engine whose cluster is the request's. */
export function getEngine(
  asked: JudgedRequest,
  { settings, select }: ScanDeployment,
): (route: ScanWebhook['route']) => ScanRun {
  const { services, now, cluster } = settings
  const client = { session: () => createLookups(asked.context.cluster) }
  const ports = createInstanceState({
    policies: [],
    live: async () => services?.live ?? Promise.reject(new TypeError(NO_REGISTRY)),
    context: async () => ({
      cluster: () => client,
      ...(services?.http && { http: services.http }),
    }),
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: () => now,
  })
  const instance = { ...ports, select }
  const signal = services?.deadline() ?? NO_DEADLINE
  const enabled = cluster?.exceptions && { exceptions: new Set(cluster.exceptions) }
  const common = { cluster: 'scan', policies: [], signal, pin: getPinScope(cluster ?? {}) }
  return (route) => {
    const call: EngineCall = { ...common, ...enabled, ...route }
    return { asked, settings, instance, call, resolver: instance.createResolver(call) }
  }
}

/** Serves the lookups of policies from the input, and throws if the input is insufficient. */
function createLookups(cluster: ClusterState): ClusterSession {
  const { catalog, isComplete } = cluster
  const unserved = (what: string) =>
    refuse(
      isComplete
        ? `the cluster does not serve ${what}`
        : `${what} is not known: give its CustomResourceDefinition`,
    )
  const servedAt = ({ apiVersion, resource }: Collection): ServedResource => {
    const [version = '', group = ''] = apiVersion.split('/').reverse()
    return catalog.resource({ group, version, resource }) ?? unserved(`${apiVersion} ${resource}`)
  }
  const absent = (what: string) =>
    isComplete
      ? null
      : refuse(`${what} is not given: add it, or use --complete if it does not exist`)
  const namespace = async (name: string) =>
    givenNamespace(cluster, name) ?? absent(`Namespace ${name}`)
  return {
    namespace,
    async get(collection, name) {
      const served = servedAt(collection)
      if (resourceText(served.gvr) === NAMESPACES.resource) return namespace(name)
      const found = cluster.get(served.gvr, collection.namespace, name)
      if (found !== undefined) return getInVersion(served, found, catalog)
      return absent(
        `${served.kind.gvk.kind} ${collection.namespace && `${collection.namespace}/`}${name}`,
      )
    },
    async list(collection, labels) {
      const served = servedAt(collection)
      if (!isComplete)
        refuse(`there may be more ${resourceText(served.gvr)}: give all of them and use --complete`)
      const wanted = Object.entries(objectAt(labels))
      const items = cluster
        .list(served.gvr, collection.namespace || undefined)
        .filter((each) =>
          wanted.every(([key, value]) => fieldAt(each, 'metadata', 'labels', key) === value),
        )
        .map((each) => toListItem(getInVersion(served, each, catalog)))
      return {
        apiVersion: collection.apiVersion,
        kind: `${served.kind.gvk.kind}List`,
        metadata: {},
        items,
      }
    },
    resourceOf: async (apiVersion, kind) =>
      catalog.resourceOf(apiVersion, kind)?.gvr.resource ?? unserved(`${apiVersion} ${kind}`),
  }
}

function refuse(message: string): never {
  throw new AdmissionError('CLUSTER_REFUSED', message)
}
