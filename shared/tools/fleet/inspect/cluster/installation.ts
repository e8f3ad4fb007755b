import { type KubeClient, KubeStatusError } from '../../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../../errors.ts'
import { getName, objectAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { CLUSTER_LABEL, fromLastName, KYVERNO_LABEL } from '../../../webhook/names.ts'
import { parseWebhookUrl, type WebhookUrl } from '../../../webhook/url.ts'
import {
  describeObject,
  getCollection,
  getWebhooks,
  isWebhookConfiguration,
  RESOURCES,
} from './objects.ts'

/** Lists all objects of the kinds that a sync writes, whoever made them. */
export async function listAdmissionObjects(client: KubeClient): Promise<JsonObject[]> {
  const lists = Object.keys(RESOURCES).map(async (kind) => {
    const collection = getCollection(kind)
    try {
      return await client.list(collection, (item) => ({
        ...item,
        apiVersion: collection.apiVersion,
        kind,
      }))
    } catch (thrown) {
      // Admission policies are served from Kubernetes 1.30 on.
      const isUnserved = thrown instanceof KubeStatusError && thrown.status === 404
      if (isUnserved && !isWebhookConfiguration({ kind })) return []
      throw thrown
    }
  })
  return (await Promise.all(lists)).flat()
}

/** What distinguishes our objects in a cluster from those of other tools and deployments. */
export interface Identity {
  cluster: string
  /** The names of all clusters in the config. */
  clusters: readonly string[]
  /** The names that the config gives the webhook configurations. */
  names: readonly string[]
  /** True if the config asks for companion policies. */
  hasCompanion: boolean
  /** True if the webhook has a token of this cluster, or calls its endpoint. */
  isOwnDeployment: (webhook: JsonObject) => boolean
}

export interface Installation {
  own: JsonObject[]
  /** Configurations of another deployment that has a cluster of the same name. */
  others: JsonObject[]
}

/**
 * Finds the objects of one cluster's installation, under any base name. Throws `CLUSTER_REFUSED` if
 * this is another cluster, or somebody else's configuration has one of our names.
 */
export function findInstallation(objects: readonly JsonObject[], identity: Identity): Installation {
  const { cluster, names } = identity
  const configurations = objects.filter(isWebhookConfiguration)
  const { own, others } = splitByDeployment(configurations, identity)
  const named = [...own, ...others]
  for (const object of configurations.filter((each) => !named.includes(each))) {
    const other = findCluster(object, configurations)
    const isInTheWay = names.includes(getName(object))
    if (
      other !== undefined &&
      (isInTheWay || (own.length === 0 && identity.clusters.includes(other)))
    )
      throw refusal(
        `${describeObject(object)} belongs to cluster ${other}, so the kubeconfig context points at a cluster other than ${cluster}: correct clusters[].context. If the cluster was renamed, delete its webhook configurations first`,
      )
    if (isInTheWay) throw nameTaken(object)
  }
  const ofOtherDeployment = own.find((each) =>
    callsOtherDeployment(listPair(each, configurations), identity),
  )
  if (ofOtherDeployment !== undefined)
    throw refusal(
      `${describeObject(ofOtherDeployment)} has neither a token nor the endpoint of this config, so it belongs to another deployment: set webhooks.baseName to run beside it, or delete it, which ends that deployment's checks in this cluster`,
    )
  // Some companion policies have the same name under every base name. If another deployment shares
  // the cluster, those count as ours only if our config asks for companion policies.
  const isOthers = (name: string) =>
    others.some((other) => name.endsWith(`.${getName(other)}`)) ||
    (others.length > 0 &&
      !identity.hasCompanion &&
      !own.some((each) => name.endsWith(`.${getName(each)}`)))
  const companions = objects.filter(
    (each) =>
      !isWebhookConfiguration(each) && isCompanion(each, cluster) && !isOthers(getName(each)),
  )
  return { own: [...own, ...companions], others }
}

/** Splits the webhook configurations that name this cluster into ours and those of other deployments. */
export function splitByDeployment(
  configurations: readonly JsonObject[],
  { cluster, names, isOwnDeployment }: Identity,
): Installation {
  const named = configurations.filter((each) => findCluster(each, configurations) === cluster)
  const own = named.filter(
    (each) =>
      names.includes(getName(each)) ||
      listPair(each, configurations).flatMap(getWebhooks).some(isOwnDeployment),
  )
  return { own, others: named.filter((each) => !own.includes(each)) }
}

/**
 * Lists the mutating and validating configurations with this object's base name. They are
 * identified together, because one of them may have no webhooks to identify it by.
 */
function listPair(object: JsonObject, configurations: readonly JsonObject[]): JsonObject[] {
  return configurations.filter((each) => getPairName(each) === getPairName(object))
}

function findCluster(object: JsonObject, all: readonly JsonObject[]): string | undefined {
  const pair = getWebhooks(object).length === 0 ? listPair(object, all) : []
  return [object, ...pair].map(getCluster).find(Boolean)
}

/** Returns the error for somebody else's object that has one of our names. */
export function nameTaken(object: JsonObject): AdmissionError {
  return refusal(
    `${describeObject(object)} exists and was not made by Countersign for this cluster: delete it, or set webhooks.baseName`,
  )
}

/** Lists the URLs of the webhooks in these objects that call Countersign. */
export function listUrls(objects: readonly JsonObject[]): WebhookUrl[] {
  return objects.flatMap(getWebhooks).flatMap((webhook) => parseWebhookUrl(webhook) ?? [])
}

/**
 * A webhook that calls a Service names no endpoint, so only one with a URL can be seen to call
 * another deployment.
 */
function callsOtherDeployment(pair: readonly JsonObject[], { isOwnDeployment }: Identity): boolean {
  const webhooks = pair.flatMap(getWebhooks).filter((each) => parseWebhookUrl(each) !== undefined)
  return (
    webhooks.some((each) => stringAt(each, 'clientConfig', 'url') !== '') &&
    !webhooks.some(isOwnDeployment)
  )
}

function getPairName(object: JsonObject): string {
  return fromLastName(getName(object)).replace(/mutat|validat/, '')
}

/**
 * Reads the cluster's name from the label, or else from the URLs, because `countersign webhooks`
 * sets no label under Kyverno's names.
 */
function getCluster(configuration: JsonObject): string | undefined {
  const label = stringAt(configuration, 'metadata', 'labels', CLUSTER_LABEL)
  if (label !== '') return label
  const [first, ...rest] = getWebhooks(configuration).map((each) => parseWebhookUrl(each)?.cluster)
  return rest.every((each) => each === first) ? first : undefined
}

const COMPANION_NAME = /^(annotations(-[0-9a-f]+)?\.countersign\.dev$|failed-open[.-])/

function isCompanion(object: JsonObject, cluster: string): boolean {
  const labels = objectAt(object, 'metadata', 'labels')
  const label = labels[CLUSTER_LABEL]
  const isLabelled = label === undefined ? labels[KYVERNO_LABEL] !== undefined : label === cluster
  return isLabelled && COMPANION_NAME.test(getName(object))
}

function refusal(message: string): AdmissionError {
  return new AdmissionError('CLUSTER_REFUSED', message)
}
