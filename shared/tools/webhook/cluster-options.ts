import type { ClusterConfig } from '../../deployment/config.ts'
import { type Deployment, getClusterPolicies } from '../../deployment/deployment.ts'
import { hashVerdictSettings } from '../../deployment/settings-hash.ts'
import { getSignerSetting } from '../../policy/default-deny.ts'
import { mergeSelectors } from '../../policy/selector.ts'
import { type CompiledPolicy, policyKey } from '../../policy/types.ts'
import type { HashPort } from '../../ports.ts'
import { CLUSTER_LABEL, KYVERNO_BASE_NAME, KYVERNO_LABEL } from './names.ts'
import { getSafeSelector } from './selectors.ts'
import type { WebhookOptions } from './types.ts'

/** The policies that the config grants to a cluster. */
export function selectPolicies(
  deployment: Deployment,
  cluster: ClusterConfig,
  hash: HashPort,
): CompiledPolicy[] {
  const { granted } = getClusterPolicies(deployment, cluster, hash)
  return deployment.policies.filter((policy) => granted.has(policyKey(policy)))
}

/** The selectors that all of a cluster's webhooks have. */
export function getSelectors({
  platform,
  webhooks = {},
}: Pick<ClusterConfig, 'platform' | 'webhooks'>): Pick<
  WebhookOptions,
  'namespaceSelector' | 'objectSelector'
> {
  const { objectSelector, safeSelectors = true } = webhooks
  const safe = safeSelectors ? getSafeSelector(platform) : undefined
  const namespaceSelector = mergeSelectors(webhooks.namespaceSelector, safe)
  return {
    ...(namespaceSelector !== undefined && { namespaceSelector }),
    ...(objectSelector !== undefined && { objectSelector }),
  }
}

/**
 * What decides, beside the selectors, which policies share a webhook. It is for commands that
 * evaluate policies as the webhooks do, and generate none.
 */
export function getGroupingOptions({
  replacements,
  ...cluster
}: {
  name: string
  api?: unknown
  replacements?: { tags?: boolean | undefined } | undefined
}): WebhookOptions {
  const digestMap = replacements?.tags && { hasDigestMap: true as const }
  return {
    target: { kind: 'url', base: '' },
    ...getSignerSetting(cluster),
    ...(replacements && { replacements: { settings: '', ...digestMap } }),
  }
}

/** What the generator needs to know of a cluster. `more` is what the config alone does not say. */
export function toWebhookOptions(
  deployment: Deployment,
  cluster: ClusterConfig,
  hash: HashPort,
  more: Pick<WebhookOptions, 'target' | 'minor' | 'caBundle' | 'isStatic'>,
): WebhookOptions {
  const { name, webhooks = {}, timeouts } = cluster
  const { baseName, forceIgnore, excludeBootstrap } = webhooks
  return {
    ...more,
    ...(baseName !== undefined && { baseName }),
    ...getSelectors(cluster),
    ...(forceIgnore !== undefined && { forceIgnore }),
    ...(excludeBootstrap !== undefined && { excludeBootstrap }),
    // Static webhooks do not use the verified list. They are called before the webhooks that may
    // add an image, and no API object, such as the list's ClusterRole, should be able to bypass
    // them.
    ...(cluster.replacements &&
      !more.isStatic && {
        replacements: {
          settings: hashVerdictSettings(deployment.config, cluster, hash),
          exceptions: cluster.exceptions && new Set(cluster.exceptions),
          isAuditMode: cluster.mode === 'audit',
          ...(cluster.replacements.tags && { hasDigestMap: true as const }),
        },
      }),
    timeouts,
    ...getSignerSetting(cluster),
    pin: cluster.pin,
    platform: cluster.platform,
    policySet: getClusterPolicies(deployment, cluster, hash).policySet,
    onMissing: deployment.config.outcomes.onMissing,
    labels:
      baseName === KYVERNO_BASE_NAME
        ? { [KYVERNO_LABEL]: 'kyverno' }
        : { 'app.kubernetes.io/managed-by': 'countersign', [CLUSTER_LABEL]: name },
    // AKS's admissions enforcer would also leave out every namespace that is labelled control-plane.
    annotations: { 'admissions.enforcer/disabled': 'true' },
  }
}
