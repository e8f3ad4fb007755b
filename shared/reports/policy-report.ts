import { wellFormed } from '../bytes.ts'
import { jsonText } from './escape.ts'

/** The two APIs of policy reports. */
export type ReportApi = keyof typeof APIS

const APIS = {
  policyreport: {
    apiVersion: 'wgpolicyk8s.io/v1alpha2',
    namespaced: 'PolicyReport',
    cluster: 'ClusterPolicyReport',
  },
  openreports: {
    apiVersion: 'openreports.io/v1alpha1',
    namespaced: 'Report',
    cluster: 'ClusterReport',
  },
} as const

const STATUSES = ['pass', 'fail', 'warn', 'error', 'skip'] as const

/** Undefined members are left out. */
type Texts = Readonly<Record<string, string | undefined>>

export interface PolicyReportResult {
  policy: string
  rule?: string | undefined
  result: (typeof STATUSES)[number]
  message: string | undefined
  severity?: string | undefined
  /** Milliseconds since the epoch. */
  time: number
  properties?: Texts
}

export interface PolicyReport {
  name: string
  /** A report without one is cluster-scoped. */
  namespace?: string | undefined
  labels?: Texts
  annotations?: Texts
  owner?: { apiVersion: string; kind: string; name: string; uid: string } | undefined
  /** The engine that the results come from. */
  source: string
  scope?: Texts
  results: readonly PolicyReportResult[]
}

/**
 * Writes one YAML document, without its last line break. The text is written directly, because a
 * syntax tree for 100,000 results takes longer to build than the results themselves.
 */
export function writePolicyReport(api: ReportApi, report: PolicyReport): string {
  const { name, namespace, labels, annotations, owner, source, scope, results } = report
  const { apiVersion, namespaced, cluster } = APIS[api]
  let text = `---\napiVersion: ${apiVersion}\nkind: ${namespace === undefined ? cluster : namespaced}`
  text += formatMap('', 'metadata', { name, namespace })
  text += formatMap('  ', 'labels', { 'app.kubernetes.io/managed-by': 'countersign', ...labels })
  text += formatMap('  ', 'annotations', annotations)
  if (owner) text += `\n  ownerReferences:${formatItem('    ', owner)}`
  if (api === 'openreports') text += formatEntries('', { source })
  text += `${formatMap('', 'scope', scope)}\nsummary:`
  for (const status of STATUSES)
    text += `\n  ${status}: ${results.filter(({ result }) => result === status).length}`
  if (results.length === 0) return `${text}\nresults: []`
  return `${text}\nresults:${results.map((result) => formatResult(result, source)).join('')}`
}

function formatResult(each: PolicyReportResult, source: string): string {
  const { policy, rule, result, message, severity, time, properties } = each
  const seconds = Math.floor(time / 1000)
  return `${formatItem('  ', { result, policy, rule, message, severity, source })}
    scored: ${result !== 'warn'}
    timestamp:
      seconds: ${seconds}
      nanos: ${(time - seconds * 1000) * 1_000_000}${formatMap('    ', 'properties', properties)}`
}

/** A map under a key, or nothing if the map is empty. */
function formatMap(indent: string, key: string, texts: Texts = {}): string {
  const entries = formatEntries(`${indent}  `, texts)
  return entries && `\n${indent}${key}:${entries}`
}

/** A map as an item of a list. */
function formatItem(indent: string, texts: Texts): string {
  return `\n${indent}- ${formatEntries(`${indent}  `, texts).trimStart()}`
}

/** YAML's limit for a key without `?`, characters. */
const MAX_IMPLICIT_KEY = 1024

/** Each entry starts with a line break. */
function formatEntries(indent: string, texts: Texts): string {
  let lines = ''
  for (const [name, value] of Object.entries(texts)) {
    if (value === undefined) continue
    const key = formatScalar(name)
    const written = key.length < MAX_IMPLICIT_KEY ? key : `? ${key}\n${indent}`
    lines += `\n${indent}${written}: ${formatScalar(value)}`
  }
  return lines
}

/** Text that needs no quotes in any version of YAML, unless it is one of `KEYWORD`. */
const PLAIN = /^[A-Za-z][\w./-]*(?: [\w./-]+)*$/
const KEYWORD = /^(?:y|n|yes|no|on|off|true|false|null|e[-\d_]+)$/i

/** A text as YAML that Kubernetes reads back unchanged. Lone surrogates have no portable encoding. */
function formatScalar(text: string): string {
  return PLAIN.test(text) && !KEYWORD.test(text) ? text : jsonText(wellFormed(text))
}
