import type { Changes } from '#shared/deployment/changes.ts'
import { shortenImages } from '#shared/policy/denial-message.ts'
import { labelsIn, matchesLabels } from '#shared/policy/selector.ts'
import { isMutatingKind, isValidatingKind, policyId } from '#shared/policy/types.ts'
import { listImages, type NewPod } from '#shared/tools/fleet/audit/new-pods.ts'
import type { PodFinding } from '#shared/tools/fleet/audit/report.ts'
import { getRepository } from '#shared/tools/fleet/audit/templates/pods.ts'
import { listDenyingWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { selectForPods } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import { grouped } from '#shared/tools/grouped.ts'
import { selectPolicies } from '#shared/tools/webhook/cluster-options.ts'
import type { ReadCluster } from './clusters.ts'

// The what-if runs on this machine, with this machine's logins. The functions are asked only about
// what it has denied or could not tell, and about one Pod of each repository for their own rights.

/** A policy's reason for denying a Pod. */
export interface Denial {
  /** A `policyId`. */
  policy: string
  message: string
}

/** A Pod that the new version may deny. */
export interface Question {
  read: ReadCluster
  changes: Changes
  pod: NewPod
  /** Set if the what-if has denied it for a reason that does not depend on this machine. */
  denial: Denial | undefined
  /** The policies whose result counts. All count if this is absent. */
  policies: readonly string[] | undefined
  /** The new version gives one answer to all questions with this object and the same images. */
  sameAs: object
}

/** Selects the Pods of one cluster to ask about. `tried` collects the repositories of the whole fleet. */
export function selectQuestions(
  read: ReadCluster,
  changes: Changes,
  all: readonly NewPod[],
  tried: Set<string>,
): Question[] {
  const { deployment, cluster, hash } = read.subject
  const enforced = selectPolicies(deployment, cluster, hash)
    .filter(
      ({ kind, validationActions }) => isMutatingKind(kind) || validationActions.includes('Deny'),
    )
    .map(policyId)
  const counts = (id: string) =>
    changes.affectsAll ? enforced.includes(id) : changes.policies.has(id)
  // With a bundle, the files do not say which policies the functions have.
  const hasOwnPolicies = deployment.config.policyBundle === undefined
  const isStillSent = createWebhookMatcher(read)
  const isOpen = (finding: PodFinding, pod: NewPod) => {
    const id = getPolicyId(finding)
    if (finding.type === 'not-covered') return id === undefined && isStillSent(pod)
    return finding.type !== 'skip' && (id === undefined || counts(id))
  }
  return dropOutdated(all, changes).flatMap((pod): Question[] => {
    const open = pod.findings.filter((finding) => isOpen(finding, pod))
    // The serving version cannot be asked about a Job, so only a policy that has changed counts.
    const ofJob = pod.jobFindings.filter((each) => changes.policies.has(getPolicyId(each) ?? ''))
    const certain = hasOwnPolicies ? [...open, ...ofJob].find(isCertain) : undefined
    const question = { read, changes, pod, denial: certain && toDenial(certain) }
    if (certain !== undefined || open.length > 0) {
      const ids = open.map(getPolicyId)
      const policies = ids.every((id) => id !== undefined) ? ids : undefined
      const isShared = !cluster.pullSecrets && open.every((each) => each.policy && !each.policyKind)
      return [{ ...question, policies, sameAs: isShared ? pod.verdict : pod }]
    }
    const policies = pod.passed.filter(counts)
    const login = cluster.pullSecrets ? `${cluster.name}/${pod.namespace.name}` : ''
    const untried = policies
      .flatMap((id) => listImages(pod).map((image) => `${login} ${id} ${getRepository(image)}`))
      .filter((key) => !tried.has(key) && tried.add(key))
    return untried.length > 0 ? [{ ...question, policies, sameAs: pod }] : []
  })
}

/** A missing tag is not certain, because a registry may hide a repository from this machine. */
function isCertain({ type, policy, reasons }: PodFinding): boolean {
  return (
    policy !== undefined && (type === 'fail' || (type === 'cannot-restart' && reasons.length > 0))
  )
}

function toDenial(finding: PodFinding): Denial {
  const message = shortenImages(finding.reasons[0]?.reason ?? finding.message)
  return { policy: getPolicyId(finding) ?? '', message }
}

function getPolicyId({ policy, policyKind }: PodFinding): string | undefined {
  if (isMutatingKind(policyKind)) return policy && `mpol:${policy}`
  return isValidatingKind(policyKind) ? policy && `vpol:${policy}` : policy
}

/** The files may leave out a namespace that the applied webhooks send until the next sync. */
function createWebhookMatcher({ applied = [] }: ReadCluster): (pod: NewPod) => boolean {
  const webhooks = selectForPods(listDenyingWebhooks(applied))
  return ({ namespace, object, findings }) =>
    !findings.some(({ isBreakGlass }) => isBreakGlass) &&
    webhooks.some(
      ({ namespaceSelector, objectSelector }) =>
        matchesLabels(namespaceSelector, namespace.labels) &&
        matchesLabels(objectSelector, labelsIn(object)),
    )
}

/** Leaves out a running Pod whose images an earlier rewrite has put where no new Pod will look. */
function dropOutdated(all: readonly NewPod[], { hasOtherMutations }: Changes): readonly NewPod[] {
  if (!hasOtherMutations) return all
  return [...grouped(all, nameWorkload).values()].flatMap((pods) => {
    const next = pods
      .filter(({ isTemplate }) => isTemplate)
      .flatMap(listImages)
      .map(getRepository)
    const isCurrent = (pod: NewPod) =>
      listImages(pod).every((each) => next.includes(getRepository(each)))
    return next.length === 0 ? pods : pods.filter(isCurrent)
  })
}

export function nameWorkload({ owner, namespace }: NewPod): string {
  return `${owner.kind} ${namespace.name}/${owner.name}`
}
