import { Command } from 'commander'
import { isAlias, isMap, isNode, isSeq, type Node, visit, type YAMLMap } from 'yaml'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli, ExitCode, Format } from '#cli/common/io.ts'
import { formatOption, print } from '#cli/common/output.ts'
import { quoteForShell } from '#cli/common/shell.ts'
import { hashToken, newToken } from '#cli/common/token.ts'
import { findConfigIn } from '#cli/config/default-path.ts'
import { checkConfig } from '#cli/config/files.ts'
import { CLUSTER_NAME } from '#cli/config/schema/cluster.ts'
import { getRejection } from '#cli/config/schema/values.ts'
import { replaceText } from '#cli/files/write.ts'
import { readYaml, type YamlFile } from '#cli/files/yaml.ts'
import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '#functions/deployment/endpoints.ts'
import { AdmissionError } from '#shared/errors.ts'
import { quote } from '#shared/truncate.ts'
import { replaceHashes } from './edit-config.ts'

interface TokenOptions {
  cluster: string
  config: string
  output: Format
  all?: true
}

/** A cluster has at most this many live tokens: the old one and the new one. */
const MAX_TOKENS = 2

/** `countersign tokens`: the caller tokens of a cluster. The file holds hashes only; a token is printed once. */
export function tokensCommand(cli: Cli): Command {
  const tokens = new Command('tokens')
    .description('Create, rotate and revoke the caller token of a cluster.')
    .addHelpText('after', HELP)
  const verbs = [
    ['new', 'Create the first token of a cluster.', issue],
    ['rotate', 'Add a new token and keep the old one working.', rotate],
    ['revoke', 'Remove the older of two tokens.', revoke],
  ] as const
  for (const [name, description, work] of verbs) {
    const command = new Command(name)
      .description(description)
      .requiredOption('--cluster <name>', 'the cluster, as it is named in the URL')
      .addOption(configOption('required', 'the config that holds the hashes'))
      .addOption(formatOption())
      .addHelpText('after', `\nExamples:\n${EXAMPLES[name].join('\n')}\n`)
    if (name === 'revoke') command.option('--all', 'remove all tokens, which locks the cluster out')
    command.action(
      cli.action(`tokens ${name}`, async (options: TokenOptions) => {
        checkClusterName(options.cluster)
        return work(cli, options)
      }),
    )
    tokens.addCommand(command)
  }
  return tokens
}

/** Rejects an invalid name up front, so that the error names the option and not the file. */
function checkClusterName(name: string): void {
  const rejection = getRejection(CLUSTER_NAME, name)
  if (rejection === undefined) return
  const message = `--cluster ${quote(name)}: ${rejection}`
  throw new AdmissionError('CONFIG_INVALID', message)
}

async function issue(cli: Cli, options: TokenOptions): Promise<ExitCode> {
  const yaml = await readYaml(options.config)
  const existing = findCluster(yaml, options.cluster)
  if (existing !== undefined && getHashes(existing).length > 0) {
    throw invalid(
      yaml,
      `cluster ${options.cluster} already has a token; \`tokens rotate\` adds a new one`,
    )
  }
  const token = newToken()
  const config = await setHashes(yaml, existing ?? options.cluster, [await hashToken(token)])
  report(cli, options, {
    yaml,
    config,
    token,
    next: `Deploy, then apply what ${webhooksInvocation(config, options)} writes.`,
  })
  return 0
}

async function rotate(cli: Cli, options: TokenOptions): Promise<ExitCode> {
  const yaml = await readYaml(options.config)
  const cluster = requireCluster(yaml, options.cluster)
  const hashes = getHashes(cluster)
  if (hashes.length >= MAX_TOKENS) {
    throw invalid(
      yaml,
      `cluster ${options.cluster} has ${hashes.length} active tokens, which is the maximum; \`tokens revoke\` removes the older one`,
    )
  }
  const token = newToken()
  const config = await setHashes(yaml, cluster, [...hashes, await hashToken(token)])
  const next = `Deploy, apply what ${webhooksInvocation(config, options)} writes, then \`countersign tokens revoke --cluster ${options.cluster}${configFlag(options.config)}\`.`
  report(cli, options, { yaml, config, token, next })
  return 0
}

async function revoke(cli: Cli, options: TokenOptions): Promise<ExitCode> {
  const yaml = await readYaml(options.config)
  const cluster = requireCluster(yaml, options.cluster)
  const hashes = getHashes(cluster)
  if (options.all) {
    // The config requires at least one hash, so store that of a token that is discarded.
    const config = await setHashes(yaml, cluster, [await hashToken(newToken())])
    const next = 'Deploy to lock the cluster out. `tokens rotate` restores access.'
    report(cli, options, { yaml, config, revoked: hashes.length, next })
    return 0
  }
  const last = hashes.at(-1)
  if (last === undefined || hashes.length < MAX_TOKENS) {
    throw invalid(
      yaml,
      `cluster ${options.cluster} has one token; \`tokens rotate\` first, or \`--all\` to lock it out`,
    )
  }
  const config = await setHashes(yaml, cluster, [last])
  report(cli, options, {
    yaml,
    config,
    revoked: 1,
    next: 'Deploy: from then on only the newer token is accepted.',
  })
  return 0
}

/**
 * The `webhooks` command that regenerates everything containing the token. The printed URLs are not
 * enough: real ones name policies, and namespaced policies have their own.
 */
function webhooksInvocation(config: Config, { cluster: name, config: file }: TokenOptions): string {
  const asks = getImageReview(config, name) ? ' --image-policy' : ''
  return `\`countersign webhooks --cluster ${name}${configFlag(file)} --token-file -${asks}\` with this token`
}

function configFlag(file: string): string {
  return file === findConfigIn('.')?.file ? '' : ` --config ${quoteForShell(file)}`
}

function getImageReview(config: Config, cluster: string): ClusterConfig['imageReview'] {
  return clusterIn(config, cluster)?.imageReview
}

function clusterIn({ clusters }: Config, cluster: string): ClusterConfig | undefined {
  return clusters.find(({ name }) => name === cluster)
}

function report(
  cli: Cli,
  options: TokenOptions,
  outcome: { yaml: YamlFile; config: Config; token?: string; revoked?: number; next: string },
): void {
  const { token, next, yaml, config } = outcome
  const { mutate, validate, imageReview } = expandEndpoint(
    getClusterEndpoint(config, clusterIn(config, options.cluster)),
  )
  const base = `v1/${options.cluster}/${token}`
  const urls = {
    mutate: `${mutate}/${base}/ivpol/mutate`,
    validate: `${validate}/${base}/ivpol/validate`,
    ...(getImageReview(config, options.cluster) && {
      imageReview: `${imageReview}/${base}/image-review`,
    }),
  }
  const data =
    token === undefined
      ? { cluster: options.cluster, revoked: outcome.revoked }
      : { cluster: options.cluster, token, ...urls }
  const { bold, dim } = cli.io.colors
  print(cli.io, options.output, { ...data, config: yaml.file }, () =>
    token === undefined
      ? `${yaml.file}: ${outcome.revoked} token(s) of ${options.cluster} revoked.\n${next}\n`
      : [
          `${bold('token')}     ${token}  ${dim('shown once; the file holds its hash')}`,
          `${bold('mutate')}    ${urls.mutate}`,
          `${bold('validate')}  ${urls.validate}`,
          ...(urls.imageReview === undefined ? [] : [`${bold('images')}    ${urls.imageReview}`]),
          `${yaml.file} written. ${next}\n`,
        ].join('\n'),
  )
}

function findCluster(yaml: YamlFile, name: string): YAMLMap | undefined {
  const clusters = yaml.document.get('clusters')
  if (!isSeq(clusters)) return undefined
  const cluster = clusters.items.filter(isMap).find((item) => item.get('name') === name)
  const tokens = cluster?.get('tokens', true)
  if (!isNode(tokens) || !isShared(tokens)) return cluster
  throw invalid(
    yaml,
    `the tokens of cluster ${name} use a YAML anchor (&) or alias (*), so another cluster may share them: list the hashes explicitly`,
  )
}

/** True if the node contains a YAML anchor or alias, so editing it could affect other nodes. */
function isShared(node: Node): boolean {
  let found = false
  visit(node, {
    Node: (_, each) => {
      found ||= isAlias(each) || each.anchor !== undefined
    },
  })
  return found
}

function requireCluster(yaml: YamlFile, name: string): YAMLMap {
  const cluster = findCluster(yaml, name)
  if (cluster !== undefined) return cluster
  throw invalid(yaml, `no cluster ${name}; \`tokens new\` adds it`)
}

function getHashes(cluster: YAMLMap): string[] {
  const tokens = cluster.get('tokens')
  // toJSON of a sequence is an array; whether its items are hashes is checked before anything is written.
  return isSeq(tokens) ? (tokens.toJSON() as string[]) : []
}

/**
 * Writes these hashes to the file and returns the new config. Throws `CONFIG_INVALID`, without
 * writing, if the result would be invalid.
 */
async function setHashes(
  yaml: YamlFile,
  cluster: YAMLMap | string,
  hashes: readonly string[],
): Promise<Config> {
  const text = replaceHashes(yaml, cluster, hashes)
  const config = checkConfig(yaml)
  await replaceText(yaml.file, text)
  return config
}

function invalid(yaml: YamlFile, message: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', `${yaml.file}: ${message}`)
}

const EXAMPLES = {
  new: ['  $ countersign tokens new --cluster prod-eu'],
  rotate: ['  $ countersign tokens rotate --cluster prod-eu --config infra/countersign.yaml'],
  revoke: [
    '  $ countersign tokens revoke --cluster prod-eu',
    '  $ countersign tokens revoke --cluster prod-eu --all',
  ],
} as const

const HELP = `
Examples:
${Object.values(EXAMPLES).flat().join('\n')}
`
