import { jsonText } from '../text.ts'

/** The two APIs of policy reports. */
export type ReportApi = keyof typeof REPORT_APIS

export const REPORT_APIS = {
  policyreport: {
    apiVersion: 'wgpolicyk8s.io/v1alpha2',
    resource: 'policyreports',
    clusterResource: 'clusterpolicyreports',
    namespaced: 'PolicyReport',
    cluster: 'ClusterPolicyReport',
  },
  openreports: {
    apiVersion: 'openreports.io/v1alpha1',
    resource: 'reports',
    clusterResource: 'clusterreports',
    namespaced: 'Report',
    cluster: 'ClusterReport',
  },
} as const

/** Kyverno's `source` for the results of ValidatingPolicies, and its property for what failed. */
export const VALIDATING_SOURCE = 'KyvernoValidatingPolicy'
export const MUTATING_SOURCE = 'KyvernoMutatingPolicy'
export const VALIDATION_INDEX = 'cel.validationIndex'

const STATUSES = ['pass', 'fail', 'warn', 'error', 'skip'] as const
const SEVERITIES = ['critical', 'high', 'medium', 'low', 'info']

/** Undefined members are left out. */
type Texts = Readonly<Record<string, string | undefined>>

export interface PolicyReportResult {
  policy: string
  /** Defaults to the report's. */
  source?: string | undefined
  rule?: string | undefined
  result: (typeof STATUSES)[number]
  message: string | undefined
  category?: string | undefined
  /** Left out unless the APIs allow it, in any case. */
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

/** A report as an object of the API. Undefined members are left out when it is written. */
export function toReportObject(api: ReportApi, report: PolicyReport) {
  const { name, namespace, labels, annotations, owner, source, scope, results } = report
  const { apiVersion, namespaced, cluster } = REPORT_APIS[api]
  const count = (status: string) => results.filter(({ result }) => result === status).length
  return {
    apiVersion,
    kind: namespace === undefined ? cluster : namespaced,
    metadata: {
      name,
      namespace,
      labels: { 'app.kubernetes.io/managed-by': 'countersign', ...labels },
      annotations,
      ownerReferences: owner && [owner],
    },
    source: api === 'openreports' ? source : undefined,
    scope,
    summary: Object.fromEntries(STATUSES.map((status) => [status, count(status)])),
    results: results.map((result) => toResultObject(result, source)),
  }
}

function toResultObject(each: PolicyReportResult, source: string) {
  const { policy, rule, result, message, category, time, properties } = each
  const seconds = Math.floor(time / 1000)
  return {
    result,
    policy,
    rule,
    message,
    category,
    severity: SEVERITIES.find((known) => known === each.severity?.toLowerCase()),
    source: each.source ?? source,
    scored: result !== 'warn',
    timestamp: { seconds, nanos: (time - seconds * 1000) * 1_000_000 },
    properties,
  }
}

/**
 * Writes one YAML document, without its last line break. The text is written directly, because a
 * syntax tree for 100,000 results takes longer to build than the results themselves.
 */
export function writePolicyReport(api: ReportApi, report: PolicyReport): string {
  return `---${formatEntries('', toReportObject(api, report))}`
}

type Value = string | number | boolean | undefined | Members | Members[]
type Members = { readonly [name: string]: Value }

/** YAML's limit for a key without `?`, characters. */
const MAX_IMPLICIT_KEY = 1024

/** Each entry starts with a line break. Empty maps are left out. */
function formatEntries(indent: string, members: Members): string {
  let lines = ''
  for (const [name, value] of Object.entries(members)) {
    const text = formatValue(indent, value)
    if (text === '') continue
    const key = formatScalar(name)
    const written = key.length < MAX_IMPLICIT_KEY ? key : `? ${key}\n${indent}`
    lines += `\n${indent}${written}:${text}`
  }
  return lines
}

/** What follows the colon of a key at this indentation. */
function formatValue(indent: string, value: Value): string {
  if (value === undefined) return ''
  if (typeof value === 'string') return ` ${formatScalar(value)}`
  if (typeof value !== 'object') return ` ${value}`
  if (!Array.isArray(value)) return formatEntries(`${indent}  `, value)
  if (value.length === 0) return ' []'
  return value
    .map((item) => `\n${indent}  - ${formatEntries(`${indent}    `, item).trimStart()}`)
    .join('')
}

/** Text that needs no quotes in any version of YAML, unless it is one of `KEYWORD`. */
const PLAIN = /^[A-Za-z][\w./-]*(?: [\w./-]+)*$/
const KEYWORD = /^(?:y|n|yes|no|on|off|true|false|null|e[-\d_]+)$/i

/** A text as YAML that Kubernetes reads back unchanged. Lone surrogates have no portable encoding. */
function formatScalar(text: string): string {
  return PLAIN.test(text) && !KEYWORD.test(text) ? text : jsonText(text.toWellFormed())
}
