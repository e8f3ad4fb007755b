import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { onStderr } from '#cli/common/deployment.ts'
import { badInput } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import {
  adviseAddingCa,
  describeOutdated,
  findOutdatedCaFiles,
} from '#cli/common/kubeconfig/cluster-ca.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { planToken, removeTokens } from '#cli/common/logins/token-files.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { saveConfig } from '#cli/config/edit.ts'
import { checkDraft, readPolicySettings } from '#cli/config/files.ts'
import type { ReportNote } from '#cli/config/policy-files.ts'
import { lacksToken } from '#cli/config/schema/cluster.ts'
import { ChangedFileError, type NewContent, writeWhole } from '#cli/files/write.ts'
import { readYaml, type YamlFile } from '#cli/files/yaml.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { hashDeployment } from '#shared/deployment/create.ts'
import { listLogins } from '#shared/deployment/logins.ts'
import { hashSettings } from '#shared/deployment/settings-hash.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { noteGitOpsPods } from '#shared/tools/fleet/gitops-pods/problems.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { adviseUpdate } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { describeWrite } from '#shared/tools/fleet/rbac/apply.ts'
import { findPlatformRisks } from '#shared/tools/webhook/platforms.ts'
import { carryOut, noteFailure, type Plan } from '../carry-out.ts'
import { chooseStore } from '../credentials.ts'
import { type Entry, preview, readDocument } from '../entries.ts'
import { planLogin } from './accounts.ts'
import { applyPolicies } from './admission-policies.ts'
import { planBreakGlass } from './break-glass.ts'
import { describeCluster, describeExclusions } from './describe.ts'
import { inheritSettings, listChanges, type Wanted } from './entry.ts'
import type { Inspected } from './inspect.ts'
import { describeLogins } from './logins.ts'
import { type Selected, selectClusters } from './select.ts'
import { type AddFlags, listWantedLogins } from './types.ts'
import { describeVerifiedList, planList } from './verified-list.ts'

interface ClusterJob {
  found: Inspected
  flags: AddFlags
  /** The config and the cluster's entry as they will be saved. */
  config: Config
  cluster: ClusterConfig
}

interface AddRun {
  io: Io
  flags: AddFlags
  policies: readonly CompiledPolicy[]
  /** The clusters of the config before this run. */
  entries: readonly Entry[]
  placeholder: Entry | undefined
  /** The config with the plans so far. */
  planned: YamlFile
  /** The clusters whose plans change what the functions or the controller need. */
  toDeploy: Set<string>
  /** The clusters whose plans change more than the break-glass policies, which need no sync. */
  toSync: Set<string>
}

export async function addClusters(
  io: Io,
  names: readonly string[],
  flags: AddFlags,
): Promise<ExitCode> {
  checkFlags(flags)
  const yaml = await readYaml(flags.config)
  checkDraft(yaml)
  const entries = readDocument(yaml).clusters
  const { policies = [], background = [] } =
    listWantedLogins(flags).length === 0
      ? {}
      : await readPolicies(flags, onStderr(io, 'clusters add'))
  const { clusters, failures, placeholder } = await selectClusters(io, entries, names, flags)
  const run: AddRun = {
    io,
    flags,
    policies: [...policies, ...background],
    entries,
    placeholder,
    planned: yaml,
    toDeploy: new Set(),
    toSync: new Set(),
  }
  const empty = () => ({ facts: [], changes: [], warnings: [] })
  const plans: Plan[] = []
  for (const selected of clusters) {
    io.status?.(`${selected.name} (${plans.length + 1} of ${clusters.length})`)
    const plan: Plan = { cluster: selected.name, context: selected.found.context, ...empty() }
    await noteFailure(plan, () => planCluster(run, plan, selected))
    plans.push(plan)
  }
  io.status?.('')
  plans.push(
    ...failures.map(({ name, context, error }) => ({ cluster: name, context, ...empty(), error })),
  )
  return carryOut(io, plans, flags, {
    done: 'saved',
    ask: (count) =>
      `After the next sync, these clusters call the functions. Their Pods can then be stopped by a policy that denies, or by an outage of the functions.\nMake these changes for ${count}?`,
    next: (changed) => describeNextSteps(run, clusters, changed),
  })
}

function describeNextSteps(
  { planned, toDeploy, toSync }: AddRun,
  selected: readonly Selected[],
  changed: readonly string[],
): string {
  const clusters = checkDraft(planned).clusters.filter(
    ({ name }) => changed.includes(name) && toSync.has(name),
  )
  if (clusters.length === 0)
    return 'Next: grant break-glass to whoever needs it and is no administrator (docs/guides/operations.md#grant-break-glass).'
  const first = changed.some((name) => toDeploy.has(name)) ? 'deploy, then ' : ''
  const tools = new Map(selected.map(({ name, found }) => [name, found.webhookTool]))
  const updates = new Set(
    clusters.map((each) => adviseUpdate({ ...each, tool: tools.get(each.name) })),
  )
  return `Next: ${first}${[...updates].join(', and ')}.`
}

function checkFlags(flags: AddFlags): void {
  const needs = [
    [
      '--pull-secret-namespaces',
      flags.pullSecretNamespaces,
      flags.with?.includes('pull-secrets'),
      ' pull-secrets',
    ],
    ['--test-namespace', flags.testNamespace, flags.with?.includes('controller'), ' controller'],
    ['--store', flags.store, flags.with, ''],
  ] as const
  for (const [flag, value, isMet, what] of needs)
    if (value !== undefined && !isMet) throw badInput(`${flag} needs --with${what}`)
}

/** Reads the policies without the clusters, which the config may still lack. */
async function readPolicies({ config }: AddFlags, tell: ReportNote) {
  const settings = await readPolicySettings(config)
  if (settings === undefined) throw badInput('the policies cannot be read: see `countersign lint`')
  return loadPolicyFolder(settings.policies, settings.options, tell)
}

/** Fills in the plan of one cluster. It changes nothing. */
async function planCluster(run: AddRun, plan: Plan, selected: Selected): Promise<void> {
  const { io, flags, placeholder } = run
  const { name, found } = selected
  const entry = run.entries.find((each) => each.name === name)
  const token = lacksToken(entry?.tokens) ? newToken() : undefined
  const replaces = entry === undefined ? placeholder?.name : undefined
  const keys = {
    ...describeCluster(plan, selected, entry, flags),
    ...(token !== undefined && { tokens: [await hashToken(token)] }),
    ...(entry === undefined && inheritSettings(run.entries, placeholder)),
  }
  if (readDocument(run.planned).clusters.some((each) => each.name === replaces))
    plan.changes.unshift(`replace the placeholder ${replaces}`)
  Object.assign(
    keys,
    await describeExclusions(
      plan,
      selected,
      entry ?? keys,
      entry === undefined && flags.exclusions,
    ),
  )
  const before = checkDraft(run.planned)
  const { keys: ofList, addsTask } = await describeVerifiedList(
    plan,
    { ...entry, ...keys },
    { found, flags, hasPin: readDocument(run.planned).pin !== undefined },
  )
  Object.assign(keys, ofList)
  const logins = await describeLogins(plan, found, { ...entry, ...keys }, flags)
  const store = flags.store ?? chooseStore(before, flags.config)
  const wanted: Wanted = { name, keys, logins, addsTask, store, replaces }
  const { yaml, config } = preview(run.planned, listChanges(run.planned, wanted))
  const cluster = config.clusters.find((each) => each.name === name)
  if (cluster === undefined) throw new TypeError(`cluster ${name} is not in the changed config`)
  // Such a login would give pull secrets to whoever has the URL token.
  const [risk] = findPlatformRisks({
    platform: cluster.platform,
    pullSecrets: logins['pull-secrets'] && cluster.pullSecrets,
  })
  if (risk !== undefined) throw badInput(`${risk.message}: leave pull-secrets out of --with`)
  plan.warnings.push(...findPlatformRisks(cluster).map(({ message, fix }) => `${message}: ${fix}`))
  const job = { io, flags, found, policies: run.policies, config, cluster }
  const caFiles = keys.caFile ? [] : await planCaFiles(plan, job)
  const steps: Awaited<ReturnType<typeof planLogin>>[] = []
  for (const word of listWantedLogins(flags)) steps.push(await planLogin(plan, job, word))
  const list = await planList(plan, job)
  steps.push(list.step)
  if (plan.changes.length > 0) run.toSync.add(name)
  const ofBreakGlass = await planBreakGlass(plan, found)
  plan.changes.push(...ofBreakGlass.map(describeWrite))
  steps.push(() => applyPolicies(found.client, ofBreakGlass))
  plan.warnings.push(...(await warnOfGitOpsPods(job)))
  // A deployed controller may not know `replacements.tags` yet, and would remove the twins.
  const isControllerBehind = list.createsMap && cluster.controller !== undefined
  if (
    token !== undefined ||
    listWantedLogins(flags).length > 0 ||
    isControllerBehind ||
    (caFiles.length > 0 && listLogins(cluster).length > 0) ||
    needsDeploy(before, config, cluster)
  )
    run.toDeploy.add(name)
  run.planned = yaml

  // The config comes last, so that it never names a token or a file that is not there.
  plan.apply = async () => {
    const current = await readYaml(flags.config)
    // The plan holds for the entry that it has read, and a question may have stood for long.
    const now = readDocument(current).clusters.find((each) => each.name === name)
    if (!isDeepStrictEqual(now, entry)) throw new ChangedFileError(flags.config)
    const changes = listChanges(current, wanted)
    await writeWhole(caFiles)
    for (const step of steps) await step(preview(current, changes).config)
    const needed: NewContent[] =
      token === undefined ? [] : await planToken(flags.config, name, token)
    if (keys.caFile && found.ca)
      needed.push({ file: path.join(path.dirname(flags.config), keys.caFile), content: found.ca })
    await saveConfig(current, changes, needed)
    if (replaces !== undefined) await removeTokens(flags.config, replaces)
  }
}

/** Returns the files that get a new CA of the cluster. The user's own files only get a warning. */
async function planCaFiles(plan: Plan, { found, flags, config, cluster }: ClusterJob) {
  const outdated = await findOutdatedCaFiles({ config, configFile: flags.config }, cluster, found)
  // Two clusters can have the same address and the same name of their context.
  const hasToken = cluster.tokens.some((hash) => found.appliedTokens.includes(hash))
  const taken = outdated.filter(({ isOwn, isExtended }) => isOwn && (isExtended || hasToken))
  for (const each of outdated) {
    const check = each.isOwn
      ? `check that context ${found.context} reaches the right cluster, `
      : ''
    if (taken.includes(each)) plan.changes.push(`add the kubeconfig's new CA to ${each.caFile}`)
    else plan.warnings.push(`${describeOutdated(each)}: ${check}${adviseAddingCa(each)}`)
  }
  return taken
}

/** A controller reads the whole entry. The functions read their settings, and whether `replacements` is set. */
function needsDeploy(before: Config, after: Config, cluster: ClusterConfig): boolean {
  const known = before.clusters.find(({ name }) => name === cluster.name)
  if (known === undefined) return true
  if (cluster.controller !== undefined) return !isDeepStrictEqual(known, cluster)
  if ((known.replacements === undefined) !== (cluster.replacements === undefined)) return true
  return hashSettings(before, known, nodeHash) !== hashSettings(after, cluster, nodeHash)
}

/** Warns of Flux's and Argo CD's own Pods. Any tenant can set their labels, so it excludes nothing. */
async function warnOfGitOpsPods({ found, flags, config, cluster }: ClusterJob): Promise<string[]> {
  const { client } = found
  const read = async () => {
    // Warnings about the policies are left to `lint`.
    const { policies, background } = await readPolicies(flags, () => undefined)
    return {
      deployment: await hashDeployment(config, policies, background),
      hash: nodeHash,
      assumesSync: true,
      now: Date.now(),
    }
  }
  const problems = await noteGitOpsPods({ client, cluster, update: adviseUpdate(cluster), read })
  return problems.map(formatProblem)
}
