import { isAlias, isNode, type Node, visit } from 'yaml'
import type { Format } from '#cli/common/io.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { findConfigIn } from '#cli/config/default-path.ts'
import type { ConfigChange } from '#cli/config/edit.ts'
import type { YamlFile } from '#cli/files/yaml.ts'
import { AdmissionError } from '#shared/errors.ts'
import { fieldAt, listAt } from '#shared/json/fields.ts'

export interface TokenOptions {
  cluster: string
  config: string
  output: Format
  all?: true
  unused?: true
  yes?: true
  kubeconfig?: string
}

/** A cluster has at most this many live tokens: the old one and the new one. */
export const MAX_TOKENS = 2

/** A cluster as the file has it. The config need not be valid before it has a token. */
export interface Entry {
  index: number
  /** The oldest first. */
  hashes: string[]
}

/** Throws `CONFIG_INVALID` if the cluster's tokens cannot be edited on their own. */
export function findEntry(yaml: YamlFile, name: string): Entry | undefined {
  const clusters = listAt(yaml.document.toJS(), 'clusters')
  const index = clusters.findIndex((each) => fieldAt(each, 'name') === name)
  if (index < 0) return undefined
  // Whether these are hashes is checked before anything is written.
  const hashes = listAt(clusters[index], 'tokens') as string[]
  const written = yaml.document.getIn(['clusters', index, 'tokens'], true)
  // Hashes that are not written here come through a merge key or an alias.
  if (isNode(written) ? isShared(written) : hashes.length > 0) {
    throw invalid(
      yaml,
      `the tokens of cluster ${name} use a YAML anchor (&) or alias (*), so another cluster may share them: list the hashes explicitly`,
    )
  }
  return { index, hashes }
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

export function requireEntry(yaml: YamlFile, name: string): Entry {
  const entry = findEntry(yaml, name)
  if (entry !== undefined) return entry
  throw invalid(yaml, `no cluster ${name}; add it with \`tokens new\``)
}

export function toHashesChange({ index }: Entry, hashes: readonly string[]): ConfigChange {
  return { path: ['clusters', index, 'tokens'], value: hashes }
}

export function invalid(yaml: YamlFile, message: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', `${yaml.file}: ${message}`)
}

/** The commands that take `--kubeconfig`. */
const REACHES_CLUSTER = /^(sync|tokens revoke)$/

/** A command for this cluster, in backquotes. It repeats the flags of this run, so that it can be pasted. */
export function formatCommand(
  { cluster, config, kubeconfig }: TokenOptions,
  command: string,
  ...flags: string[]
): string {
  const words = [
    ...['--cluster', cluster],
    ...(config === findConfigIn('.')?.file ? [] : ['--config', config]),
    ...(kubeconfig !== undefined && REACHES_CLUSTER.test(command)
      ? ['--kubeconfig', kubeconfig]
      : []),
    ...flags,
  ]
  return `\`countersign ${command} ${words.map(quoteForShell).join(' ')}\``
}
