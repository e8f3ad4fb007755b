import { hashPath } from '../../../../admission/dry-run/pod.ts'
import { hashCaller } from '../../../../admission/dry-run/report.ts'
import type { JsonObject } from '../../../../json.ts'
import { DEFAULT_BASE_NAME, STATIC_SUFFIX } from '../../../webhook/names.ts'
import { listUrls } from '../cluster/installation.ts'
import { describeFiles } from '../functions/compare.ts'
import type { DeployedCluster } from '../wanted.ts'
import type { OwnReport } from './other-deployments.ts'
import { groupWebhooks, listNames, type WebhookGroup } from './webhook-groups.ts'

/**
 * Groups the webhooks that a cluster with manifest-based admission would have. Such webhooks are
 * not stored as objects and their token is unknown, so every answer counts unless it comes from one
 * of the `stored` webhooks, or its report shows another deployment.
 */
export function groupStaticWebhooks(
  wanted: readonly JsonObject[],
  stored: readonly JsonObject[],
  subject: DeployedCluster,
): WebhookGroup[] {
  const { hash } = subject
  const ownReport = describeOwnReport(subject)
  const paths = listUrls(stored).map(({ path }) => path)
  const others = new Set(paths.flatMap((path) => [hashPath(path, hash), hashCaller(path, hash)]))
  const names = listNames(stored)
  return groupWebhooks(wanted, hash).map((group) => ({
    ...group,
    isStatic: true,
    ownReport,
    isOwnAnswer: (each) => !others.has(each),
    isOwnReport: (each) => !others.has(each),
    isOurWebhook: (each) => hasBaseName(each, ownReport.baseName) && !names.has(each),
  }))
}

function describeOwnReport(subject: DeployedCluster): OwnReport {
  const { policySet, config } = describeFiles(subject)
  return { baseName: subject.cluster.webhooks?.baseName ?? DEFAULT_BASE_NAME, policySet, config }
}

/**
 * True if a webhook's name has exactly this base name. A suffix test would not do, because
 * `audit.countersign.dev` ends in `countersign.dev`.
 */
function hasBaseName(webhook: string, baseName: string): boolean {
  return ['mutate', 'validate'].some((phase) => {
    const rest = webhook.split(`.${phase}.${baseName}`)[1]
    return rest === '' || rest === STATIC_SUFFIX || /^-(fail|ignore)/.test(rest ?? '')
  })
}
