import { DRY_RUN_POD } from '../../../../admission/dry-run/pod.ts'
import { type KubeClient, KubeStatusError } from '../../../../cluster/kube-client.ts'
import { getName, objectAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { type Labels, labelsIn, matchesLabels } from '../../../../policy/selector.ts'
import type { LabelSelector } from '../../../../policy/types.ts'
import { readReach, type WebhookReach } from '../../../webhook/reach.ts'
import { matchesSelectors } from '../../../webhook/selectors.ts'
import { matchesWorkload, PODS } from '../../../webhook/workloads.ts'
import { createDryRunPod, meetsConditions } from './pod.ts'

// This file chooses the namespaces and labels with which a dry-run Pod reaches a webhook.

export function selectForPods(webhooks: readonly JsonObject[]): WebhookReach[] {
  return webhooks.map(readReach).filter(({ rules }) => matchesWorkload(rules, PODS, ['CREATE']))
}

/** Whether both selectors of a webhook match a Pod. */
export function selectsPod(
  webhook: WebhookReach,
  pod: { namespace: Namespace; object: JsonObject },
): boolean {
  return matchesSelectors(webhook, pod.namespace.labels, labelsIn(pod.object))
}

export interface Namespace {
  name: string
  labels: Labels
}

/**
 * Lists the active namespaces. `default` comes first, because it is the least likely to have
 * admission rules of its own.
 */
export async function listNamespaces(client: KubeClient): Promise<Namespace[]> {
  const all = await client.list(
    { apiVersion: 'v1', resource: 'namespaces', namespace: '' },
    (item) => ({ name: getName(item), labels: labelsIn(item) }),
    { fieldSelector: 'status.phase=Active', metadataOnly: true },
  )
  return all.toSorted((a, b) => Number(b.name === 'default') - Number(a.name === 'default'))
}

export function readUserOnce(client: KubeClient): () => Promise<JsonObject | undefined> {
  let user: ReturnType<typeof readUser> | undefined
  return () => (user ??= readUser(client))
}

/**
 * Asks the API server for our user name and groups, which every user may do. Returns undefined
 * before Kubernetes 1.28.
 */
async function readUser(client: KubeClient): Promise<JsonObject | undefined> {
  const apiVersion = 'authentication.k8s.io/v1'
  const collection = { apiVersion, resource: 'selfsubjectreviews', namespace: '' }
  try {
    const { body } = await client.create(collection, { apiVersion, kind: 'SelfSubjectReview' })
    return objectAt(body, 'status', 'userInfo')
  } catch (thrown) {
    if (thrown instanceof KubeStatusError) return undefined
    throw thrown
  }
}

/** Yields, for each namespace, a Pod that the API server would send to one of the webhooks. */
export async function* generatePods(
  webhooks: readonly WebhookReach[],
  namespaces: readonly Namespace[],
  getUser: () => Promise<JsonObject | undefined>,
): AsyncGenerator<JsonObject> {
  for (const namespace of namespaces) {
    for (const webhook of webhooks) {
      const labels = chooseLabels(webhook.objectSelector)
      const pod = createDryRunPod(namespace.name, labels)
      const isSent =
        matchesSelectors(webhook, namespace.labels, labels) &&
        (await meetsConditions(pod, webhook.matchConditions, getUser))
      if (!isSent) continue
      yield pod
      break
    }
  }
}

export async function meetsAnyConditions(
  webhooks: readonly WebhookReach[],
  pod: JsonObject,
  getUser: () => Promise<JsonObject | undefined>,
): Promise<boolean> {
  const met = webhooks.map(({ matchConditions }) => meetsConditions(pod, matchConditions, getUser))
  return (await Promise.all(met)).includes(true)
}

export function explainNoPod(
  webhooks: readonly WebhookReach[],
  namespaces: readonly Namespace[],
): string {
  if (webhooks.length === 0) return 'none of them matches the creation of a Pod'
  const covers = ({ namespaceSelector }: WebhookReach) =>
    namespaces.some(({ labels }) => matchesLabels(namespaceSelector, labels))
  return webhooks.some(covers)
    ? 'their match conditions or object selectors exclude the test Pod'
    : 'they cover none of the namespaces that exist and may be written to'
}

export function chooseLabels({ matchLabels, matchExpressions = [] }: LabelSelector): Labels {
  const valuesOf = (wanted: string) =>
    matchExpressions
      .filter(({ operator }) => operator === wanted)
      .map(({ key, values = [] }) => [key, values[0] ?? DRY_RUN_POD])
  return { ...Object.fromEntries([...valuesOf('Exists'), ...valuesOf('In')]), ...matchLabels }
}
