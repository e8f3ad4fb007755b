import path from 'node:path'
import { readConfig, readPolicySettings } from '#cli/config/files.ts'
import { loadPolicyFolder, type TellNote, toFault } from '#cli/config/policy-files.ts'
import type { PolicySettings } from '#cli/config/policy-settings.ts'
import { countedFaults } from '#cli/files/faults.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { located, readYaml } from '#cli/files/yaml.ts'
import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import { createDeployment, hashed } from '#functions/deployment/create.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import { AdmissionError, type Fault, toAdmissionError } from '#shared/errors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Io } from './io.ts'

/** A deployment loaded from disk, with its source paths and warnings. */
export interface DeploymentFiles {
  deployment: Deployment
  /** The config's policy folder, as a path usable from the working directory. */
  policies: string
  /** The config's trusted root files, likewise. */
  trustedRoots: readonly string[]
  warnings: readonly Fault[]
}

/**
 * `loadDeployment` for a command that ships or serves it, and so shows all warnings: those about
 * files come first among them, or last among the faults.
 */
export async function readDeployment(configFile: string): Promise<DeploymentFiles> {
  const notes: Fault[] = []
  try {
    const files = await loadDeployment(configFile, (note) => notes.push(toFault(note)))
    const deployment = await portable(files.deployment, path.dirname(configFile))
    return { ...files, deployment, warnings: [...notes, ...files.warnings] }
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || notes.length === 0) throw thrown
    const faults = [...thrown.faults, ...notes]
    throw new AdmissionError(thrown.code, thrown.message, { faults, cause: thrown })
  }
}

/**
 * Names the policies' files as seen from the config's folder, so that neither the deployment's hash
 * nor its bundles depend on where the project lies or the command runs.
 */
function portable({ config, policies }: Deployment, folder: string): Promise<Deployment> {
  const fromFolder = <T extends { source: string }>(each: T): T => ({
    ...each,
    source: path.relative(folder, each.source).replaceAll(path.sep, '/'),
  })
  const moved = policies.map((policy) => ({
    ...fromFolder(policy),
    exceptions: policy.exceptions.map(fromFolder),
  }))
  return hashed(config, moved)
}

/** Prints a command's warnings about files on standard error, where they spoil no piped output. */
export function onStderr(io: Io, command: string): TellNote {
  return ({ file, message }) => io.err(`countersign ${command}: ${file} ${message}\n`)
}

/**
 * The Deployment of a config file and its policy folder. Throws `CONFIG_INVALID` or `POLICY_INVALID` with the place of
 * every fault.
 */
export async function loadDeployment(configFile: string, tell: TellNote): Promise<DeploymentFiles> {
  const { config, folder, trust, policyOptions } = await readConfig(configFile).catch(
    withFaultsOfPolicies(configFile, tell),
  )
  const policies = resolveFrom(folder, config.policies)
  const loaded = await loadPolicyFolder(policies, policyOptions, tell)
  if (loaded.policies.length === 0) {
    const message = `${policies}: no policy in any .yaml, .yml or .json file; a deployment without policies would admit everything. To stop verifying, delete the webhooks (docs/guides/clusters.md#changing-policies)`
    throw new AdmissionError('POLICY_INVALID', message, { faults: loaded.warnings.map(toFault) })
  }
  const deployment = await deploymentOf(config, loaded.policies, configFile)
  const warnings = [...loaded.warnings.map(toFault), ...trust.notes()]
  const trustedRoots = (config.trust ?? []).map((entry) => resolveFrom(folder, entry.trustedRoot))
  return { deployment, policies, trustedRoots, warnings }
}

/** A rejection handler that rethrows the config's faults together with those of its policies. */
function withFaultsOfPolicies(
  configFile: string,
  tell: TellNote,
): (thrown: unknown) => Promise<never> {
  return async (thrown) => {
    if (!(thrown instanceof AdmissionError) || thrown.faults.length === 0) throw thrown
    const settings = await readPolicySettings(configFile)
    const others = settings === undefined ? [] : await faultsOf(settings, tell)
    if (others.length === 0) throw thrown
    const faults = [...thrown.faults, ...others]
    const message = `${configFile} and its policies: ${countedFaults(faults)}`
    throw new AdmissionError('CONFIG_INVALID', message, { faults, cause: thrown })
  }
}

async function faultsOf(
  { policies, options }: PolicySettings,
  tell: TellNote,
): Promise<readonly Fault[]> {
  try {
    await loadPolicyFolder(policies, options, tell)
    return []
  } catch (thrown) {
    const { message, faults } = toAdmissionError(thrown, 'reading the policies')
    return faults.length === 0 ? [{ path: policies, message }] : faults
  }
}

/** Looks up a cluster by name. Throws `CONFIG_INVALID` listing the known names. */
export function clusterNamed(
  { clusters }: Config,
  wanted: string,
  configFile: string,
): ClusterConfig {
  const cluster = clusters.find(({ name }) => name === wanted)
  if (cluster !== undefined) return cluster
  const known = clusters.map(({ name }) => name).join(', ')
  throw new AdmissionError(
    'CONFIG_INVALID',
    `${configFile} has no cluster ${wanted}; it has ${known}`,
  )
}

async function deploymentOf(
  config: Config,
  policies: readonly CompiledPolicy[],
  configFile: string,
): Promise<Deployment> {
  try {
    return await createDeployment(config, policies)
  } catch (thrown) {
    throw located(await readYaml(configFile), thrown)
  }
}
