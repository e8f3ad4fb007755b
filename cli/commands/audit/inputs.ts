import { findClusters, loadDeployment, onStderr } from '#cli/common/deployment.ts'
import { badInput, throwIfErrors } from '#cli/common/errors.ts'
import { readInput, refuseStdinTwice } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { createAuditPorts } from '#cli/common/local/audit-ports.ts'
import { describeUnreadPullSecrets } from '#cli/common/logins/pull-secrets.ts'
import { readSavedLogins } from '#cli/common/logins/saved-logins.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { readConfig } from '#cli/config/files.ts'
import { isWithin, resolveRealPath } from '#cli/files/paths.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { getName, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { joinFirst } from '#shared/listing.ts'
import { matchesPodCreation } from '#shared/policy/match.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  policyKey,
  policyKeys,
} from '#shared/policy/types.ts'
import { printable } from '#shared/text.ts'
import { eachObject } from '#shared/tools/apiserver/input/stream.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'
import { discoverInDump } from '#shared/tools/fleet/audit/discovery.ts'
import type { AuditTarget } from '#shared/tools/fleet/audit/fleet.ts'
import {
  isCustomManifest,
  isPodObject,
  isWorkloadObject,
  reportsPods,
} from '#shared/tools/fleet/audit/manifests.ts'
import { matchesResource } from '#shared/tools/fleet/audit/objects/list.ts'
import { Pauses } from '#shared/tools/fleet/audit/pauses.ts'
import { DUMP_COMMAND } from '#shared/tools/fleet/audit/resources.ts'
import { checkStaticWebhooks } from '#shared/tools/fleet/audit/static-webhooks.ts'
import { warnOfBlockedMap } from '#shared/tools/fleet/inspect/blocked-map.ts'
import {
  type AppliedWebhooks,
  checkWebhooks,
} from '#shared/tools/fleet/inspect/cluster/other-cluster.ts'
import { listNeeds, needsPods } from '#shared/tools/fleet/needs.ts'

export interface InputOptions {
  config: string
  cluster?: string[]
  kubeconfig?: string
  filename?: string[]
  policies?: string
  signers?: boolean
  image?: string[]
  printExceptions?: boolean
}

/**
 * Reads everything that `auditClusters` needs. Throws for bad input, before any cluster is called.
 * If that is because the policies of `--policies` do not fit the project, it calls `onUnfit` first.
 */
export async function loadInputs(
  io: Io,
  options: InputOptions,
  onUnfit?: (own: Deployment) => Promise<void>,
) {
  const {
    deployment,
    policies: ownFolder,
    skipped,
    ignoredExceptions,
  } = await loadDeployment(options.config, onStderr(io, 'audit'), { isForAudit: true })
  const { config } = deployment
  const clusters = findClusters(config, options.cluster, options.config)
  const [first] = clusters
  if (first === undefined) throw badInput(`${options.config} has no cluster`)
  const next =
    options.policies === undefined
      ? undefined
      : await loadProposed(io, options.policies, options, clusters).catch(async (thrown) => {
          await onUnfit?.(deployment)
          throw thrown
        })
  const proposed = next?.policies
  const dump = options.filename && (await readDump(io, options.filename, clusters))
  const own = [...deployment.policies, ...(deployment.background ?? [])]
  if (dump) refuseIfNothingToAudit(dump, options, proposed ?? own, first)
  if (dump && options.printExceptions) refuseWithoutNamespace(dump)
  const webhooks = new Map<string, AppliedWebhooks>()
  const connect = async (cluster: ClusterConfig) => {
    const client = await connectCluster(cluster, io, options)
    const subject = { deployment, cluster, hash: nodeHash }
    const stored = await checkWebhooks(client, subject, 'context')
    webhooks.set(
      cluster.name,
      options.signers ? stored : await checkStaticWebhooks(client, subject, stored),
    )
    return client
  }
  const targets: AuditTarget[] = clusters.map((cluster) =>
    dump
      ? { cluster, objects: dump }
      : { cluster, connect: () => connect(cluster), getWebhooks: () => webhooks.get(cluster.name) },
  )
  const saved = await readSavedLogins({ config, file: options.config }, io.env)
  const pauses = new Pauses({ now: Date.now, signal: io.signal })
  // The user has also named the registries of `--policies` and `--image`.
  const allow = [...(config.registries.allow ?? []), ...(options.image ?? [])]
  const naming = {
    config: { ...config, registries: { ...config.registries, allow } },
    policies: [...own, ...(proposed ?? [])],
  }
  const ports = { logins: { saved }, pauses, naming }
  const { platform, live, notes } = await createAuditPorts(io, deployment, first, ports)
  const hasNamespaces = dump?.some(({ kind }) => kind === 'Namespace') ?? true
  const lacking =
    hasNamespaces || options.signers || options.image
      ? []
      : ['the dump has no Namespaces, so the audit cannot see break-glass labels']
  const custom = (dump ?? []).filter(isCustomManifest).map(describeCustom)
  return {
    deployment,
    skipped,
    ignoredExceptions,
    targets,
    proposed,
    proposedDeployment: next?.deployment,
    // The files may have been edited in place, and then nothing tells what the clusters enforce.
    isUndeployed:
      options.policies !== undefined &&
      isWithin(resolveRealPath(options.policies), resolveRealPath(ownFolder)),
    platform,
    live,
    pauses,
    signal: io.signal,
    notes: [...notes, ...lacking, ...custom, ...describeUnreadPullSecrets(clusters)],
  }
}

/** Loads other policies, which have to fit the config as its own do. */
async function loadProposed(
  io: Io,
  folder: string,
  options: InputOptions,
  clusters: readonly ClusterConfig[],
) {
  const { config, policyOptions } = await readConfig(options.config)
  const loaded = await loadPolicyFolder(folder, policyOptions, onStderr(io, 'audit'))
  const policies = [...loaded.policies, ...loaded.background]
  if (policies.length === 0) throw badInput(`--policies ${folder}: no policy found`)
  const audited = config.clusters.map((each) => {
    if (clusters.some(({ name }) => name === each.name)) return each
    const { imageReview: _, ...other } = each
    return { ...other, policies: [], exceptions: [] }
  })
  const deployment = await createDeployment(
    { ...config, clusters: audited },
    loaded.policies,
    loaded.background,
  )
  for (const cluster of clusters)
    for (const warning of await warnOfBlockedMap({ deployment, cluster, hash: nodeHash }))
      io.err(`countersign audit: in cluster ${cluster.name}, ${warning}\n`)
  for (const key of policyKeys(policies)) {
    if (clusters.some((each) => each.policies?.includes(key) ?? true)) continue
    io.err(`countersign audit: policy ${key} is left out: no audited cluster lists it\n`)
  }
  return { policies, deployment }
}

const MAX_NAMED_WORKLOADS = 5

const MAKE_DUMP = `make a dump with \`${DUMP_COMMAND}\``

async function readDump(io: Io, names: readonly string[], clusters: readonly ClusterConfig[]) {
  if (clusters.length > 1) {
    const known = clusters.map(({ name }) => name).join(', ')
    throw badInput(`say which cluster the dump is from: use --cluster with one of ${known}`)
  }
  refuseStdinTwice(names)
  const objects: JsonObject[] = []
  const errors: InputError[] = []
  for (const name of names) {
    const { file, text } = await readInput(io, name, MAX_SCAN_BYTES)
    // A kubectl that failed leaves an empty dump, which must not pass for a clean cluster.
    if (text.trim() === '') throw badInput(`${file} is empty: ${MAKE_DUMP}`)
    for (const each of eachObject(file, text)) {
      if ('message' in each) errors.push(each)
      else if (each.around.some(({ value }) => stringAt(value, 'metadata', 'continue') !== ''))
        throw badInput(`${file} is only one page of a list: ${MAKE_DUMP}`)
      else objects.push(each.value)
    }
  }
  throwIfErrors(errors)
  return objects
}

const nameObject = (object: JsonObject) =>
  printable(`${stringAt(object, 'kind')}/${getName(object)}`)

function describeCustom(workload: JsonObject): string {
  return `${nameObject(workload)} is not audited, because only its controller knows its Pods: audit a copy of the manifests in which it is a Deployment with the same template`
}

/** An exception is for one namespace, and a manifest without one may be applied to any. */
function refuseWithoutNamespace(dump: readonly JsonObject[]): void {
  const lacking = dump
    .filter((each) => isPodObject(each) || isWorkloadObject(each))
    .filter((each) => stringAt(each, 'metadata', 'namespace') === '')
    .map((each) => nameObject(each))
  if (lacking.length === 0) return
  throw badInput(
    `an exception needs a namespace, and these workloads have none: ${joinFirst(lacking, MAX_NAMED_WORKLOADS)}. Pipe the manifests through \`kubectl create --dry-run=client --namespace NAME -o yaml -f -\``,
  )
}

/**
 * A dump can do without Pods if its workloads have none, as in rendered manifests, or if the
 * cluster's policies are all about other objects.
 */
function refuseIfNothingToAudit(
  dump: readonly JsonObject[],
  { filename = [], signers, image }: InputOptions,
  policies: readonly CompiledPolicy[],
  cluster: ClusterConfig,
): void {
  const workloads = dump.filter(isWorkloadObject)
  if (dump.some(isPodObject) || (workloads.length > 0 && !workloads.some(reportsPods))) return
  const own = policies.filter((each) => cluster.policies?.includes(policyKey(each)) ?? true)
  const needs = listNeeds(own)
  const isForPods = (policy: CompiledPolicy) =>
    isImagePolicy(policy) ||
    (isMutatingKind(policy.kind) && matchesPodCreation(policy.matchConstraints))
  if (signers || image || needs.length === 0 || own.some(isForPods) || needs.some(needsPods))
    throw badInput(`no Pods in ${filename.join(', ')}: ${MAKE_DUMP}`)
  const { resources } = discoverInDump(dump)
  if (!needs.some((need) => resources.some((api) => matchesResource(need, api))))
    throw badInput(
      `no policy matches a kind in ${filename.join(', ')}: add the kinds that the policies match to the dump`,
    )
}
