import pLimit from 'p-limit'
import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import { askForChecks, type PodAnswer } from '#shared/tools/fleet/inspect/check/ask.ts'
import { isRunning } from '#shared/tools/fleet/inspect/check/question.ts'
import { type Version, VersionDown } from '../rollout.ts'
import type { ReadCluster } from './clusters.ts'
import { type Described, readAnswers } from './description.ts'

/** How many clusters a version checks at once. Checks use up concurrency that real reviews need. */
const CLUSTERS_ASKED_AT_ONCE = 2

/** `down`: it crashes or cannot start. */
export type Reply =
  | ({ state: 'answered'; clusters: ClusterAnswers[] } & Described)
  | { state: 'down'; reason: string }

export interface ClusterAnswers extends ReadCluster {
  answers: PodAnswer[]
  /** Why the version has given no answers for this cluster. */
  crash?: string
}

/**
 * Has a version describe itself, try its keys and secrets, and evaluate each cluster's sample.
 * Throws what the version's calls throw, apart from `VersionDown`.
 */
export async function askVersion(version: Version, asked: readonly ReadCluster[]): Promise<Reply> {
  const limit = pLimit(CLUSTERS_ASKED_AT_ONCE)
  const askAbout = async (read: ReadCluster): Promise<ClusterAnswers> => {
    const { subject, sample } = read
    const options = { send: version.send.bind(version, subject.cluster), asksAll: true }
    try {
      return { ...read, answers: await askForChecks(subject, sample, options) }
    } catch (thrown) {
      if (!(thrown instanceof VersionDown)) throw thrown
      return { ...read, answers: [], crash: thrown.message }
    }
  }
  try {
    const described = readAnswers(await version.describe?.())
    const clusters = await limit.map(asked, askAbout)
    const [{ crash: reason } = {}] = clusters
    if (reason !== undefined && clusters.every(({ crash }) => crash))
      return { state: 'down', reason }
    return { state: 'answered', clusters, ...described }
  } catch (thrown) {
    limit.clearQueue()
    if (thrown instanceof VersionDown) return { state: 'down', reason: thrown.message }
    throw thrown
  }
}

/** False if the version does not know the cluster, or has no policies to evaluate. */
export function hasResults({ answers }: ClusterAnswers): boolean {
  return answers.some(({ results }) => results.length > 0)
}

export function listResults(reply: Reply): CheckResult[] {
  const clusters = reply.state === 'answered' ? reply.clusters : []
  return clusters.flatMap(({ answers }) => answers.flatMap((each) => each.results))
}

/** Counts the calls of a version that have failed. A missing image, such as the test Pod's, is no failure. */
export function countFailures(reply: Reply): number {
  if (reply.state === 'down') return Number.MAX_SAFE_INTEGER
  const errors = reply.clusters
    .flatMap(({ answers }) => answers)
    .flatMap(({ pod, results }) =>
      results.filter(({ type }) => type !== 'policy' || isRunning(pod)),
    )
    .filter(({ code, cause }) => code && cause !== 'image-not-found')
  return errors.length + reply.clusters.filter(({ crash }) => crash).length
}
