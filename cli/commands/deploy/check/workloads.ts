import pLimit from 'p-limit'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import { type Changes, findCluster, listPolicies } from '#shared/deployment/changes.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { withoutDigest } from '#shared/image/pin.ts'
import type { JsonObject } from '#shared/json.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { policyId } from '#shared/policy/types.ts'
import { listImages, type NewPod } from '#shared/tools/fleet/audit/new-pods.ts'
import { getRegistry } from '#shared/tools/fleet/inspect/check/sampled-pod.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import type { Job } from '../job.ts'
import type { NewVersion } from '../rollout.ts'
import { askAboutPod, askPatiently, PODS_AT_ONCE, type PodReply } from './ask-pod.ts'
import type { ReadCluster } from './clusters.ts'
import { describeWorkloads, type Outcome } from './denials.ts'
import type { Fault } from './faults.ts'
import type { WaitForRights } from './new-rights.ts'
import { type Denial, nameWorkload, type Question, selectQuestions } from './questions.ts'
import { getAdmission, type Serving } from './serving.ts'
import { createWhatIf } from './what-if.ts'

interface Next {
  version: NewVersion
  waitForRights: WaitForRights
}

export interface Comparison {
  faults: Fault[]
  /** By cluster whose workloads were compared: how many it has. */
  workloads: ReadonlyMap<string, number>
  /** How many workloads only the new version can tell about, if there is none yet. */
  open: number
}

/** Compares the workloads of the clusters in which a deployment could deny more. */
export class Workloads {
  readonly #job: Job
  readonly #serving: Serving | undefined
  readonly #whatIf: ReturnType<typeof createWhatIf>
  readonly #policyIds: ReadonlySet<string>
  readonly #before = new Map<JsonObject, Promise<PodReply>>()
  readonly #announced = new Set<string>()

  constructor(job: Job, deployment: Deployment, serving: Serving | undefined) {
    this.#job = job
    this.#serving = serving
    this.#whatIf = createWhatIf(job, deployment)
    this.#policyIds = new Set(deployment.policies.map(policyId))
  }

  /** Without a new version, it finds only what the what-if is certain of. */
  async compare(changed: ReadonlyMap<ReadCluster, Changes>, next?: Next): Promise<Comparison> {
    const { io } = this.#job
    try {
      const { questions, ...listed } = await this.#list(changed)
      const asked = next ? questions : questions.filter(({ denial }) => denial)
      const outcomes = await this.#ask(asked, next)
      const faults = [...listed.faults, ...describeWorkloads(outcomes, this.#job)]
      return { faults, workloads: listed.workloads, open: next ? 0 : countOpen(questions) }
    } finally {
      io.status?.('')
    }
  }

  async #list(changed: ReadonlyMap<ReadCluster, Changes>) {
    const { io } = this.#job
    const reasons = [...changed.values()].flatMap((each) => each.reasons)
    const unsaid = reasons.filter((each) => !this.#announced.has(each) && this.#announced.add(each))
    if (unsaid.length > 0)
      io.out(
        `Comparing the workloads of ${counted(changed.size, 'cluster')}, because this deployment ${unsaid.join(', and ')}.\n`,
      )
    let done = 0
    const showProgress = () =>
      io.status?.(`what-if: ${done} of ${counted(changed.size, 'cluster')}`)
    showProgress()
    const lists = await Promise.all(
      [...changed].map(async ([read, changes]) => {
        const listed = await this.#whatIf(read)
        done++
        showProgress()
        return { read, changes, ...listed }
      }),
    )
    const tried = new Set<string>()
    const complete = lists.filter(({ gaps }) => gaps.length === 0)
    return {
      questions: lists.flatMap(({ read, changes, pods }) =>
        selectQuestions(read, changes, pods, tried),
      ),
      faults: lists.flatMap(({ read, changes, gaps: [gap] }): Fault[] => {
        const message = `this deployment ${changes.reasons[0]}, and the cluster's workloads could not be read: ${gap}`
        return gap === undefined
          ? []
          : [{ kind: changes.couldDenyMore ? 'unknown' : 'note', cluster: getName(read), message }]
      }),
      workloads: new Map(
        complete.map(({ read, pods }) => [getName(read), new Set(pods.map(nameWorkload)).size]),
      ),
    }
  }

  async #ask(questions: readonly Question[], next: Next | undefined): Promise<Outcome[]> {
    const { io } = this.#job
    const limit = pLimit(PODS_AT_ONCE)
    const askNext = next && shareAnswers(next)
    // Where the new version has replaced the serving one, a question to either would reach the new one.
    const canAskServing = next === undefined || next.version.promote !== undefined
    let done = 0
    const compare = async (question: Question): Promise<Outcome[]> => {
      refuseInterrupted(io.signal)
      io.status?.(
        `asking the functions: ${numberText(done++)} of ${counted(questions.length, 'Pod')}`,
      )
      const { pod, read, policies, changes } = question
      const about = { cluster: getName(read), workload: nameWorkload(pod) }
      const silent = this.#serving?.silentRegistries
      if (listImages(pod).some((image) => silent?.has(getRegistry(image))) && !question.denial)
        return []
      const reply = question.denial ? undefined : await askNext?.(question)
      if (reply?.failure !== undefined)
        return changes.couldDenyMore
          ? [{ ...about, state: 'unanswered', message: reply.failure }]
          : []
      const result = reply?.denying.find(({ name }) => policies?.includes(name) ?? true)
      const denial = question.denial ?? (result && toDenial(result))
      if (denial === undefined) return []
      const state = await this.#askServing(question, denial, canAskServing)
      // Only a denial that is known to be new stops a change that is meant to admit more.
      const isExcused = state === 'denied' || (state === 'unasked' && !changes.couldDenyMore)
      return isExcused ? [] : [{ ...about, ...denial, state }]
    }
    try {
      return (await limit.map(questions, compare)).flat()
    } finally {
      limit.clearQueue()
    }
  }

  /** Tells what the serving version does with a Pod that the new one denies. */
  async #askServing(
    { read, changes, pod, isSent }: Question,
    denial: Denial,
    canAsk: boolean,
  ): Promise<Outcome['state'] | 'denied'> {
    const serving = this.#serving
    const { cluster } = read.subject
    if (serving === undefined || getAdmission(serving, read) === 'ignored') return 'admitted'
    const reviewed =
      serving.description && findCluster(serving.description, cluster.name)?.imageReview
    if (!isSent && !reviewed?.includes(denial.policy)) return 'unsent'
    if (serving.obstacles.has(cluster.name) || serving.reply.state === 'too-old') return 'unasked'
    const { objects, isExact } = listCandidates(pod, denial, changes, serving, cluster.name)
    const denying: CheckResult[] = []
    for (const object of objects) {
      if (!canAsk && !this.#before.has(object)) return 'unasked'
      const asking =
        this.#before.get(object) ??
        askPatiently(() => askAboutPod(serving.version, cluster, { ...pod, object }))
      this.#before.set(object, asking)
      const reply = await asking
      if (reply.failure !== undefined) return 'unasked'
      const excuses = reply.denying.filter(({ name }) => this.#excuses(name, denial))
      if (excuses.length === 0) return 'admitted'
      denying.push(...excuses)
    }
    if (!isExact) return 'unasked'
    if (denying.some(({ state, cause }) => state === 'rejected' || cause === 'image-not-found'))
      return 'denied'
    // An outage passes, and a stricter policy's rejection stays.
    return denial.isRejection && changes.policies.has(denial.policy) ? 'unasked' : 'failing'
  }

  /**
   * A check has another creator than a real Pod, and may lack what other webhooks add. So another
   * ValidatingPolicy's denial may not be a real one, unless the files have renamed that policy.
   */
  #excuses(policy: string, denial: Denial): boolean {
    return policy === denial.policy || !policy.startsWith('vpol:') || !this.#policyIds.has(policy)
  }
}

/** The Pods that the serving version may make of this one. `isExact` is false if it may make another. */
function listCandidates(
  pod: NewPod,
  denial: Denial,
  changes: Changes,
  { description }: Serving,
  cluster: string,
) {
  const { written, running } = pod.alternatives
  const old = description && findCluster(description, cluster)
  if (!changes.hasOtherMutations) {
    // The serving version may pin other images, which a ValidatingPolicy can see.
    const getTags = (object: JsonObject) => listImages({ object }).map(withoutDigest).join()
    const isAlike =
      running && denial.policy.startsWith('vpol:') && getTags(running) === getTags(pod.object)
    return { objects: isAlike ? [running, pod.object] : [pod.object], isExact: true }
  }
  const mutates =
    description && old && listPolicies(description, old).some(({ effect }) => effect === 'mutate')
  const objects = [...new Set([running, pod.object, written].filter((each) => each !== undefined))]
  return { objects, isExact: !pod.isTemplate || running !== undefined || !mutates }
}

function shareAnswers({ version, waitForRights }: Next): (question: Question) => Promise<PodReply> {
  const answers = new Map<object, Map<string, Promise<PodReply>>>()
  return ({ read, pod, sameAs }) => {
    const byImages = answers.get(sameAs) ?? new Map<string, Promise<PodReply>>()
    const key = listImages(pod).join()
    const answer =
      byImages.get(key) ??
      askPatiently(() => askAboutPod(version, read.subject.cluster, pod), waitForRights)
    answers.set(sameAs, byImages.set(key, answer))
    return answer
  }
}

function toDenial({ name, state, message, code }: CheckResult): Denial {
  return { policy: name, message: message ?? code ?? '', isRejection: state === 'rejected' }
}

function getName({ subject }: ReadCluster): string {
  return subject.cluster.name
}

function countOpen(questions: readonly Question[]): number {
  const byWorkload = groupsOf(questions, ({ read, pod }) => `${getName(read)} ${nameWorkload(pod)}`)
  return byWorkload.filter(
    (same) =>
      same.every(({ denial }) => !denial) && same.some(({ pod }) => pod.findings.length > 0),
  ).length
}
