import pLimit from 'p-limit'
import * as z from 'zod'
import { loadDeployment } from '#cli/common/deployment.ts'
import { refuseInterrupted } from '#cli/common/errors.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { listTrusted, type Trusted } from '#shared/deployment/trusted.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { withTimeout } from '#shared/timeout.ts'
import { askForChecks, type PodAnswer } from '#shared/tools/fleet/inspect/check/ask.ts'
import {
  NO_SAMPLE,
  type Sample,
  sampleRunningPods,
} from '#shared/tools/fleet/inspect/check/sample.ts'
import { listPodPolicies } from '#shared/tools/fleet/inspect/check/sampled-pod.ts'
import { findLostPolicies } from '#shared/tools/fleet/inspect/cluster/lost-policies.ts'
import { listNamespaces } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import type { Subject } from '#shared/tools/fleet/inspect/wanted.ts'
import type { Job } from './job.ts'
import { type Rollout, type Version, VersionDown } from './rollout.ts'

/** Clusters that are read at once. Each costs a kubectl process. */
const CLUSTERS_READ_AT_ONCE = 20
/** Clusters that a version is asked about at once. The questions take concurrency from real reviews. */
const CLUSTERS_ASKED_AT_ONCE = 2
/** For reading one cluster, milliseconds. */
const READ_TIMEOUT_MS = 30_000

const TRUSTED = z.array(
  z.object({ trusted: z.array(z.object({ id: z.string(), name: z.string() })) }),
)

/** What both versions are asked. The running Pods are chosen once, so that the answers compare. */
export interface Questions {
  clusters: ClusterQuestions[]
  /** What the new version accepts. */
  trusted: Trusted[]
}

export interface ClusterQuestions {
  subject: Subject
  sample: Sample
  /** Why none of its running Pods could be chosen. */
  unread?: string
  /** Why no version is asked about it. */
  obstacle?: string | undefined
  /** The policies that its webhooks name, and for whose lack the new version would deny every Pod. */
  lost?: string[]
  /** Why its webhooks could not be read for that. */
  unreadWebhooks?: string
}

/** `too-old`: the version is of a release that knows no checks. `down`: it fails whatever it is asked. */
export type Reply =
  | { state: 'answered'; clusters: ClusterAnswers[]; trusted: Trusted[] | undefined }
  | { state: 'too-old' }
  | { state: 'down'; reason: string }

export interface ClusterAnswers extends ClusterQuestions {
  answers: PodAnswer[]
}

/** Chooses running Pods that the new policies cover. A cluster that cannot be read stops nothing. */
export async function prepareQuestions(
  { io, configFile }: Job,
  rollout: Rollout,
): Promise<Questions> {
  // The build has printed the warnings about the files.
  const { deployment } = await loadDeployment(configFile, () => undefined)
  const read = async (subject: Subject): Promise<ClusterQuestions> => {
    try {
      return await withTimeout(io.signal, READ_TIMEOUT_MS, 'reading it', async (signal) => {
        const client = await connectCluster(subject.cluster, { ...io, signal })
        // A login need not have the right to read webhooks, which hold the token.
        const webhooks = await findLostPolicies(subject, client).then(
          (lost) => ({ lost }),
          (thrown) => ({ unreadWebhooks: toAdmissionError(thrown, 'reading them').message }),
        )
        if (listPodPolicies(subject).length === 0)
          return { subject, sample: NO_SAMPLE, ...webhooks }
        const namespaces = await listNamespaces(client)
        const sample = await sampleRunningPods({ ...subject, client, now: Date.now() }, namespaces)
        if (sample.seen !== 'none') return { subject, sample, ...webhooks }
        return { subject, sample, ...webhooks, unread: 'this login may not list Pods' }
      })
    } catch (thrown) {
      refuseInterrupted(io.signal)
      return { subject, sample: NO_SAMPLE, unread: toAdmissionError(thrown, 'reading it').message }
    }
  }
  const subjects = deployment.config.clusters.map((cluster) => ({
    deployment,
    cluster,
    hash: nodeHash,
  }))
  const clusters = await pLimit(CLUSTERS_READ_AT_ONCE).map(subjects, async (subject) => ({
    ...(await read(subject)),
    obstacle: await rollout.findObstacle?.(subject.cluster),
  }))
  return { clusters, trusted: listTrusted(deployment, nodeHash) }
}

/** Throws what the version's calls throw, apart from `VersionDown`. */
export async function askVersion(version: Version, questions: Questions): Promise<Reply> {
  const limit = pLimit(CLUSTERS_ASKED_AT_ONCE)
  try {
    const trusted = TRUSTED.safeParse(await version.describe?.()).data?.flatMap(
      (each) => each.trusted,
    )
    const ask = ({ subject, sample }: ClusterQuestions) =>
      askForChecks(subject, sample, {
        send: (pod) => version.send(subject.cluster, pod),
        asksAll: true,
      })
    const asked = questions.clusters.filter(({ obstacle }) => obstacle === undefined)
    const clusters = await limit.map(asked, async (each) => ({ ...each, answers: await ask(each) }))
    const canAnswer = trusted !== undefined || asked.length === 0 || clusters.some(hasResults)
    return canAnswer ? { state: 'answered', clusters, trusted } : { state: 'too-old' }
  } catch (thrown) {
    limit.clearQueue()
    if (thrown instanceof VersionDown) return { state: 'down', reason: thrown.message }
    throw thrown
  }
}

/** False if the version does not know the cluster, or has no policies to judge by. */
export function hasResults({ answers }: ClusterAnswers): boolean {
  return answers.some(({ results }) => results.length > 0)
}
