import type { ListNeed } from '../../../policy/analysis/list-needs.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import type { Selectors } from '../selectors.ts'
import type { WebhookNote } from '../types.ts'

/** Why a policy needs the functions for every Pod that it is about. */
export type ObstacleReason =
  | ListNeed['kind']
  | 'match-condition'
  | 'binding'
  | 'deletion'
  | 'validating-policy'
  | 'budget'
  | 'mutating-policy'
  | 'image-review'
  | 'exempt-tags'

export interface Cause {
  reason: ObstacleReason
  /** A sentence without its subject, which is the policy: `reads time in spec.validations[0].expression`. */
  message: string
  /** What to change, as an imperative. */
  fix: string
}

/** A policy that stops new Pods during an outage, whether they are listed or not. */
export interface Obstacle extends Cause {
  policy: CompiledPolicy
  /** Its webhook's selectors, merged with the cluster's. Only Pods that match them are stopped. */
  selectors: Selectors
}

export function noteObstacle(obstacle: Obstacle): WebhookNote {
  return noteAbout({ policy: obstacle.policy, message: describeObstacle(obstacle) })
}

export function describeObstacle({ message, fix }: Cause): string {
  return `stops replacement Pods during an outage, because it ${message}: ${fix}`
}

export function noteAbout({ policy, message }: Pick<Obstacle, 'policy' | 'message'>): WebhookNote {
  return { path: `policy ${policyKey(policy)} (${policy.source})`, message }
}

const MAKE_NATIVE = 'move that check to a ValidatingAdmissionPolicy'

export const MAKE_AUDITED =
  'move that check to a policy with evaluation.admission.enabled: false, which only an audit evaluates'

/** What advice has to know of the policy that it is about. */
export interface Advised {
  /** A default-deny policy relies on it, and would deny its images in any Pod that it leaves out. */
  isSigner: boolean
}

export function describeNeed({ kind, path, what }: ListNeed, { isSigner }: Advised): Cause {
  if (kind === 'extractor') {
    return {
      reason: kind,
      message: `has the extractor ${what}, which reads more than the images of containers and volumes`,
      fix: 'use the extractor of image volumes that countersign init writes, or move it to a policy that does not match Pods, so that a Pod is no longer checked for those images',
    }
  }
  if (kind === 'exception') {
    return {
      reason: kind,
      message: `may fail in ${path} because exception ${what} applies`,
      fix: 'write the expression as all() over the images, or replace the exception with one that skips the whole policy in one namespace, where any image then runs',
    }
  }
  const usual =
    kind === 'field'
      ? `${MAKE_NATIVE}, or select the Pods in matchConditions`
      : adviseOnLookup(what)
  return {
    reason: kind,
    message: `reads ${what} in ${path}, and the verified list has only a Pod's images and the name of its namespace`,
    fix: isSigner && (kind === 'field' || what === 'namespaceObject') ? MAKE_NATIVE : usual,
  }
}

/** What to do about a lookup, given as an entry of an expression's `needs`. */
export function adviseOnLookup(need: string): string {
  if (need === 'namespaceObject')
    return `select the namespaces with namespaceSelector or request.namespace, or ${MAKE_NATIVE}`
  // A ValidatingAdmissionPolicy cannot look anything up either, so it is not suggested. The result
  // of a lookup can be written into the policy as a constant, but the time cannot.
  return need === 'resource' || need === 'http'
    ? `write the value into the policy, or ${MAKE_AUDITED}`
    : MAKE_AUDITED
}

export function describeCondition(name: string, { isSigner }: Advised): Cause {
  return {
    reason: 'match-condition',
    message: `denies a Pod if its match condition ${name} fails, which only the functions evaluate`,
    fix: isSigner
      ? 'remove the condition, so that the policy verifies its images in every Pod'
      : "replace the condition with a namespaceSelector, or remove it. An objectSelector works too, but lets a Pod's author opt out",
  }
}

export function describeMutating({ kind }: CompiledPolicy): Cause {
  return {
    reason: 'mutating-policy',
    message: `is a ${kind} that fails closed on Pods`,
    fix: 'let it change the templates of Deployments, StatefulSets, DaemonSets and CronJobs instead of Pods, which leaves all other Pods unchanged, or from Kubernetes 1.36 on replace it with a MutatingAdmissionPolicy',
  }
}

export const MATCHES_BINDING: Cause = {
  reason: 'binding',
  message: 'fails closed on pods/binding, so no Pod gets a node',
  fix: 'replace the wildcard in resourceRules with everything else that the policy has to check, such as pods and pods/ephemeralcontainers',
}

/** `uncopied` is why the API server cannot evaluate a ValidatingPolicy. An image policy has no such cause. */
export function describeDeletion(uncopied?: Cause): Cause {
  const because = uncopied ? `${uncopied.message}, and ` : ''
  const instead = uncopied ? `, or ${uncopied.fix}` : ''
  return {
    reason: 'deletion',
    message: `${because}fails closed on the deletion of Pods, so a StatefulSet or a DaemonSet cannot replace its Pod`,
    fix: `take DELETE out of the operations for pods in resourceRules, where * then becomes CREATE, UPDATE and CONNECT, so that any Pod can be deleted${instead}`,
  }
}

export const IS_REVIEWED: Cause = {
  reason: 'image-review',
  message: 'is also asked through ImagePolicyWebhook, which cannot skip listed Pods',
  fix: "use the webhooks alone: take ImagePolicyWebhook out of the API server's plugins, and then remove imageReview. Nothing then checks the namespaces that the webhooks leave out, such as kube-system",
}

export const HAS_NO_TWIN: Cause = {
  reason: 'exempt-tags',
  message:
    'resolves exempt tags, and the timeouts of the webhooks that fail open leave no time to try that for a listed Pod, so only Pods with a digest for each image come back',
  fix: 'lower clusters[].timeouts and the timeouts of the policies that fail open, or let more image policies share a webhook',
}
