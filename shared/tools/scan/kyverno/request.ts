import { isControllerOwned } from '../../../admission/owner.ts'
import type { AdmissionRequest } from '../../../admission/types.ts'
import { toListItem } from '../../../cluster/list.ts'
import type { ClusterSession, Collection } from '../../../cluster/types.ts'
import { createInstanceState, type InstanceState } from '../../../engine/instance.ts'
import type { Pin } from '../../../engine/pins.ts'
import { selectImagePolicies } from '../../../engine/policies-to-evaluate.ts'
import { getPinScope } from '../../../engine/types.ts'
import { AdmissionError } from '../../../errors.ts'
import { fieldAt, objectAt } from '../../../json/fields.ts'
import { SEAL_TTL_MS } from '../../../limits/seal.ts'
import { getSignerSetting } from '../../../policy/default-deny.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { ServedResource } from '../../apiserver/catalog.ts'
import type { ClusterState, RequestAttributes } from '../../apiserver/context.ts'
import { getInVersion } from '../../apiserver/input/target.ts'
import { matchRequest, NAMESPACES } from '../../apiserver/match.ts'
import { convertRequest } from '../../apiserver/review.ts'
import { givenNamespace } from '../../apiserver/server/cluster.ts'
import { resourceText } from '../../apiserver/status.ts'
import { COMPLETE_COST } from '../advice.ts'
import type { JudgedRequest, PinnedForms } from '../ports.ts'
import { checkImages, type Examination } from './checks.ts'
import { withCoverage } from './coverage.ts'
import { examineCall, type WebhookCall } from './custom-workloads.ts'
import { examineSpellings, reviseUndecided } from './digests.ts'
import { examine } from './examine.ts'
import { getOutcome } from './match.ts'
import { leaveUnpinned, pinRequest } from './pinning.ts'
import {
  type KyvernoSettings,
  NO_CONFIG,
  type Outcomes,
  type PolicyOutcome,
  type ScanRun,
} from './types.ts'
import { NO_REGISTRY, ScanCallCache } from './unknown.ts'
import { getReach, type ScanWebhook, toAdmissionRequest } from './webhooks.ts'

/** What all requests of a scan share. */
export interface ScanDeployment {
  settings: KyvernoSettings
  webhooks: readonly ScanWebhook[]
  select: InstanceState['select']
}

/** What the mutate phase leaves to the ValidatingPolicies. */
export interface PinnedImages extends Pick<ScanRun, 'unresolved' | 'undecided'> {
  /** The request with its digests, and with placeholders for those that are not known. */
  judged: AdmissionRequest
}

export interface RequestOutcomes extends PinnedForms {
  pins?: PinnedImages
  outcomes: { policy: CompiledPolicy; outcome: PolicyOutcome; request: AdmissionRequest }[]
}

/** Runs a request through mutate and validate. Policies that do not match give no outcome. */
export async function admitImages(
  asked: JudgedRequest,
  deployment: ScanDeployment,
): Promise<RequestOutcomes> {
  const called = calledWebhooks(asked, deployment.webhooks)
  // An update keeps its digests even under policies that match only CREATE.
  if (called.length === 0 && asked.request.operation !== 'UPDATE') return { outcomes: [] }
  const attributes = getAttributes(asked)
  const sent = toAdmissionRequest(attributes.resource, attributes)
  const start = getEngine(asked, deployment)
  const pinning = start({ scope: 'ivpol', policies: [] })
  const { known, judged } =
    getReach(sent, asked, deployment.settings.cluster) === 'called'
      ? await pinRequest(sent, pinning)
      : leaveUnpinned(sent)
  const outcomes: RequestOutcomes['outcomes'] = []
  for (const { route, resource } of called) {
    const started = startCall(start(route), resource, judged.object, judged.addedDigests)
    const found = await examineCall(started, (exam) => examineSpellings(exam, examineImages))
    for (const [policy, outcome] of found) outcomes.push({ policy, outcome, request: judged })
  }
  const { unresolved, undecided } = pinning
  return {
    outcomes,
    pins: { judged, unresolved, undecided },
    ...(known !== sent && known.object !== null && { pinned: known.object }),
    ...(judged !== known && judged.object !== null && { guessed: judged.object }),
  }
}

async function examineImages(exam: Examination): Promise<Outcomes> {
  const selection = await selectImagePolicies(exam.view, exam)
  const why = isControllerOwned(exam.view.request)
    ? 'a controller owns the object'
    : 'the ReplicaSet has no replicas'
  const whySkipped = selection.isNew
    ? `${why}, so its Pods are checked instead`
    : 'the update adds no image and changes nothing that the policy reads'
  const outcomes = await examine(exam, { ...selection, whySkipped, check: checkImages })
  return withCoverage(reviseUndecided(outcomes, exam), selection.concerned, exam)
}

/**
 * Drops `oldObject` if the stored object is unknown, since the update may then change any field.
 */
function getAttributes({ request, isOldKnown }: JudgedRequest): RequestAttributes {
  return isOldKnown === false ? { ...request, oldObject: null } : request
}

/**
 * Prepares a call to a webhook, with the object converted to the webhook's API version. If the
 * cluster would not call the webhook, or would need a conversion webhook first, `fixed` is the
 * outcome of all its policies.
 */
export function startCall(
  run: ScanRun,
  resource: ServedResource,
  object = run.asked.request.object,
  addedDigests?: readonly string[],
): WebhookCall {
  const { asked, settings } = run
  const guesses: PolicyOutcome[] = []
  const assume = (text: string) =>
    guesses.push(
      getOutcome('unknown', `the scan would have to assume that ${text}`, 'matchConstraints'),
    )
  const attributes = { ...getAttributes(asked), object }
  const request = toAdmissionRequest(
    resource,
    convertRequest(resource, attributes, { ...asked.context, assume }),
  )
  const reach = getReach(request, asked, settings.cluster)
  const callCache = new ScanCallCache(run)
  const exam = { ...run, callCache, view: callCache.viewOf({ ...request, addedDigests }) }
  return { exam, fixed: reach === 'called' ? guesses[0] : reach }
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
      : [{ route, keys, resource }]
  })
}

const NO_DEADLINE = new AbortController().signal

/** Starts calls of an engine whose cluster is the request's. */
export function getEngine(
  asked: JudgedRequest,
  { settings, select }: ScanDeployment,
): (route: ScanWebhook['route']) => ScanRun {
  const { services, now, cluster = NO_CONFIG } = settings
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
  const enabled = cluster.exceptions && { exceptions: new Set(cluster.exceptions) }
  const common = {
    cluster: 'scan',
    signal,
    pin: getPinScope(cluster),
    hasPinWorkloads: cluster.pin === 'workloads',
    ...getSignerSetting(cluster),
  }
  const images = {
    unresolved: new Map<string, string>(),
    missing: new Map<string, string>(),
    undecided: new Map<Pin, string>(),
  }
  return (route) => {
    const call = { ...common, ...enabled, ...route }
    return { ...images, asked, settings, instance, call, resolver: instance.createResolver(call) }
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
      : refuse(
          `${what} is not given: add it, or use --complete if it does not exist, ${COMPLETE_COST}`,
        )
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
        refuse(
          `there may be more ${resourceText(served.gvr)}: give all of them and use --complete, ${COMPLETE_COST}`,
        )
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
