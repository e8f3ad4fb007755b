import type { KubeClient } from '../../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '../../../../deployment/endpoints.ts'
import { getName, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import {
  configurationName,
  DEFAULT_BASE_NAME,
  lastConfigurationName,
} from '../../../webhook/names.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import type { TokenMask } from '../mask.ts'
import { chooseToken, type DeployedCluster, type ListedToken, rankToken } from '../wanted.ts'
import { findUnstatedChoices } from './flag-choices.ts'
import {
  findInstallation,
  type Identity,
  type Installation,
  listAdmissionObjects,
  listUrls,
  nameTaken,
  splitByDeployment,
} from './installation.ts'
import { findObject, getContent, getKind, getWebhooks, isSameContent } from './objects.ts'

// This file reads the webhooks and policies that a cluster has, and compares them with the files.

export interface Applied extends Installation {
  /** All objects of the kinds that a sync writes, whoever made them. */
  all: JsonObject[]
  /** The newest token that is both in our webhooks' URLs and listed in the config. */
  listed: ListedToken | undefined
  /** The CA of our webhooks, as base64 of PEM. */
  caBundle: string | undefined
}

/** One difference between what a cluster has and what it needs. */
export interface Change {
  action: 'create' | 'update' | 'delete'
  kind: string
  name: string
  before?: JsonObject
  after?: JsonObject
}

export interface Differences {
  /** What a sync would change. */
  changes: Change[]
  /**
   * Settings of the applied webhooks that were made with flags and are missing from the config. A
   * sync refuses to run until the config states them.
   */
  unstated: string[]
}

/** Reads our objects in a cluster, and gives every token in it to the mask. Throws `CLUSTER_REFUSED`. */
export async function readApplied(
  subject: DeployedCluster,
  client: KubeClient,
  mask?: TokenMask,
): Promise<Applied> {
  const all = await listAdmissionObjects(client)
  for (const { token } of listUrls(all)) mask?.add(token)
  const { own, others } = findInstallation(all, getIdentity(subject))
  const tokens = listUrls(own).map(({ token }) => token)
  const caBundle = own
    .flatMap(getWebhooks)
    .map((webhook) => stringAt(webhook, 'clientConfig', 'caBundle'))
    .find(Boolean)
  return { all, own, others, listed: chooseToken(subject, tokens), caBundle }
}

/** Lists the configurations of other deployments that know the cluster by the same name. */
export function listOtherDeployments(
  configurations: readonly JsonObject[],
  subject: DeployedCluster,
): JsonObject[] {
  return splitByDeployment(configurations, getIdentity(subject)).others
}

/** Returns the names and tests by which this cluster's objects are recognized. */
function getIdentity(subject: DeployedCluster): Identity {
  const { deployment, cluster } = subject
  const baseName = cluster.webhooks?.baseName ?? DEFAULT_BASE_NAME
  const endpoints = expandEndpoint(getClusterEndpoint(deployment.config, cluster))
  return {
    cluster: cluster.name,
    clusters: deployment.config.clusters.map(({ name }) => name),
    names: [
      configurationName('mutate', baseName),
      lastConfigurationName(baseName),
      configurationName('validate', baseName),
    ],
    hasCompanion: cluster.webhooks?.companion === true,
    isOwnDeployment: (webhook) => {
      const url = parseWebhookUrl(webhook)
      if (url === undefined) return false
      const called = stringAt(webhook, 'clientConfig', 'url')
      return rankToken(subject, url.token) >= 0 || called === endpoints[url.phase] + url.path
    },
  }
}

/**
 * Compares the applied objects with the wanted ones. Throws `CLUSTER_REFUSED` if somebody else's
 * object has a wanted name.
 */
export function compareObjects(
  { all, own }: Applied,
  wanted: readonly JsonObject[],
  { platform, webhooks = {} }: ClusterConfig,
): Differences {
  const taken = wanted.find((each) => findObject(all, each) && !findObject(own, each))
  if (taken !== undefined) throw nameTaken(taken)
  const contents = own.map((each) => getContent(each, { platform, wanted }))
  return {
    changes: listChanges(contents, wanted),
    unstated: findUnstatedChoices(own, wanted, webhooks),
  }
}

/** Lists the changes that turn the applied objects into the wanted ones. */
export function listChanges(
  applied: readonly JsonObject[],
  wanted: readonly JsonObject[],
): Change[] {
  const about = (object: JsonObject) => ({ kind: getKind(object), name: getName(object) })
  return [
    ...wanted.flatMap((after): Change[] => {
      const before = findObject(applied, after)
      if (before === undefined) return [{ action: 'create', ...about(after), after }]
      return isSameContent(before, after)
        ? []
        : [{ action: 'update', ...about(after), before, after }]
    }),
    ...applied
      .filter((before) => findObject(wanted, before) === undefined)
      .map((before): Change => ({ action: 'delete', ...about(before), before })),
  ]
}
