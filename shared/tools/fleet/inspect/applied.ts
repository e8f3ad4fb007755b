import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import { getClusterPolicies } from '../../../deployment/deployment.ts'
import type { JsonObject } from '../../../json.ts'
import { type Change, listChanges } from '../sync/plan.ts'
import type { Files } from './functions.ts'
import {
  findInstallation,
  type Installation,
  listAdmissionObjects,
  listUrls,
  nameTaken,
} from './installation.ts'
import type { TokenMask } from './mask.ts'
import { findObject, getContent } from './objects.ts'
import { chooseToken, getIdentity, type Subject } from './wanted.ts'

// Reads what a cluster has, and compares it with the files, for sync, status and doctor.

/** Stands for a token that a comparison can do without. */
const UNKNOWN_TOKEN = '0'.repeat(40)

export interface Applied extends Installation {
  /** All objects of the kinds that a sync writes, whoever made them. */
  all: JsonObject[]
}

/** Reads our objects in a cluster, and gives every token in it to the mask. Throws `CLUSTER_REFUSED`. */
export async function readApplied(
  subject: Subject,
  client: KubeClient,
  mask?: TokenMask,
): Promise<Applied> {
  const all = await listAdmissionObjects(client)
  for (const { token } of listUrls(all)) mask?.add(token)
  return { all, ...findInstallation(all, getIdentity(subject)) }
}

/** `chooseToken` among the tokens of the stored webhooks. */
export function chooseAppliedToken(subject: Subject, stored: readonly JsonObject[]) {
  const tokens = listUrls(stored).map(({ token }) => token)
  return chooseToken(subject, tokens)
}

/** Returns the token to generate the webhooks with, and makes it the mask's current one. */
export function maskToken(mask: TokenMask, known: string | undefined): string {
  if (known !== undefined) mask.add(known)
  mask.current = known ?? UNKNOWN_TOKEN
  return mask.current
}

/** What a sync would change. Throws `CLUSTER_REFUSED` if somebody else's object has a wanted name. */
export function compareObjects(
  { all, own }: Applied,
  wanted: readonly JsonObject[],
  { platform }: ClusterConfig,
): Change[] {
  const taken = wanted.find((each) => findObject(all, each) && !findObject(own, each))
  if (taken !== undefined) throw nameTaken(taken)
  return listChanges(
    own.map((each) => getContent(each, { platform, wanted })),
    wanted,
  )
}

/** What the functions have to run for the cluster. */
export function describeFiles({ deployment, cluster, hash }: Subject): Files {
  const { policySet } = getClusterPolicies(deployment, cluster, hash)
  return { cluster: cluster.name, policySet, mode: cluster.mode ?? 'enforce' }
}
