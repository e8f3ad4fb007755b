import { createNameExpander } from '../../../../deployment/url-names.ts'
import { getName, objectAt, stringAt, withFields } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { denies } from '../../../../policy/decide.ts'
import { type CompiledPolicy, isImagePolicy } from '../../../../policy/types.ts'
import { creatorsOf, toControllerUser } from '../../../../policy/workload-pod.ts'
import { selectPolicies } from '../../../webhook/cluster-options.ts'
import { DIGEST_MAP_MINOR } from '../../../webhook/digest-map/format.ts'
import { findVerifiedLists } from '../../../webhook/verified-list/cluster.ts'
import { parseMinor } from '../../../webhook/version.ts'
import type { Listing, ListingPorts } from '../../audit/listing.ts'
import { CRON_JOB_CONTROLLER } from '../../audit/templates/next-pod.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { createNativeAdmission } from '../../native/admission.ts'
import type { Fault } from '../../native/faults.ts'
import { findFaults } from '../../native/verdict.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import { type AppliedMap, type AppliedOptions, readApplied } from './applied.ts'
import { type Attempt, isUnresolved, listBareTags, tryOutages } from './attempts.ts'
import { createInjectorFinder } from './injectors.ts'
import { createSentPodFinder } from './sent-tags.ts'
import { type Call, createServer, type Request } from './server.ts'

// This is the only place that decides whether a workload comes back. The audit, the count of a
// refresh and the note on GitOps tools all ask it. explain.ts says why one does not.

/** A request that has to pass too before a new Pod runs. */
export interface Step extends Pick<Attempt, 'calls' | 'stops'> {
  name: 'job' | 'scaling' | 'deletion' | 'binding'
  request: Request
}

export interface Prediction {
  workload: ReplacedWorkload
  attempts: readonly Attempt[]
  steps: readonly Step[]
  /** What the cluster's admission policies refuse, or leave open. */
  faults: readonly Fault[]
  /** Other people's webhooks that may add an image which no Pod of the workload shows. */
  injectors: readonly string[]
  isRefused: boolean
  /** Nothing refuses the workload, and nothing is in doubt. */
  comesBack: boolean
  /** Not every outage was tried, because a registry did not resolve a tag. */
  isPartial: boolean
}

export interface PredictorOptions extends AppliedOptions {
  /** All that were listed, since one workload's Pods show what another's would get. */
  workloads: readonly ReplacedWorkload[]
  /** Epoch milliseconds. */
  now: number
  /** Without them no registry is asked, and the only outage is that of the functions. */
  ports?: ListingPorts | undefined
}

export type Predictor = Awaited<ReturnType<typeof createPredictor>>

/** Reads what a cluster has applied, and returns the function that sends Pods through its model. */
export async function createPredictor(
  files: DeployedCluster,
  listing: Listing,
  options: PredictorOptions,
) {
  const { deployment, cluster, hash } = files
  const { now, ports } = options
  const { namespaces } = listing.contents
  const policies = selectPolicies(deployment, cluster, hash)
  const planned = await findVerifiedLists(files)
  const applied = await readApplied(files, listing, now, options)
  const expand = createNameExpander(deployment, cluster, hash)
  const server = await createServer(applied, policies, { namespaces, now, expand })
  const findSent = await createSentPodFinder(listing, { ...planned, now, ports })
  // Even if the webhook fails open, the functions deny an image whose registry does not answer.
  const deniesWhileUp = (policy: CompiledPolicy) =>
    ports !== undefined && cluster.mode !== 'audit' && isImagePolicy(policy) && denies(policy)
  const isStop = ({ outcome, hook, policies }: Call) =>
    outcome !== 'listed' &&
    (hook.failurePolicy === 'Fail' || (hook.phase === 'validate' && policies.some(deniesWhileUp)))
  const toAdmission = (model: Listing['native']['model']) =>
    model && createNativeAdmission(model, namespaces, { ignoresBreakGlass: true })
  const map = toAdmission(await loadMap(applied.map, parseMinor(cluster.kubernetes)))
  const native = toAdmission(listing.native.model)
  const stages = { server, map, isStop }
  const findInjectors = createInjectorFinder(options.workloads, stages)

  async function predict(workload: ReplacedWorkload): Promise<Prediction> {
    const sent = (await Promise.all(workload.next.map(findSent))).flat()
    const attempts = sent.flatMap((each) => tryOutages(each, stages))
    const steps = listSteps(workload).map(([name, request]): Step => {
      const calls = [...server.send('mutate', request), ...server.send('validate', request)]
      return { name, request, calls, stops: calls.filter(isStop) }
    })
    // A tag that the map has left bare is the cause of whatever else refuses that Pod.
    const whole = attempts.filter(
      (each) => each.stops.length === 0 || listBareTags(each, each.pod.object).length === 0,
    )
    const faults = [
      ...attempts.flatMap((each) => each.faults),
      ...whole.flatMap(({ pod }) => (native ? findFaults(native, pod) : [])),
    ]
    const isRefused =
      // ImagePolicyWebhook is a flag of the API server, and asks the functions about every Pod.
      cluster.imageReview !== undefined ||
      [...attempts, ...steps].some(({ stops }) => stops.length > 0) ||
      attempts.some(({ isTooSlow }) => isTooSlow) ||
      faults.some(({ isRefusal }) => isRefusal)
    const injectors = isRefused ? [] : attempts.flatMap(({ pod }) => findInjectors(pod))
    const comesBack = !isRefused && faults.length + injectors.length === 0
    const isPartial = comesBack && sent.some(({ tags }) => tags.some(isUnresolved))
    return { workload, attempts, steps, faults, injectors, isRefused, comesBack, isPartial }
  }

  const isAssumed = Object.keys(applied.unread).length + listing.native.unread.length > 0
  return { ...planned, policies, applied, server, deniesWhileUp, isAssumed, predict }
}

async function loadMap(map: AppliedMap | undefined, minor = 0) {
  if (map?.policy === undefined) return undefined
  // Only a cluster that has a map pays for loading the model of admission policies.
  const { loadModel } = await import('../../native/model.ts')
  const params = { objects: [map.role], resources: [], unread: new Map() }
  return loadModel([map.policy], params, Math.max(minor, DIGEST_MAP_MINOR))
}

/** These controllers create a Pod only once the old one is gone. */
const DELETING_FIRST = ['StatefulSet', 'DaemonSet']

/** These controllers create a Pod while the old one is still there. */
const NOT_WAITING = ['ReplicaSet', 'ReplicationController', 'Job']

const SCHEDULER = { username: 'system:kube-scheduler', groups: ['system:authenticated'] }

function listSteps({ next, jobs, idle }: ReplacedWorkload): [Step['name'], Request][] {
  const steps: [Step['name'], Request][] = []
  for (const object of jobs) steps.push(['job', { object, user: CRON_JOB_CONTROLLER }])
  for (const set of idle) {
    const scale = (replicas: number) =>
      withFields(set, { spec: { ...objectAt(set, 'spec'), replicas } })
    const user = toControllerUser('deployment-controller')
    steps.push(['scaling', { object: scale(1), oldObject: scale(0), user }])
  }
  for (const { object, sender } of next) {
    // An operator that reuses the Pod's name must also wait until the old Pod is deleted.
    const hasFixedName =
      !NOT_WAITING.includes(sender) && stringAt(object, 'metadata', 'generateName') === ''
    if (DELETING_FIRST.includes(sender) || hasFixedName)
      steps.push(['deletion', { object: null, oldObject: object, user: creatorsOf(sender)[0] }])
    steps.push(['binding', { object: toBinding(object), user: SCHEDULER }])
  }
  return steps
}

function toBinding(pod: JsonObject): JsonObject {
  const metadata = { name: getName(pod), namespace: stringAt(pod, 'metadata', 'namespace') }
  return { apiVersion: 'v1', kind: 'Binding', metadata, target: { kind: 'Node', name: 'node' } }
}
