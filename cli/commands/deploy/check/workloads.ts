import pLimit from 'p-limit'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import type { Changes } from '#shared/deployment/changes.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { getRegistry } from '#shared/tools/fleet/inspect/check/sampled-pod.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import type { Job } from '../job.ts'
import type { NewVersion } from '../rollout.ts'
import { askAboutPod, askWithRetry, PODS_AT_ONCE, type PodReply } from './ask-pod.ts'
import { createBlockedTagMatcher } from './blocked-tags.ts'
import { isBlockId } from './blocks.ts'
import type { ReadCluster } from './clusters.ts'
import { describeUnknownImages, describeWorkloads, type Outcome } from './denials.ts'
import type { Fault } from './faults.ts'
import type { WaitForRights } from './new-rights.ts'
import {
  type Denial,
  nameWorkload,
  type PodToCompare,
  selectPodsToCompare,
} from './pods-to-compare.ts'
import type { Serving } from './serving.ts'
import { ServingVerdicts } from './serving-verdicts.ts'
import type { WhatIf } from './what-if.ts'

interface Next {
  version: NewVersion
  waitForRights: WaitForRights
}

export interface Comparison {
  faults: Fault[]
  /** The number of workloads in each cluster that was compared. */
  workloads: ReadonlyMap<string, number>
  /** How many workloads cannot be decided until the new version is uploaded. 0 after the upload. */
  open: number
}

/** Compares the workloads of the clusters in which a deployment changes admission. */
export class Workloads {
  readonly #job: Job
  readonly #serving: Serving | undefined
  readonly #whatIf: WhatIf
  readonly #verdicts: ServingVerdicts
  readonly #complete = new Set<string>()
  readonly #announced = new Set<string>()

  constructor(job: Job, deployment: Deployment, serving: Serving | undefined, whatIf: WhatIf) {
    this.#job = job
    this.#serving = serving
    this.#whatIf = whatIf
    this.#verdicts = new ServingVerdicts(serving, deployment)
  }

  /** Without `next`, it finds only the denials that the local what-if is certain of. */
  async compare(changed: ReadonlyMap<ReadCluster, Changes>, next?: Next): Promise<Comparison> {
    const { io } = this.#job
    try {
      const { podsToCompare, ...listed } = await this.#list(changed)
      const asked = next ? podsToCompare : podsToCompare.filter(({ denial }) => denial)
      const outcomes = await this.#ask(asked, next)
      const faults = [...listed.faults, ...listed.notes, ...describeWorkloads(outcomes, this.#job)]
      return {
        faults,
        workloads: listed.workloads,
        open: next ? 0 : countUndecidedWorkloads(podsToCompare),
      }
    } finally {
      io.status?.('')
    }
  }

  /** True if all workloads of this cluster were listed and evaluated. */
  isCompared(cluster: string): boolean {
    return this.#complete.has(cluster)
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
      io.status?.(`comparing workloads: ${done} of ${counted(changed.size, 'cluster')}`)
    showProgress()
    const lists = await Promise.all(
      [...changed].map(async ([read, changes]) => {
        const listed = await this.#whatIf.listNewPods(read)
        done++
        showProgress()
        return { read, changes, ...listed }
      }),
    )
    const tried = new Set<string>()
    const complete = lists.filter(({ gaps }) => gaps.length === 0)
    for (const { read } of complete) this.#complete.add(getName(read))
    return {
      podsToCompare: lists.flatMap(({ read, changes, pods }) =>
        selectPodsToCompare(read, changes, pods, tried),
      ),
      faults: lists.flatMap(({ read, changes, gaps: [gap] }): Fault[] => {
        const message = `this deployment ${changes.besideBlocks?.[0] ?? changes.reasons[0]}, and the cluster's workloads could not be read: ${gap}`
        const stops = changes.couldDenyMore && changes.besideBlocks?.length !== 0
        return gap === undefined
          ? []
          : [{ kind: stops ? 'unknown' : 'note', cluster: getName(read), message }]
      }),
      notes: lists.flatMap(({ read, changes, pods, notes = [] }) => {
        const cluster = getName(read)
        const unknown = changes.replacesMutations ? pods.filter((pod) => pod.lacksTemplate) : []
        return [
          ...notes.map((message): Fault => ({ kind: 'note', cluster, message })),
          ...describeUnknownImages(cluster, unknown.map(nameWorkload)),
        ]
      }),
      workloads: new Map(
        complete.map(({ read, pods }) => [getName(read), new Set(pods.map(nameWorkload)).size]),
      ),
    }
  }

  async #ask(podsToCompare: readonly PodToCompare[], next: Next | undefined): Promise<Outcome[]> {
    const { io } = this.#job
    const limit = pLimit(PODS_AT_ONCE)
    const askNext = next && cacheAnswers(next)
    // If the new version already has the traffic, a call to the serving version would reach the new
    // one instead.
    const canAskServing = next === undefined || next.version.promote !== undefined
    const hasBlockedTag = createBlockedTagMatcher(podsToCompare)
    let done = 0
    const compare = async (podToCompare: PodToCompare): Promise<Outcome[]> => {
      refuseInterrupted(io.signal)
      io.status?.(
        `checking with the functions: ${numberText(done++)} of ${counted(podsToCompare.length, 'Pod')}`,
      )
      const { pod, read, policies, changes } = podToCompare
      const about = {
        cluster: getName(read),
        workload: nameWorkload(pod),
        couldDenyMore: changes.couldDenyMore,
      }
      const silent = this.#serving?.unreachableRegistries
      if (
        listImages(pod.object).some((image) => silent?.has(getRegistry(image))) &&
        !podToCompare.denial
      )
        return []
      const reply = podToCompare.denial ? undefined : await askNext?.(podToCompare)
      if (reply?.failure !== undefined)
        return [{ ...about, state: 'unanswered', message: reply.failure }]
      const isBlock = (id: string) => isBlockId(read.subject.deployment, id)
      const results = reply?.denying.filter(({ name }) => policies?.includes(name) ?? true)
      const result = results?.find(({ name }) => !isBlock(name)) ?? results?.[0]
      const denial = podToCompare.denial ?? (result && toDenial(result))
      if (denial === undefined) return []
      const state = await this.#verdicts.ask(podToCompare, denial, canAskServing)
      const isBlocked =
        isBlock(denial.policy) && (denial.isRejection || hasBlockedTag(podToCompare, denial))
      return state === 'denied' ? [] : [{ ...about, ...denial, state, isBlocked }]
    }
    try {
      return (await limit.map(podsToCompare, compare)).flat()
    } finally {
      limit.clearQueue()
    }
  }
}

function cacheAnswers({
  version,
  waitForRights,
}: Next): (podToCompare: PodToCompare) => Promise<PodReply> {
  const answers = new Map<object, Map<string, Promise<PodReply>>>()
  return ({ read, pod, sameAs }) => {
    const byImages = answers.get(sameAs) ?? new Map<string, Promise<PodReply>>()
    const key = listImages(pod.object).join()
    const answer =
      byImages.get(key) ??
      askWithRetry(() => askAboutPod(version, read.subject.cluster, pod), waitForRights)
    answers.set(sameAs, byImages.set(key, answer))
    return answer
  }
}

function toDenial({ name, state, message, code, cause }: CheckResult): Denial {
  return {
    policy: name,
    message: message ?? code ?? '',
    isRejection: state === 'rejected',
    isGone: cause === 'image-not-found',
  }
}

function getName({ subject }: ReadCluster): string {
  return subject.cluster.name
}

function countUndecidedWorkloads(podsToCompare: readonly PodToCompare[]): number {
  const byWorkload = groupsOf(
    podsToCompare,
    ({ read, pod }) => `${getName(read)} ${nameWorkload(pod)}`,
  )
  return byWorkload.filter(
    (same) =>
      same.every(({ denial }) => !denial) && same.some(({ pod }) => pod.findings.length > 0),
  ).length
}
