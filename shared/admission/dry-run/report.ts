import type { HashPort } from '../../ports.ts'
import { hashPath } from './pod.ts'

/**
 * What a function runs, as it tells the dry-run Pod in a second warning. The format is in
 * docs/reference/formats.md#the-dry-run-pod. A report needs only the members by which a command
 * can tell that the function is too old.
 */
export interface FunctionReport {
  /** `mutate` or `validate`. */
  phase: string
  /** The version of Countersign. */
  version: string
  /** The hash of Countersign's sources. Unbuilt sources have none. */
  build?: string | undefined
  /** The hash of the cluster's policies and exceptions. */
  policySet: string
  /** `build`, `bundle`, `fallback` or `none`. Later versions may add others. */
  source: string
  /** The sequence of the policy bundle in use. */
  sequence?: number | undefined
  /** The cluster that the function took the caller for. */
  cluster?: string | undefined
  /** `enforce` or `audit`: the mode of that cluster. */
  mode?: string | undefined
  /** A hash of the cluster's tokens and main settings. */
  config?: string | undefined
  /** A hash of all the cluster's settings. */
  settings?: string | undefined
  /** When the policy bundle in use expires, RFC 3339. */
  expires?: string | undefined
  /**
   * `ended` if the calling webhook still fails open for the trial of a policy that now denies, and
   * `unknown` if it has a short name of other policies, so that it may.
   */
  trial?: string | undefined
  /** `stale` if the calling webhook was generated from other policies. Only validate sends it. */
  webhook?: string | undefined
  /** Hashes of the pinned keys. Only validate sends them, and only if it has any. */
  keys?: string | undefined
  /** `on` if the cluster has `replacements`, which `settings` leaves out. */
  replacements?: string | undefined
  /** The base name of the cluster's webhooks, which distinguishes one deployment from another. */
  baseName?: string | undefined
  /** `on` from `countersign dev`, whose hashes leave out its extra token and its sealing key. */
  dev?: string | undefined
}

/** The default suffix of webhook and configuration names. */
export const DEFAULT_BASE_NAME = 'countersign.dev'

/** Writes the warning for a request with this path. */
export function formatFunctionReport(path: string, hash: HashPort, report: FunctionReport): string {
  const fields = Object.entries(report).filter(([, value]) => value !== undefined)
  return [
    `countersign reports ${hashCaller(path, hash)}`,
    ...fields.map((field) => field.join('=')),
  ].join(' ')
}

/**
 * Finds the reports to webhooks with these paths in `Warning` headers, or in warnings on lines of
 * their own. Instances that differ send one each.
 */
export function findFunctionReports(
  paths: readonly string[],
  hash: HashPort,
  warnings: string,
): FunctionReport[] {
  const own = new Set(paths.map((path) => hashCaller(path, hash)))
  return listFunctionReports(warnings, (each) => own.has(each))
}

/** Like `findFunctionReports`, for a reader that knows the reports by their `hashCaller`. */
export function listFunctionReports(
  warnings: string,
  isOwn: (hash: string) => boolean,
): FunctionReport[] {
  return [...warnings.matchAll(/countersign reports ([0-9a-f]+) ([^"\n]*)/g)].flatMap(
    ([, hash = '', fields = '']) => (isOwn(hash) && parseFields(fields)) || [],
  )
}

const FIELDS = ['phase', 'version', 'policySet', 'source', 'sequence'] as const
const OPTIONAL_FIELDS = [
  'build',
  'cluster',
  'mode',
  'config',
  'settings',
  'expires',
  'trial',
  'webhook',
  'keys',
  'replacements',
  'baseName',
  'dev',
]

/** Reads the `KEY=VALUE` words of a warning. */
export function readFields(text: string): Map<string, string> {
  return new Map(
    [...text.matchAll(/(\S+?)=(\S*)/g)].map(([, key = '', value = '']) => [key, value]),
  )
}

function parseFields(text: string): FunctionReport | undefined {
  const fields = readFields(text)
  const [phase, version, policySet, source, sequence] = FIELDS.map((key) => fields.get(key))
  if (!phase || !version || !policySet || !source) return undefined
  const optional = [...fields].filter(([key, value]) => value && OPTIONAL_FIELDS.includes(key))
  const report = { phase, version, policySet, source, ...Object.fromEntries(optional) }
  if (sequence === undefined) return report
  return /^\d+$/.test(sequence) ? { ...report, sequence: Number(sequence) } : undefined
}

/**
 * Only `/v1/<cluster>/<token>` is hashed, so that all webhooks of a function say the same. The API
 * server passes equal warnings on once, and drops all warnings past 4,096 characters.
 */
export function hashCaller(path: string, hash: HashPort): string {
  return hashPath(path.split('/', 4).join('/'), hash)
}
