import { rm } from 'node:fs/promises'
import path from 'node:path'
import type { Io } from '#cli/common/io.ts'
import { getCaFileName } from '#cli/common/kubeconfig/cluster-ca.ts'
import { LOGINS, type LoginWord } from '#cli/common/logins/login-rbac.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { removeTokens, saveToken } from '#cli/common/logins/token-files.ts'
import { PLACEHOLDER_CLUSTER } from '#cli/common/placeholder.ts'
import { type ConfigChange, saveConfig } from '#cli/config/edit.ts'
import { checkConfig } from '#cli/config/files.ts'
import { listVariables } from '#cli/config/schema/controller.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { readYaml, type YamlFile } from '#cli/files/yaml.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { inheritSettings } from '../add/entry.ts'
import type { Plan } from '../carry-out.ts'
import { findPlace, isInOwnSecret } from '../credentials.ts'
import { readDocument } from '../entries.ts'

/** The changes that take a cluster out of the config, with what only it needed. */
export function listRemovals(
  yaml: YamlFile,
  name: string,
  placeholderHash: string,
): ConfigChange[] {
  const { secrets, ...document } = readDocument(yaml)
  const { clusters } = document
  const rest = clusters.filter((each) => each.name !== name)
  const changes: ConfigChange[] = []
  // A config needs a cluster, and the next one needs the endpoint's CA.
  if (rest.length === 0) {
    const value = {
      name: PLACEHOLDER_CLUSTER,
      tokens: [placeholderHash],
      ...inheritSettings(clusters, undefined),
    }
    changes.push({ path: ['clusters', clusters.length], value })
  }
  const remove = (...path: ConfigChange['path']) => changes.push({ path, value: undefined })
  remove(
    'clusters',
    clusters.findIndex((each) => each.name === name),
  )

  const used = listVariables({ ...document, clusters: rest }, []).map((each) => each.name)
  const stored = Object.keys(secrets?.variables ?? {})
  const unused = stored.filter((variable) => !used.includes(variable))
  if (
    unused.length > 0 &&
    unused.length === stored.length &&
    Object.keys(secrets ?? {}).length === 1
  )
    remove('secrets')
  else for (const variable of unused) remove('secrets', 'variables', variable)

  const sinks = document.events?.sinks ?? []
  const sink = sinks.findIndex(({ kind }) => kind === 'kubernetes')
  if (sink < 0 || rest.some(({ events }) => events)) return changes
  if (sinks.length > 1) remove('events', 'sinks', sink)
  else if (Object.keys(document.events ?? {}).length > 1) remove('events', 'sinks')
  else remove('events')
  return changes
}

/** Takes a cluster out of the config, and then deletes its saved tokens and its CA. */
export async function removeEntry(
  io: Io,
  plan: Plan,
  file: string,
  cluster: ClusterConfig,
): Promise<void> {
  const token = newToken()
  const { before, config } = await redoIfChanged(async () => {
    const yaml = await readYaml(file)
    const before = checkConfig(yaml)
    const changes = listRemovals(yaml, cluster.name, await hashToken(token))
    return { before, config: await saveConfig(yaml, changes) }
  })
  try {
    await removeTokens(file, cluster.name)
    if (before.clusters.length === 1) await saveToken(file, PLACEHOLDER_CLUSTER, token)
    const { caFile } = cluster
    if (
      caFile === getCaFileName(cluster.name) &&
      !JSON.stringify(config).includes(JSON.stringify(caFile))
    )
      await rm(path.join(path.dirname(file), caFile), { force: true })
    await removeCredentials(io, { config: before, file }, cluster, config)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    plan.warnings.push(`a saved token was not deleted: ${thrown.message}`)
  }
}

async function removeCredentials(
  io: Io,
  before: { config: Config; file: string },
  cluster: ClusterConfig,
  after: Config,
): Promise<void> {
  const used = listVariables(after, []).map(({ name }) => name)
  for (const word of Object.keys(LOGINS) as LoginWord[]) {
    const variable = cluster[LOGINS[word]]?.tokenEnv
    if (variable === undefined || used.includes(variable)) continue
    const stored = before.config.secrets?.variables.find(({ name }) => name === variable)
    // A secret that the user has named may be managed elsewhere, such as by Terraform.
    if (stored !== undefined && !isInOwnSecret(stored)) continue
    const place = await findPlace(io, before, word, variable)
    if ((await place.read()) !== undefined) await place.write(undefined)
  }
}
