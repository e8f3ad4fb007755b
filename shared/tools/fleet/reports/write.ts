import pLimit from 'p-limit'
import { isForbidden, type KubeClient, KubeStatusError } from '../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../errors.ts'
import type { PolicyReport, ReportApi } from '../../../events/policy-report.ts'
import {
  chooseReportApi,
  getCollection,
  getCollectionOf,
  getCrdName,
  isNamespaceGone,
  isServed,
  listReportApis,
  type ReportApiChoice,
  readStoredReport,
  type StoredReport,
  saveReport,
} from '../../../events/report-store.ts'
import { getReportName, NO_POLICY, REPORT_LABEL } from '../../../events/stored-report.ts'
import { explainForbiddenNamespace, type PlatformName } from '../../webhook/platforms.ts'
import type { ClusterAudit } from '../audit/report.ts'
import { type AuditContext, toWorkloadReport } from './from-audit.ts'
import { WRITE_REPORTS_VERBS } from './rights.ts'

/** How many writes run at once. More would only queue in the API server's priority and fairness. */
const CONCURRENT_WRITES = 8

export interface WriteReportsOptions extends AuditContext {
  /** Defaults to `auto`. */
  api?: ReportApiChoice | undefined
  /** No report is written where this platform forbids writes. */
  platform?: PlatformName | undefined
}

export interface WrittenReports {
  api: ReportApi
  created: number
  updated: number
  unchanged: number
  removed: number
  /** What was left out for a harmless reason. */
  warnings: string[]
  /** Writes that the API server refused. The other reports were still written. */
  errors: string[]
}

/**
 * Brings the reports of one cluster in line with its audit. Throws an AdmissionError if the CRD is
 * missing, the reports cannot be listed, or the API server stops answering.
 */
export async function writeReports(
  client: KubeClient,
  cluster: ClusterAudit,
  options: WriteReportsOptions,
): Promise<WrittenReports> {
  const served = await listReportApis(client)
  const api = chooseReportApi(served, options.api ?? 'auto')
  const stored = await listOurs(client, api, options).catch((thrown) => {
    if (!isForbidden(thrown)) throw thrown
    throw new AdmissionError('CLUSTER_REFUSED', explainForbidden(api, thrown), { cause: thrown })
  })
  const tally = new Tally(api)
  // No other kind of policy is audited on cluster-scoped objects.
  const needsClusterScope = options.policies.some(({ kind }) => kind === 'ValidatingPolicy')
  const clusterScoped = needsClusterScope ? await listClusterScoped(client, api) : { reports: [] }
  stored.push(...clusterScoped.reports)
  const unclaimed = new Map(stored.map((each) => [getKey(each), each]))
  const writes: Write[] = []
  for (const workload of cluster.workloads) {
    const key = getKey({ namespace: workload.namespace, name: getReportName(workload) })
    const before = unclaimed.get(key)
    const report = toWorkloadReport(workload, options, before?.results)
    // Without an owner reference, a report would outlive its workload.
    if (report?.owner === undefined) continue
    const why = explainForbiddenNamespace(options.platform, report.namespace ?? '')
    if (why !== undefined) {
      // The platform's own Pods are expected to be skipped, so only other results cause a warning.
      const warning = `${why}, so no reports are written there`
      const isEvaluated = report.results.some(({ result }) => result !== 'skip')
      if (isEvaluated && !tally.result.warnings.includes(warning))
        tally.result.warnings.push(warning)
      continue
    }
    if (report.namespace === undefined && clusterScoped.error !== undefined) {
      if (tally.result.errors.length === 0) tally.result.errors.push(clusterScoped.error)
      continue
    }
    unclaimed.delete(key)
    const isNewer = before?.results.some(({ time }) => time > Date.parse(options.time))
    writes.push({
      report,
      run: async () => (isNewer ? 'unchanged' : saveReport(client, api, report, before)),
    })
  }
  await tally.run(writes)
  if (cluster.error !== undefined) return tally.result
  const stale = [...unclaimed.values()].filter((each) => isStale(each, cluster, options))
  await tally.run(stale.map((each) => toRemoval(client, api, each)))
  // After a change of API, Policy Reporter would show every result twice.
  const other = served.find((each) => each !== api)
  if (other !== undefined && tally.result.errors.length === 0) {
    const left = await listOurs(client, other, options).catch((thrown) => {
      if (isForbidden(thrown)) return [] as StoredReport[]
      throw thrown
    })
    if (needsClusterScope) left.push(...(await listClusterScoped(client, other)).reports)
    await tally.run(left.map((each) => toRemoval(client, other, each)))
  }
  return tally.result
}

async function listOurs(
  client: KubeClient,
  api: ReportApi,
  { platform }: WriteReportsOptions,
): Promise<StoredReport[]> {
  const all = await client.list(getCollection(api), readStoredReport, {
    labelSelector: REPORT_LABEL,
  })
  return all.filter(({ namespace = '' }) => !explainForbiddenNamespace(platform, namespace))
}

/**
 * Lists the cluster-scoped reports. The error matters only if a cluster-scoped report has to be
 * written.
 */
async function listClusterScoped(
  client: KubeClient,
  api: ReportApi,
): Promise<{ reports: StoredReport[]; error?: string }> {
  const collection = getCollectionOf(api, '')
  if (!(await isServed(client, collection)))
    return { reports: [], error: `cluster-scoped objects need the CRD ${getCrdName(api, true)}` }
  try {
    return {
      reports: await client.list(collection, readStoredReport, { labelSelector: REPORT_LABEL }),
    }
  } catch (thrown) {
    if (!isForbidden(thrown)) throw thrown
    return { reports: [], error: explainForbidden(api, thrown, true) }
  }
}

/**
 * Whether to remove a report for which the audit has no workload. A report from admission may be
 * about a workload without Pods, so it is kept while one of its policies is still deployed. A
 * report about an object that could not be listed is kept too.
 */
function isStale(
  { writer, results }: StoredReport,
  { unlisted = [] }: ClusterAudit,
  audit: AuditContext,
): boolean {
  const unknown = unlisted.flatMap(({ type, policies }) => (type === 'unknown' ? policies : []))
  const kept = unknown.length > 0 ? [...unknown, NO_POLICY] : []
  if (results.some(({ policy }) => kept.includes(policy))) return false
  if (results.some(({ time }) => time > Date.parse(audit.time))) return false
  const isDeployed = (policy: string) => audit.policies.some(({ key }) => key === policy)
  return writer !== 'admission' || !results.some(({ policy }) => isDeployed(policy))
}

type Named = Pick<PolicyReport, 'namespace' | 'name'>

interface Write {
  report: Named
  run(): Promise<'created' | 'updated' | 'unchanged' | 'removed'>
}

function toRemoval(client: KubeClient, api: ReportApi, report: StoredReport): Write {
  const { namespace, name, resourceVersion } = report
  const collection = getCollectionOf(api, namespace)
  return {
    report,
    run: () => client.delete(collection, name, { resourceVersion }).then(() => 'removed'),
  }
}

function getKey({ namespace = '', name }: Named): string {
  return `${namespace}/${name}`
}

function explainForbidden(
  api: ReportApi,
  { message }: KubeStatusError,
  isClusterScoped = false,
): string {
  return `${message}; writing reports needs ${WRITE_REPORTS_VERBS.join(', ')} on ${getCrdName(api, isClusterScoped)}`
}

/** Runs writes, and keeps their counts and the first failure of each kind in a namespace. */
class Tally {
  readonly result: WrittenReports
  readonly #seen = new Set<string>()

  constructor(api: ReportApi) {
    const counts = { created: 0, updated: 0, unchanged: 0, removed: 0 }
    this.result = { api, ...counts, warnings: [], errors: [] }
  }

  async run(writes: readonly Write[]): Promise<void> {
    const outages: unknown[] = []
    await pLimit(CONCURRENT_WRITES).map(writes, async ({ report, run }) => {
      if (outages.length > 0) return
      try {
        const done = await run()
        this.result[done]++
      } catch (thrown) {
        if (thrown instanceof KubeStatusError && thrown.code === 'CLUSTER_REFUSED')
          this.#refused(report, thrown)
        else outages.push(thrown)
      }
    })
    if (outages.length > 0) throw outages[0]
  }

  #refused(report: Named, error: KubeStatusError): void {
    const { api, warnings, errors } = this.result
    if (error.status === 409) {
      const why = 'it changed during the audit, or another tool owns it'
      warnings.push(`report ${getKey(report)} is left as it is: ${why}`)
      return
    }
    const isGone = isNamespaceGone(error)
    const key = `${report.namespace} ${error.status} ${isGone}`
    if (this.#seen.has(key)) return
    this.#seen.add(key)
    if (isGone) warnings.push(`namespace ${report.namespace} is being deleted and gets no reports`)
    else
      errors.push(
        error.status === 403 ? explainForbidden(api, error, !report.namespace) : error.message,
      )
  }
}
