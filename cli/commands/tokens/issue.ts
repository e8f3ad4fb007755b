import { findCluster } from '#cli/common/deployment.ts'
import type { Io } from '#cli/common/io.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { getTokenFile, planToken } from '#cli/common/logins/token-files.ts'
import { print } from '#cli/common/output/print.ts'
import { type ConfigChange, saveConfig } from '#cli/config/edit.ts'
import { lacksToken } from '#cli/config/schema/cluster.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { readYaml, type YamlFile } from '#cli/files/yaml.ts'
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
  const issued = await issue(options, (yaml, hash) => {
    const name = options.cluster
    const entry = findEntry(yaml, name)
    if (!lacksToken(entry?.hashes))
      throw invalid(
        yaml,
        `cluster ${name} already has a token; to add a new one, run \`tokens rotate\``,
      )
    return entry === undefined ? toNewCluster(yaml, name, hash) : toHashesChange(entry, [hash])
  })
  report(io, options, issued, listFirstSteps(options, issued.cluster))
}

/** `tokens rotate`. */
export async function rotate(io: Io, options: TokenOptions): Promise<void> {
  const issued = await issue(options, (yaml, hash) => {
    const entry = requireEntry(yaml, options.cluster)
    if (entry.hashes.length >= MAX_TOKENS) {
      throw invalid(
        yaml,
        `cluster ${options.cluster} has ${entry.hashes.length} active tokens, which is the maximum. Run ${formatCommand(options, 'tokens revoke', '--unused')}, which keeps the token that the cluster uses, and works even if you have lost the other one. Then rotate again`,
      )
    }
    return toHashesChange(entry, [...entry.hashes, hash])
  })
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

/** The token is saved only together with its hash. */
async function issue(
  { config: configFile, cluster: name }: TokenOptions,
  toChange: (yaml: YamlFile, hash: string) => ConfigChange,
): Promise<Issued> {
  const token = newToken()
  const hash = await hashToken(token)
  const config = await redoIfChanged(async () => {
    const yaml = await readYaml(configFile)
    return saveConfig(yaml, [toChange(yaml, hash)], await planToken(configFile, name, token))
  })
  const file = getTokenFile(configFile, name)
  return { token, file, config, cluster: findCluster(config, name, configFile) }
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
