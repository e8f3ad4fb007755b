import { readContainerImages } from '#shared/admission/rewritten-images.ts'
import type { Changes } from '#shared/deployment/changes.ts'
import { isJsonEqual, type JsonObject } from '#shared/json.ts'
import { denies } from '#shared/policy/decide.ts'
import { shortenImages } from '#shared/policy/denial-message.ts'
import { isImagePolicy, isMutatingKind, isValidatingKind, policyId } from '#shared/policy/types.ts'
import type { NewPod } from '#shared/tools/fleet/audit/new-pods.ts'
import type { PodFinding } from '#shared/tools/fleet/audit/report.ts'
import { listDenyingWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { selectForPods, selectsPod } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import { grouped } from '#shared/tools/grouped.ts'
import {
  getImage,
  getRepository,
  listImageItems,
  withContainerImages,
} from '#shared/tools/pod-images.ts'
import { selectPolicies } from '#shared/tools/webhook/cluster-options.ts'
import { isBlockId } from './blocks.ts'
import type { ReadCluster } from './clusters.ts'

// The what-if runs on this machine, with this machine's logins. The functions are asked only about
// the Pods that it denied or could not decide, and about one Pod for each image repository, which
// tests the functions' own access to that repository.

/** A policy's reason for denying a Pod. */
export interface Denial {
  /** A `policyId`. */
  policy: string
  message: string
  /** True if the policy rejected the Pod. False for an error, such as an unreachable registry. */
  isRejection: boolean
  /** The registry has said that it lacks the image. */
  isGone?: boolean
}

/** A Pod that the new version may deny. */
export interface PodToCompare {
  read: ReadCluster
  changes: Changes
  pod: NewPod
  /** The cluster's webhooks send it to the functions today. */
  isSent: boolean
  /** Set if the what-if has denied it for a reason that does not depend on this machine. */
  denial: Denial | undefined
  /** The policies whose result counts. All count if this is absent. */
  policies: readonly string[] | undefined
  /**
   * A cache key. Pods with the same `sameAs` and the same images get the same answer from the new
   * version, so only one of them is sent.
   */
  sameAs: object
}

/**
 * Selects the Pods of one cluster to send to the functions. `tried` is shared by all clusters, and
 * records the image repositories for which a Pod is already selected.
 */
export function selectPodsToCompare(
  read: ReadCluster,
  changes: Changes,
  all: readonly NewPod[],
  tried: Set<string>,
): PodToCompare[] {
  const { deployment, cluster, hash } = read.subject
  const enforced = selectPolicies(deployment, cluster, hash).filter(
    (policy) => isMutatingKind(policy.kind) || denies(policy),
  )
  const enforcedIds = new Set(enforced.map(policyId))
  const counts = (id: string) => enforcedIds.has(id)
  // The what-if names no policy that matches none of a Pod's images. In the functions it may
  // match one, after other mutations or in the version of a bundle, so its denial counts too.
  const imagePolicies = enforced.filter(isImagePolicy).map(policyId)
  // With a bundle, the files do not say which policies the functions have.
  const hasOwnPolicies = deployment.config.policyBundle === undefined
  const isSent = createWebhookMatcher(read)
  const isOpen = (finding: PodFinding, pod: NewPod) => {
    const id = getPolicyId(finding)
    if (finding.type === 'not-covered')
      return id === undefined && !finding.isBreakGlass && isSent(pod) === true
    return finding.type !== 'skip' && (id === undefined || counts(id))
  }
  return withNextImages(all, changes).flatMap((pod): PodToCompare[] => {
    const open = pod.findings.filter((finding) => isOpen(finding, pod))
    // The serving version cannot be asked about a Job, so only a policy that has changed counts.
    const ofJob = pod.jobFindings.find(
      (each) =>
        each.type !== 'skip' &&
        !isBlockId(deployment, getPolicyId(each)) &&
        (each.policyKind || isCertain(each)) &&
        changes.policies.has(getPolicyId(each) ?? ''),
    )
    // A block's denial stops no deployment, so it must not hide what another policy does.
    const others = open.filter((each) => !isBlockId(deployment, getPolicyId(each)))
    const ofBlock = others.length === 0 ? open.find(isCertain) : undefined
    const certain = hasOwnPolicies ? (others.find(isCertain) ?? ofJob ?? ofBlock) : undefined
    const isExcluded = pod.findings.some(
      ({ type, isBreakGlass }) => type === 'not-covered' && !isBreakGlass,
    )
    const podToCompare = {
      read,
      changes,
      pod,
      isSent: isSent(pod) ?? !isExcluded,
      denial: certain && toDenial(certain),
    }
    if (certain !== undefined || open.length > 0) {
      const ids = open.map(getPolicyId)
      const policies = ids.every((id) => id !== undefined) ? ids : undefined
      const isShared = !cluster.pullSecrets && open.every((each) => each.policy && !each.policyKind)
      return [{ ...podToCompare, policies, sameAs: isShared ? pod.verdict : pod }]
    }
    const policies = pod.passed.filter(counts)
    const login = cluster.pullSecrets ? `${cluster.name}/${pod.namespace.name}` : ''
    const untried = policies
      .flatMap((id) =>
        listRepositories(pod.object).map((repository) => `${login} ${id} ${repository}`),
      )
      .filter((key) => !tried.has(key) && tried.add(key))
    return untried.length > 0 ? [{ ...podToCompare, policies: imagePolicies, sameAs: pod }] : []
  })
}

/**
 * Lists the repositories of a Pod's containers and image volumes. Those of volumes are marked,
 * because a policy may ignore volumes, and then a volume proves nothing for a container.
 */
function listRepositories(pod: JsonObject): string[] {
  return listImageItems(pod).map(
    (item) => `${typeof item.image === 'string' ? '' : 'volume '}${getRepository(getImage(item))}`,
  )
}

/**
 * True if the functions would deny the Pod just as the what-if did. A tag that was not found does
 * not count, because the registry may hide the repository from this machine only.
 */
function isCertain({ type, policy, reasons }: PodFinding): boolean {
  return (
    policy !== undefined && (type === 'fail' || (type === 'cannot-restart' && reasons.length > 0))
  )
}

function toDenial(finding: PodFinding): Denial {
  const message = shortenImages(finding.reasons[0]?.reason ?? finding.message)
  return { policy: getPolicyId(finding) ?? '', message, isRejection: true }
}

function getPolicyId({ policy, policyKind }: PodFinding): string | undefined {
  if (isMutatingKind(policyKind)) return policy && `mpol:${policy}`
  return isValidatingKind(policyKind) ? policy && `vpol:${policy}` : policy
}

/**
 * Returns a test of whether the applied webhooks send a Pod to the functions. Until the next sync,
 * that may differ from the files. The test returns undefined if no denying webhook for Pods was
 * read.
 */
function createWebhookMatcher({ applied = [] }: ReadCluster): (pod: NewPod) => boolean | undefined {
  const webhooks = selectForPods(listDenyingWebhooks(applied))
  return (pod) =>
    webhooks.length === 0 ? undefined : webhooks.some((each) => selectsPod(each, pod))
}

/**
 * Predicts the images of new Pods when the MutatingPolicies change. An old policy may have
 * rewritten a running Pod's images to a repository that new Pods will not use. Such a Pod gets the
 * images of its template, and keeps the containers that other webhooks have added.
 */
function withNextImages(all: readonly NewPod[], { hasOtherMutations }: Changes): readonly NewPod[] {
  if (!hasOtherMutations) return all
  return [...grouped(all, nameWorkload).values()].flatMap((pods) => {
    const next = pods.flatMap(({ isTemplate, object }) =>
      isTemplate ? [readContainerImages(object)] : [],
    )
    const choose = (image: string, name: string) => {
      const images = next.flatMap((each) => each.get(name) ?? [])
      return images.map(getRepository).includes(getRepository(image)) ? image : (images[0] ?? image)
    }
    return pods.map((pod): NewPod => {
      const object = withContainerImages(pod.object, choose)
      if (isJsonEqual(object, pod.object)) return pod
      const findings = pod.findings.map((each) =>
        isCertain(each) ? { ...each, type: 'unknown' as const } : each,
      )
      return {
        ...pod,
        object,
        findings,
        alternatives: { running: pod.object, ...pod.alternatives },
        verdict: {},
      }
    })
  })
}

export function nameWorkload({ owner, namespace }: NewPod): string {
  return `${owner.kind} ${namespace.name}/${owner.name}`
}
