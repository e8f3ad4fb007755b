import { findCluster } from '#cli/common/deployment.ts'
import type { Io } from '#cli/common/io.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { saveToken } from '#cli/common/logins/token-files.ts'
import { print } from '#cli/common/output/print.ts'
import { type ConfigChange, editConfig, saveConfig } from '#cli/config/edit.ts'
import { checkConfig } from '#cli/config/files.ts'
import { parseYaml, readYaml, type YamlFile } from '#cli/files/yaml.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import { fieldAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import {
  findEntry,
  formatCommand,
  invalid,
  MAX_TOKENS,
  requireEntry,
  type TokenOptions,
  toHashesChange,
} from './entry.ts'
import { formatSteps, listFirstSteps, listRotationSteps } from './steps.ts'

/** `tokens new`. It adds the cluster if the config lacks it. */
export async function createFirst(io: Io, options: TokenOptions): Promise<void> {
  const yaml = await readYaml(options.config)
  const name = options.cluster
  const entry = findEntry(yaml, name)
  if (entry !== undefined && entry.hashes.length > 0)
    throw invalid(
      yaml,
      `cluster ${name} already has a token; to add a new one, run \`tokens rotate\``,
    )
  const issued = await issue(yaml, name, (hash) =>
    entry === undefined ? toNewCluster(yaml, name, hash) : toHashesChange(entry, [hash]),
  )
  report(io, options, issued, listFirstSteps(options, issued.cluster))
}

/** `tokens rotate`. */
export async function rotate(io: Io, options: TokenOptions): Promise<void> {
  const yaml = await readYaml(options.config)
  const entry = requireEntry(yaml, options.cluster)
  if (entry.hashes.length >= MAX_TOKENS) {
    throw invalid(
      yaml,
      `cluster ${options.cluster} has ${entry.hashes.length} active tokens, which is the maximum. Run ${formatCommand(options, 'tokens revoke', '--unused')}, which keeps the token that the cluster uses, and works even if you have lost the other one. Then rotate again`,
    )
  }
  const issued = await issue(yaml, options.cluster, (hash) =>
    toHashesChange(entry, [...entry.hashes, hash]),
  )
  report(io, options, issued, listRotationSteps(options, issued.cluster))
}

/** Clusters that call the same endpoint need the same CA. */
function toNewCluster(yaml: YamlFile, name: string, hash: string): ConfigChange {
  const clusters = objectsAt(yaml.document.toJS(), 'clusters')
  const [caFile, ...others] = clusters
    .filter((each) => fieldAt(each, 'webhooks', 'endpoint') === undefined)
    .map((each) => stringAt(each, 'webhooks', 'caFile'))
  const isShared = caFile && others.every((each) => each === caFile)
  const value = { name, tokens: [hash], ...(isShared && { webhooks: { caFile } }) }
  return { path: ['clusters', clusters.length], value }
}

interface Issued {
  token: string
  file: string
  config: Config
  cluster: ClusterConfig
}

/** No token is saved for a config that is invalid, and no hash is written before its token is saved. */
async function issue(
  yaml: YamlFile,
  name: string,
  toChange: (hash: string) => ConfigChange,
): Promise<Issued> {
  const token = newToken()
  const changes = [toChange(await hashToken(token))]
  checkConfig(parseYaml({ file: yaml.file, text: editConfig(yaml, changes) }))
  const file = await saveToken(yaml.file, name, token)
  const config = await saveConfig(yaml, changes)
  return { token, file, config, cluster: findCluster(config, name, yaml.file) }
}

function report(io: Io, options: TokenOptions, issued: Issued, steps: readonly string[]): void {
  const { token, file, config, cluster } = issued
  const { mutate, validate, imageReview } = expandEndpoint(getClusterEndpoint(config, cluster))
  const base = `v1/${cluster.name}/${token}`
  const urls = {
    mutate: `${mutate}/${base}/ivpol/mutate`,
    validate: `${validate}/${base}/ivpol/validate`,
    ...(cluster.imageReview && { imageReview: `${imageReview}/${base}/image-review` }),
  }
  const data = { cluster: cluster.name, token, ...urls, tokenFile: file, config: options.config }
  const { bold, dim } = io.colors
  print(io, options.output, data, () =>
    [
      `${bold('token')}     ${token}  ${dim(`saved in ${file}`)}`,
      `${bold('mutate')}    ${urls.mutate}`,
      `${bold('validate')}  ${urls.validate}`,
      ...(urls.imageReview === undefined ? [] : [`${bold('images')}    ${urls.imageReview}`]),
      `The token's hash was added to ${options.config}. ${formatSteps(steps)}`,
    ].join('\n'),
  )
}
