import path from 'node:path'
import { editConfig } from '#cli/config/edit.ts'
import { readConfig } from '#cli/config/files.ts'
import { countErrors, readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { readYaml } from '#cli/files/yaml.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'
import { MIB } from '#shared/limits/units.ts'
import { yamlWithoutVariables } from '#shared/tools/kubernetes-yaml.ts'
import { checkDefaultDeny } from './default-deny/check.ts'
import { loadDeployment, onStderr } from './deployment.ts'
import type { Io } from './io.ts'
import { listWarnings } from './output/print.ts'
import { selectPolicyFiles } from './policy-folder/load.ts'

/** The chart mounts the policies in this folder beside the config, wherever the project has them. */
const POLICY_FOLDER = 'policies'

/** The chart puts the policies into one ConfigMap, and the API server stores no larger one. */
const MAX_POLICY_BYTES = MIB

/** Paths that leave the config's folder, or that another volume of the chart would hide. */
const UNMOUNTABLE = /^(\/|\.\.|[a-zA-Z]:|(policies|tls|client-ca)\/)/

/**
 * Checks a project, and renders it as the values of the Helm chart. `policies` is where its config
 * names them. Throws `AdmissionError`.
 */
export async function renderChartValues(
  io: Io,
  command: string,
  configFile: string,
): Promise<{ values: string; policies: string }> {
  const { deployment, policies } = await loadDeployment(configFile, onStderr(io, command))
  const warnings = await checkDefaultDeny(deployment)
  if (warnings.length > 0) io.err(`notes on ${policies}:\n${listWarnings(warnings)}`)
  const named = await readNamedFiles(deployment.config, path.dirname(configFile))
  const { policyOptions } = await readConfig(configFile)
  // The warnings have just been printed.
  const files = await selectPolicyFiles(policies, policyOptions, () => undefined)
  const errors: Diagnostic[] = [...named.keys()]
    .filter((name) => UNMOUNTABLE.test(name))
    .map((name) => ({
      path: name,
      message:
        "the chart cannot mount this path: use a relative one in the config's folder, outside policies, tls and client-ca",
    }))
  const bytes = files.reduce((sum, { text }) => sum + Buffer.byteLength(text), 0)
  if (bytes > MAX_POLICY_BYTES) {
    errors.push({
      path: 'policies',
      message: `the files have ${bytes} bytes, but the chart's ConfigMap holds at most ${MAX_POLICY_BYTES}. Build them into your image, and install the chart with configInImage (docs/guides/server.md#more-than-1-mib-of-policies)`,
    })
  }
  if (errors.length > 0) {
    throw new AdmissionError('CONFIG_INVALID', `${configFile}: ${countErrors(errors)}`, { errors })
  }
  const tokenFile = deployment.config.kms.vault?.kubernetes?.tokenFile
  const isMoved = normalize(deployment.config.policies) !== POLICY_FOLDER
  const changes = isMoved ? [{ path: ['policies'], value: POLICY_FOLDER }] : []
  // If `policies` names one file, that has no path below it.
  const getName = (file: string) => normalize(path.relative(policies, file) || 'policies.yaml')
  const values = {
    config: editConfig(await readYaml(configFile), changes),
    policies: Object.fromEntries(files.map(({ file, text }) => [getName(file), text])),
    files: Object.fromEntries(named),
    ...(tokenFile !== undefined && { vault: { tokenFile } }),
  }
  return { values: yamlWithoutVariables(values), policies: deployment.config.policies }
}

/** The text of each file that the server or the controller reads, by its path in the config. */
async function readNamedFiles(config: Config, folder: string): Promise<Map<string, string>> {
  const files = new Map<string, string>()
  const roots = (config.trust ?? []).flatMap(({ trustedRoot, root }) => [trustedRoot, root])
  const key = config.policyBundle?.key
  for (const name of [...roots, key !== undefined && 'file' in key ? key.file : undefined]) {
    if (name === undefined) continue
    const { text } = await readText(resolveFrom(folder, name), 'CONFIG_INVALID')
    files.set(normalize(name), text)
  }
  for (const { api, events, pullSecrets, controller, webhooks } of config.clusters) {
    for (const section of [api, events, pullSecrets, controller, webhooks]) {
      // `ca` has only the certificates. The file may also hold a private key.
      if (section?.caFile && section.ca) files.set(normalize(section.caFile), section.ca)
    }
  }
  for (const { caFile, ca = '' } of config.registries.tls ?? []) files.set(normalize(caFile), ca)
  return files
}

function normalize(name: string): string {
  return path.posix.normalize(name.replaceAll(path.sep, '/')).replace(/\/$/, '')
}
