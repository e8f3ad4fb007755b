import { namesSigner } from '../../../../policy/analysis/signers.ts'
import { denies } from '../../../../policy/decide.ts'
import { isDefaultDeny } from '../../../../policy/default-deny.ts'
import { type CompiledPolicy, policyKey } from '../../../../policy/types.ts'
import { creatorsOf } from '../../../../policy/workload-pod.ts'
import { groupsOf } from '../../../grouped.ts'
import { DIGEST_MAP_MINOR } from '../../../webhook/digest-map/format.ts'
import type { Obstacle } from '../../../webhook/verified-list/obstacles.ts'
import { parseMinor } from '../../../webhook/version.ts'
import { type Listing, type ListingPorts, toRunPorts } from '../../audit/listing.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import { getValidity, type ListClock } from '../role.ts'
import { type Attempt, listBareTags } from './attempts.ts'
import { addExceptionStep, createTagExceptionFinder } from './exempt-pins.ts'
import { createImageExplainer } from './images.ts'
import { explainMap } from './map-blocks.ts'
import { addRefreshRights, fromFault } from './native.ts'
import { createPassingExplainer } from './passing.ts'
import type { Prediction, Predictor, Step } from './predict.ts'
import { type Block, fromObstacle, type Risk, toBlock, toRisk } from './reasons.ts'
import type { Call } from './server.ts'
import {
  type Creation,
  createPresenceFinder,
  type ExplainRun,
  type ListExplainer,
} from './shared.ts'

// These functions say why the model has refused a workload, and what to change. They decide nothing.

interface Options extends DeployedCluster {
  listing: Listing
  ports: ListingPorts
  clock: ListClock
}

interface WorkloadExplainRun extends ExplainRun, Omit<Predictor, 'lists'> {
  explainers: readonly ListExplainer[]
}

/** A workload that comes back has no `blocks`, and any other has at least one, and no `risks`. */
export async function createExplainer(
  predictor: Predictor,
  { cluster, listing, ports, clock }: Options,
): Promise<(prediction: Prediction) => Promise<{ blocks: Block[]; risks: Risk[] }>> {
  const minor = parseMinor(cluster.kubernetes) ?? 0
  const isNewEnough = listing.native.servesMutating || minor >= DIGEST_MAP_MINOR
  const shared: ExplainRun = {
    cluster,
    lists: predictor.lists,
    defaultDeny: predictor.policies.find((each) => isDefaultDeny(each) && denies(each)),
    findPresence: createPresenceFinder(predictor.applied),
    findTagExceptions: createTagExceptionFinder(predictor.policies, cluster.exceptions, clock.now),
    mayAddMap: isNewEnough && !cluster.replacements?.tags,
    now: clock.now,
    until: getValidity(clock).until,
  }
  const explainers = await Promise.all([
    ...predictor.lists.map((list) =>
      createImageExplainer(list, shared, toRunPorts(listing, ports)),
    ),
    ...groupsOf(predictor.passing, ({ hash }) => hash).map((same) =>
      createPassingExplainer(same, shared),
    ),
  ])
  const run = { ...predictor, ...shared, explainers }
  return async (prediction) => {
    if (prediction.comesBack) return { blocks: [], risks: await findRisks(prediction, run) }
    const blocks = await findBlocks(prediction, run)
    return { blocks: addRefreshRights(blocks, prediction.workload, listing), risks: [] }
  }
}

async function findBlocks(prediction: Prediction, run: WorkloadExplainRun): Promise<Block[]> {
  const { attempts, steps, faults, injectors } = prediction
  const cluster = run.cluster.name
  const explainSteps = async (some: readonly Step[]) =>
    (await Promise.all(some.map((step) => explainStep(step, prediction, run)))).flat()
  const ofPods = await Promise.all(attempts.map((each) => explainAttempt(each, prediction, run)))
  const blocks = dropFollowing([
    ...run.obstacles.filter(({ reason }) => reason === 'image-review').map(fromObstacle),
    ...ofPods.flat(),
    ...(await explainSteps(steps.filter(({ name }) => name !== 'scaling'))),
    ...(attempts.some(({ isTooSlow }) => isTooSlow) ? [toBlock('timeouts', cluster)] : []),
    ...faults.map(fromFault),
    ...injectors.map((detail) => toBlock('unknown-injector', cluster, { detail })),
  ])
  // What stops a Pod stops its ReplicaSet too, and is said once.
  if (blocks.length === 0) blocks.push(...(await explainSteps(steps)))
  // The files would let it through, so the cluster's webhooks are not those of the files.
  return blocks.length > 0 ? blocks : [toBlock('not-asked', cluster)]
}

/** A refresh lists no Pod that has one of these reasons, so that reason has to be dealt with first. */
const UNLISTABLE: readonly Block['reason'][] = [
  'rejected',
  'time-limit',
  'exception',
  'rewritten',
  'unavailable',
  'map-policy',
]

/** Advises a refresh only if it would help, and only once. */
function dropFollowing(blocks: readonly Block[]): Block[] {
  const has = (...reasons: Block['reason'][]) =>
    blocks.some(({ reason }) => reasons.includes(reason))
  return blocks.filter(({ reason }) => {
    if (reason === 'not-mapped') return !has(...UNLISTABLE)
    if (reason === 'moved-tags') return !has('not-listed')
    return reason !== 'not-listed' || !has(...UNLISTABLE, 'not-mapped')
  })
}

async function explainAttempt(attempt: Attempt, { workload }: Prediction, run: WorkloadExplainRun) {
  const isUnmapped = listBareTags(attempt, attempt.pod.object).length > 0
  const found = attempt.stops.map(async (call): Promise<Block[]> => {
    const pod = { ...attempt.pod, object: call.object }
    const creation = { workload, pod, user: creatorsOf(pod.sender)[0] }
    const ofMap = call.error === undefined ? explainMap(attempt, call, run) : undefined
    // The other validating webhooks may refuse only the tag that the map has left bare.
    if (!ofMap && isUnmapped && call.hook.phase === 'validate' && isListable(call, run)) return []
    const own = ofMap ?? (await explainCall(call, creation, run))
    return Promise.all(own.map((each) => addExceptionStep(each, creation, run)))
  })
  const blocks = (await Promise.all(found)).flat()
  // With one registry down, a Pod has some digests from the map and others of today.
  return blocks.map((each) =>
    attempt.outage === 'registry' && each.reason === 'not-listed'
      ? toBlock('moved-tags', run.cluster.name)
      : each,
  )
}

function isListable(call: Call, run: WorkloadExplainRun): boolean {
  return call.error === undefined && selectExplainers(call, run).length > 0
}

function selectExplainers({ policies }: Call, { explainers }: WorkloadExplainRun): ListExplainer[] {
  return explainers.filter((each) => each.policies.some((policy) => policies.includes(policy)))
}

async function explainCall(call: Call, about: Creation, run: WorkloadExplainRun): Promise<Block[]> {
  const own = selectExplainers(call, run)
  const stopping = listStopping(call, run)
  if (own.length === 0) {
    const known = findObstacles(stopping, run, ({ reason }) => reason !== 'deletion')
    // If one policy keeps a shared webhook from using the verified list, only that policy is named.
    return known.length > 0 ? known : nameEach('shared-webhook', stopping, run)
  }
  if (call.error !== undefined) return nameEach('match-condition', stopping, run, call.error)
  return (await Promise.all(own.map((each) => each.explain(about, call)))).flat()
}

async function explainStep(
  step: Step,
  { workload }: Prediction,
  run: WorkloadExplainRun,
): Promise<Block[]> {
  const { name, request, stops } = step
  const found = stops.map(async (call) => {
    const stopping = listStopping(call, run)
    const passing = selectExplainers(call, run).filter(({ isOfImages }) => !isOfImages)
    if (name === 'job' && passing.length > 0)
      return explainCall(call, { workload, pod: toJob(call), user: request.user }, run)
    const known = findObstacles(stopping, run, ({ reason }) =>
      name === 'job' ? reason !== 'deletion' : reason === name,
    )
    if (known.length > 0 || name === 'deletion' || name === 'binding')
      return known.length > 0 ? known : findObstacles(stopping, run, () => true)
    return nameEach(name, stopping, run)
  })
  return (await Promise.all(found)).flat()
}

function toJob({ object }: Call): ExpectedPod {
  return { object, sender: 'CronJob', maybeTags: [], foreign: [] }
}

/** A webhook that fails open stops a Pod only through those of its policies that deny. */
function listStopping(
  { hook, policies }: Call,
  run: WorkloadExplainRun,
): readonly CompiledPolicy[] {
  return hook.failurePolicy === 'Fail' ? policies : policies.filter(run.deniesWhileUp)
}

function findObstacles(
  policies: readonly CompiledPolicy[],
  { obstacles }: WorkloadExplainRun,
  isWanted: (obstacle: Obstacle) => boolean,
): Block[] {
  return policies
    .flatMap((policy) => obstacles.find((each) => each.policy === policy && isWanted(each)) ?? [])
    .map(fromObstacle)
}

function nameEach(
  reason: Parameters<typeof toBlock>[0],
  policies: readonly CompiledPolicy[],
  { cluster, defaultDeny }: WorkloadExplainRun,
  detail?: string,
): Block[] {
  return policies.map((each) => {
    const isTied = isDefaultDeny(each) || namesSigner(each)
    const about = { policy: policyKey(each), detail, ...(isTied && { defaultDeny }) }
    return toBlock(reason, cluster.name, about)
  })
}

async function findRisks(
  { workload, attempts, steps }: Prediction,
  run: WorkloadExplainRun,
): Promise<Risk[]> {
  const jobs = steps.filter(({ name }) => name === 'job')
  const listed = [
    ...attempts.flatMap(({ calls, pod }) =>
      calls.map((call) => ({ call, pod, user: creatorsOf(pod.sender)[0] })),
    ),
    ...jobs.flatMap(({ calls, request: { user } }) =>
      calls.map((call) => ({ call, pod: toJob(call), user })),
    ),
  ].filter(({ call }) => call.outcome === 'listed' && listStopping(call, run).length > 0)
  const found = listed.flatMap(({ call, pod, user }) =>
    selectExplainers(call, run).map(async (each) => {
      const { object } = call
      const risks = await each.findRisks({ workload, pod: { ...pod, object }, user })
      // Without a template, only the stored Pod is known. It may already have been mutated, and the
      // Pod that the operator sends during an outage will not be.
      const isStored = !each.isOfImages && object.kind === 'Pod' && pod.origin === undefined
      const open = isStored ? run.server.listOpenMutations({ object, user }).map(policyKey) : []
      return open.length === 0
        ? risks
        : [...risks, toRisk('stored-mutation', run.cluster.name, open.join(', '))]
    }),
  )
  return (await Promise.all(found)).flat()
}
