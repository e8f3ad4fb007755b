import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { findLetIn, refuseComparison } from '#cli/common/lets-in/compare.ts'
import { printError } from '#cli/common/output/print.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { readConfig } from '#cli/config/files.ts'
import { isWithin, resolveRealPath, statIfThere } from '#cli/files/paths.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { createSnapshot, type ProjectFiles } from '#shared/deployment/snapshot/create.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { LetsIn } from '#shared/tools/fleet/audit/lets-in.ts'

interface Flags {
  config: string
  policies: string
  proposedConfig?: string | undefined
}

const CONFIG_AND_ROOTS = 'the config and the trusted roots'

/**
 * Compares the project's files, which count as deployed, with the proposed ones. `proposed` has the
 * proposed policies under the project's config, if they load there. The proposed config is only
 * compared: nothing logs in or calls a host by it.
 */
export async function compareWithProject(
  io: Io,
  flags: Flags,
  own: Deployment,
  proposed: Deployment | undefined,
): Promise<LetsIn> {
  const { proposedConfig } = flags
  if (proposedConfig !== undefined && !statIfThere(proposedConfig)?.isFile())
    throw badInput(`--proposed-config ${proposedConfig}: no such file`)
  const ownFolder = findPolicyFolder(flags.config, own)
  const folder = resolveRealPath(flags.policies)
  if (isWithin(folder, ownFolder) || isWithin(ownFolder, folder))
    return refuseComparison(
      "these are the project's own policies: edit a copy of the folder, and give that to --policies",
    )
  const comparePolicies = (why: string) => {
    if (proposed === undefined)
      return refuseComparison('the proposed files, which do not load: standard error says why')
    const files = { config: own.config, policies: proposed.policies }
    const notCompared = [`${CONFIG_AND_ROOTS}: ${why}`]
    return findLetIn(createSnapshot(own, nodeHash), files, Date.now(), notCompared)
  }
  if (proposedConfig === undefined)
    return comparePolicies('give --proposed-config the config in a copy of the project')
  const files = await loadProposal(proposedConfig, flags.policies).catch((thrown) => {
    // A config that does not load, such as one for a later release, must not fail the rest of the what-if.
    if (!(thrown instanceof AdmissionError)) throw thrown
    // Policies that load under neither config get their errors once, when the command ends.
    if (proposed !== undefined || thrown.code !== 'POLICY_INVALID')
      printError(io, 'countersign audit: the proposed config is not compared', thrown)
    return undefined
  })
  if (files === undefined)
    return comparePolicies(
      'the proposed config does not load with these policies, and standard error says why',
    )
  const isMoved =
    files.config.policies !== own.config.policies &&
    findPolicyFolder(proposedConfig, files) !== folder
  const [here, there] = [flags.config, proposedConfig].map((file) =>
    resolveRealPath(path.dirname(file)),
  )
  const notCompared = [
    here === there &&
      `${CONFIG_AND_ROOTS}: the proposed config is in the project's own folder, and shares its files: use a copy of the project`,
    isMoved &&
      `the policies in ${files.config.policies}, which the proposed config names: give that folder to --policies`,
  ].filter((each) => each !== false)
  const { trust, exceptionLimit } = await readConfig(flags.config)
  const before = createSnapshot({ ...own, ...exceptionLimit, roots: trust.listRoots() }, nodeHash)
  return findLetIn(before, files, Date.now(), notCompared)
}

function findPolicyFolder(configFile: string, { config }: Pick<Deployment, 'config'>): string {
  return resolveRealPath(resolveFrom(path.dirname(configFile), config.policies))
}

async function loadProposal(configFile: string, folder: string): Promise<ProjectFiles> {
  const { config, policyOptions, trust, exceptionLimit } = await readConfig(
    configFile,
    Date.now(),
    {
      staysInFolder: true,
    },
  )
  // The notes about these files were printed when they were loaded under the project's config.
  const { policies } = await loadPolicyFolder(folder, policyOptions, () => undefined)
  return { config, policies, ...exceptionLimit, roots: trust.listRoots() }
}
