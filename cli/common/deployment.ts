import path from 'node:path'
import { readConfig, readPolicySettings } from '#cli/config/files.ts'
import { formatNote, type ReportNote, toDiagnostic } from '#cli/config/policy-files.ts'
import type { PolicySettings } from '#cli/config/policy-settings.ts'
import { countErrors } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { locateErrors, readYaml } from '#cli/files/yaml.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { hashInPlaceWith } from '#shared/bytes.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { createDeployment, hashDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import {
  type CompiledPolicy,
  type LeftOutException,
  type LoadedPolicies,
  policyKey,
  type SkippedPolicy,
} from '#shared/policy/types.ts'
import type { Io } from './io.ts'
import { loadPolicyFolder } from './policy-folder/load.ts'

export interface DeploymentFiles {
  deployment: Deployment
  /** The config's policy folder, as a path usable from the working directory. */
  policies: string
  /** The config's trusted root files, likewise. */
  trustedRoots: readonly string[]
  warnings: readonly Diagnostic[]
  /** Those of the warnings that are about trusted roots. */
  rootWarnings: readonly Diagnostic[]
  /** The policies of the folder that the config leaves out. */
  skipped: readonly SkippedPolicy[]
  /** The keys of the unexpired exceptions that the config leaves out. */
  ignoredExceptions: readonly string[]
  leftOut: readonly LeftOutException[]
}

interface ReadOptions {
  /** Accepts a folder that has only background policies. */
  isForAudit?: boolean
  /** Refuses the exceptions that `exceptions.maxDays` does not allow. */
  checksMaxDays?: boolean
}

/**
 * Calls `loadDeployment` for a command that ships or serves it, and collects all warnings. Warnings
 * about files are listed first, or after the errors if loading fails.
 */
export async function readDeployment(
  configFile: string,
  options?: ReadOptions,
): Promise<DeploymentFiles> {
  const notes: Diagnostic[] = []
  try {
    const files = await loadDeployment(
      configFile,
      (note) => notes.push(toDiagnostic(note)),
      options,
    )
    const folder = path.dirname(configFile)
    const deployment = await withRelativeSources(files.deployment, folder)
    const leftOut = files.leftOut.map(({ policy, exception }) => ({
      policy,
      exception: withRelativeSource(exception, folder),
    }))
    return { ...files, deployment, leftOut, warnings: [...notes, ...files.warnings] }
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || notes.length === 0) throw thrown
    const errors = [...thrown.errors, ...notes]
    throw new AdmissionError(thrown.code, thrown.message, { errors, cause: thrown })
  }
}

/**
 * Makes the policies' file names relative to the config's folder, so that the deployment's hash and
 * bundles do not depend on the location of the project or the working directory. A background-only
 * policy is shipped only if a controller audits, or if the config names it or its exceptions.
 */
function withRelativeSources(
  { config, policies, background = [] }: Deployment,
  folder: string,
): Promise<Deployment> {
  const move = (policy: CompiledPolicy) => ({
    ...withRelativeSource(policy, folder),
    exceptions: policy.exceptions.map((each) => withRelativeSource(each, folder)),
  })
  const isNeeded = (policy: CompiledPolicy) =>
    config.clusters.some(
      (cluster) =>
        cluster.controller?.audit ||
        cluster.policies?.includes(policyKey(policy)) ||
        policy.exceptions.some(({ name }) => cluster.exceptions?.includes(name)),
    )
  return hashDeployment(config, policies.map(move), background.filter(isNeeded).map(move))
}

function withRelativeSource<T extends { source: string }>(value: T, folder: string): T {
  return { ...value, source: path.relative(folder, value.source).replaceAll(path.sep, '/') }
}

/** Prints a command's warnings about files on standard error, where they spoil no piped output. */
export function onStderr(io: Io, command: string): ReportNote {
  return (note) => io.err(`countersign ${command}: ${formatNote(note)}\n`)
}

/**
 * The Deployment of a config file and its policy folder. Throws `CONFIG_INVALID` or
 * `POLICY_INVALID` with the place of every error.
 */
export async function loadDeployment(
  configFile: string,
  tell: ReportNote,
  { isForAudit, checksMaxDays }: ReadOptions = {},
): Promise<DeploymentFiles> {
  // The webhooks of each cluster take hundreds of short hashes.
  hashInPlaceWith(nodeHash.sha256)
  const { config, folder, trust, rootWarnings, policyOptions, exceptionLimit } = await readConfig(
    configFile,
  ).catch(withErrorsOfPolicies(configFile, tell))
  const policies = resolveFrom(folder, config.policies)
  const options = { ...policyOptions, ...(checksMaxDays && exceptionLimit) }
  const loaded = await loadPolicyFolder(policies, options, tell)
  if (loaded.policies.length === 0 && !(isForAudit && loaded.background.length > 0)) {
    const message = `${policies}: no policy in any .yaml, .yml or .json file; a deployment without policies would admit everything. To stop verifying, delete the webhooks (docs/guides/leaving.md)`
    throw new AdmissionError('POLICY_INVALID', message, {
      errors: loaded.warnings.map(toDiagnostic),
    })
  }
  const deployment = await buildDeployment(config, loaded, configFile)
  const warnings = [...loaded.warnings.map(toDiagnostic), ...trust.notes()]
  const trustedRoots = (config.trust ?? []).map((entry) => resolveFrom(folder, entry.trustedRoot))
  const { skipped = [], ignoredExceptions = [], leftOut = [] } = loaded
  return {
    deployment,
    policies,
    trustedRoots,
    warnings,
    rootWarnings: rootWarnings(),
    skipped,
    ignoredExceptions,
    leftOut,
  }
}

/** A rejection handler that rethrows the config's errors together with those of its policies. */
function withErrorsOfPolicies(
  configFile: string,
  tell: ReportNote,
): (thrown: unknown) => Promise<never> {
  return async (thrown) => {
    if (!(thrown instanceof AdmissionError) || thrown.errors.length === 0) throw thrown
    const settings = await readPolicySettings(configFile)
    const others = settings === undefined ? [] : await findPolicyErrors(settings, tell)
    if (others.length === 0) throw thrown
    const errors = [...thrown.errors, ...others]
    const message = `${configFile} and its policies: ${countErrors(errors)}`
    throw new AdmissionError('CONFIG_INVALID', message, { errors, cause: thrown })
  }
}

async function findPolicyErrors(
  { policies, options }: PolicySettings,
  tell: ReportNote,
): Promise<readonly Diagnostic[]> {
  try {
    await loadPolicyFolder(policies, options, tell)
    return []
  } catch (thrown) {
    const { message, errors } = toAdmissionError(thrown, 'reading the policies')
    return errors.length === 0 ? [{ path: policies, message }] : errors
  }
}

/** The clusters that `--cluster` names, each once and in that order, or else all. */
export function findClusters(
  config: Config,
  names: readonly string[] | undefined,
  configFile: string,
): readonly ClusterConfig[] {
  if (names === undefined) return config.clusters
  return [...new Set(names)].map((name) => findCluster(config, name, configFile))
}

/** Looks up a cluster by name. Throws `CONFIG_INVALID` listing the known names. */
export function findCluster(
  { clusters }: Config,
  requested: string,
  configFile: string,
): ClusterConfig {
  const cluster = clusters.find(({ name }) => name === requested)
  if (cluster !== undefined) return cluster
  const known = clusters.map(({ name }) => name).join(', ')
  throw new AdmissionError(
    'CONFIG_INVALID',
    `${configFile} has no cluster ${requested}; it has ${known}`,
  )
}

async function buildDeployment(
  config: Config,
  { policies, background }: LoadedPolicies,
  configFile: string,
): Promise<Deployment> {
  try {
    return await createDeployment(config, policies, background)
  } catch (thrown) {
    throw locateErrors(await readYaml(configFile), thrown)
  }
}
