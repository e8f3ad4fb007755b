/** Values by series, each written as Prometheus does: `name{label="value"}`. */
export type Samples = Record<string, number>

interface Family {
  type: 'counter' | 'histogram' | 'gauge'
  help: string
  /** How the values of two workers become one. Their sum when absent. */
  merge?: (one: number, other: number) => number
}

const counter = (help: string): Family => ({ type: 'counter', help })
const gauge = (help: string): Family => ({ type: 'gauge', help })

/** Every metric, without the prefix `countersign_`. */
const FAMILIES = {
  reviews_total: counter('Reviews answered.'),
  review_duration_seconds: { type: 'histogram', help: 'Time from a request to its answer.' },
  policy_results_total: counter('Results of single policies, enforced or not.'),
  seals_total: counter('Reviews by what became of their seal.'),
  registry_calls_total: counter('Calls to registries.'),
  kms_calls_total: counter('Calls to key services.'),
  refused_total: counter('Callers that were not let in.'),
  faults_total: counter('Reviews that ended in an error, and internal errors.'),
  events_dropped_total: counter('Policy events that a sink did not get.'),
  policy_bundle_faults_total: counter(
    'Refreshes of the policy bundle that failed or were refused.',
  ),
  policy_bundle_sequence: {
    ...gauge('Lowest sequence that a worker uses; 0 without a bundle.'),
    merge: Math.min,
  },
  policy_bundle_age_seconds: {
    ...gauge('Longest time since a worker had a successful refresh.'),
    merge: Math.max,
  },
  tls_reloads_total: counter('Changes of the TLS files.'),
  tls_certificate_expiry_timestamp_seconds: gauge('When the certificate in use expires.'),
  requests_in_flight: gauge('Requests that are being answered.'),
  workers: gauge('Processes that answer reviews.'),
  worker_exits_total: counter('Workers that ended while the server ran.'),
  cpu_seconds_total: counter('CPU time of the processes that answer reviews.'),
  resident_memory_bytes: gauge('Resident memory of the processes that answer reviews.'),
  info: gauge('The version, and the hash of config and policies.'),
} satisfies Record<string, Family>

export type MetricName = keyof typeof FAMILIES

const PREFIX = 'countersign_'
const FAMILY_OF = new Map<string, Family>(Object.entries(FAMILIES))

/** The series with these labels. Those that are undefined are left out. */
export function series(
  name: MetricName | `review_duration_seconds_${'bucket' | 'sum' | 'count'}`,
  labels: Readonly<Record<string, unknown>> = {},
): string {
  const pairs = Object.entries(labels).flatMap(([label, value]) =>
    value === undefined
      ? []
      : `${label}="${String(value).replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`,
  )
  return pairs.length === 0 ? PREFIX + name : `${PREFIX}${name}{${pairs.join()}}`
}

function familyName(key: string): string {
  return key.slice(PREFIX.length).replace(/(_bucket|_sum|_count)?(\{.*)?$/s, '')
}

/** The samples of several processes as those of one. */
export function merged(all: readonly Samples[]): Samples {
  const total: Samples = {}
  for (const [key, value] of all.flatMap((samples) => Object.entries(samples))) {
    const known = total[key]
    const merge = FAMILY_OF.get(familyName(key))?.merge
    total[key] = known === undefined ? value : (merge?.(known, value) ?? known + value)
  }
  return total
}

/** What still counts of a process that has ended: a total that fell would read as a restart. */
export function withoutGauges(samples: Samples): Samples {
  return Object.fromEntries(
    Object.entries(samples).filter(([key]) => FAMILY_OF.get(familyName(key))?.type !== 'gauge'),
  )
}

/** Prometheus' text format, version 0.0.4. */
export function exposition(samples: Samples): string {
  const lines = new Map<string, string>()
  for (const [key, value] of Object.entries(samples)) {
    const name = familyName(key)
    lines.set(name, `${lines.get(name) ?? ''}${key} ${value}\n`)
  }
  return [...FAMILY_OF]
    .filter(([name]) => lines.has(name))
    .map(
      ([name, { help, type }]) =>
        `# HELP ${PREFIX}${name} ${help}\n# TYPE ${PREFIX}${name} ${type}\n${lines.get(name)}`,
    )
    .join('')
}
