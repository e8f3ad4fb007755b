import { Option } from 'commander'
import { parseDuration } from '#functions/middleware/deadline.ts'
import type { Operation } from '#shared/admission/types.ts'
import { configOption } from './config-option.ts'
import { badInput } from './errors.ts'

/** An option that can be given many times. Its value is the list of all of them. */
export function repeatable(flags: string, description: string): Option {
  const option = new Option(flags, `${description}; repeatable`)
  return option.argParser((value: string, earlier: string[] = []) => [...earlier, value])
}

/** The options that mean the same to every command that runs the admission chain. */
export function createChainFlags() {
  return {
    complete: new Option('--complete', 'treat the given files as everything that the cluster has'),
    kubernetes: new Option(
      '--kubernetes <version>',
      'version of the API server (default: that of the config, or 1.35 to 1.37)',
    ),
    namespace: new Option('-n, --namespace <name>', 'for objects without a namespace'),
    group: repeatable('--group <name>', 'a group of that user'),
    old: repeatable('--old <path>', 'the stored version, updated as by kubectl apply'),
    controllers: new Option('--no-controllers', 'do not follow a workload down to its Pod'),
    config: configOption(({ project, bundles, cluster }) => {
      if (!project || bundles !== undefined) return 'unused'
      return cluster === undefined ? 'optional' : 'required'
    }),
    cluster: new Option('--cluster <name>', 'as the config names it (default: the first)'),
    project: new Option('--no-project', 'use the given files alone').conflicts([
      'config',
      'cluster',
    ]),
    registry: new Option(
      '--registry <folder>',
      'OCI layouts in place of registries: <folder>/<host>/<repository>',
    ),
  }
}

/** The value of `--operation`, in any case. Throws `CommandError` unless it is one of `allowed`. */
export function parseOperation<T extends Operation>(
  typed: string | undefined,
  allowed: readonly T[],
): T | undefined {
  const found = allowed.find((each) => each === typed?.toUpperCase())
  if (typed === undefined || found !== undefined) return found
  throw badInput(`--operation ${typed}: expected one of ${allowed.join(', ')}`)
}

/** Reads a `--timeout` in milliseconds. Like kubectl, it takes a bare number for seconds. */
export function parseTimeout(text: string): number | undefined {
  return parseDuration(/^[\d.]+$/.test(text) ? `${text}s` : text)
}
