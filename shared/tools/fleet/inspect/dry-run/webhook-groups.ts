import { hashPath } from '../../../../admission/dry-run/pod.ts'
import { hashCaller } from '../../../../admission/dry-run/report.ts'
import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { compareTexts, POLICY_KINDS, toClusterScope } from '../../../../policy/types.ts'
import type { HashPort } from '../../../../ports.ts'
import { readReach } from '../../../webhook/reach.ts'
import { parseWebhookUrl, type WebhookUrl } from '../../../webhook/url.ts'
import { isTwin } from '../../../webhook/verified-list/twin.ts'
import { adviseCommit, findGitOpsToolOfAny } from '../cluster/gitops-tool.ts'
import { listUrls } from '../cluster/installation.ts'
import { getWebhooks } from '../cluster/objects.ts'
import type { OwnReport } from './other-deployments.ts'

/**
 * The webhooks of one kind of policy and one phase. One of each group has to answer, because a
 * gateway can have the route of one group and lack another's.
 */
export interface WebhookGroup extends Pick<WebhookUrl, 'phase'> {
  name: string
  webhooks: readonly JsonObject[]
  isStatic?: true
  /** How the webhooks are changed, as an imperative, if a GitOps tool applies them. */
  commit?: string | undefined
  /**
   * What our functions would report. It is set if the token is unknown, because deployments can
   * then be distinguished only by their reports.
   */
  ownReport?: OwnReport
  /** Tells the group's answers from those of other webhooks, by the hash in their warning. */
  isOwnAnswer: (hash: string) => boolean
  /** Tells the reports of these functions from those of other deployments, by their hash. */
  isOwnReport: (hash: string) => boolean
  /**
   * True for the name of any of our webhooks, because a failed call to any of them ends the
   * request.
   */
  isOurWebhook: (name: string) => boolean
}

/**
 * The groups, in the order in which they are called. MutatingPolicies come before images are
 * pinned.
 */
const GROUPS = Object.entries(POLICY_KINDS)
  .toSorted(([, a], [, b]) => compareTexts(a.decidingPhase, b.decidingPhase))
  .flatMap(([scope, { kind, phases }]) =>
    phases.map((phase) => ({ name: phases.length > 1 ? phase : kind, phase, scope })),
  )

/** Groups the webhooks of a cluster's stored configurations. */
export function groupWebhooks(stored: readonly JsonObject[], hash: HashPort): WebhookGroup[] {
  const urls = listUrls(stored)
  const callers = new Set(urls.map(({ path }) => hashCaller(path, hash)))
  const names = listNames(stored)
  const tool = findGitOpsToolOfAny(stored)
  const commit = tool && urls[0] && adviseCommit(tool, urls[0].cluster)
  return GROUPS.flatMap(({ name, phase, scope }) => {
    const webhooks = stored.flatMap(getWebhooks).filter((webhook) => {
      const url = parseWebhookUrl(webhook)
      // A dry-run Pod has no owner, so no twin gets it.
      return (
        url?.phase === phase && toClusterScope(url.scope) === scope && !isTwin(readReach(webhook))
      )
    })
    const answers = new Set(listUrls([{ webhooks }]).map(({ path }) => hashPath(path, hash)))
    if (webhooks.length === 0) return []
    return {
      name,
      phase,
      webhooks,
      commit,
      isOwnAnswer: (each: string) => answers.has(each),
      isOwnReport: (each: string) => callers.has(each),
      isOurWebhook: (each: string) => names.has(each),
    }
  })
}

export function listNames(objects: readonly JsonObject[]): Set<string> {
  return new Set(objects.flatMap(getWebhooks).map((webhook) => stringAt(webhook, 'name')))
}
