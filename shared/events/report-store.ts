import { type KubeClient, KubeStatusError } from '../cluster/kube-client.ts'
import { groupPath } from '../cluster/path.ts'
import type { Collection } from '../cluster/types.ts'
import { AdmissionError } from '../errors.ts'
import { objectAt, objectsAt } from '../json/fields.ts'
import { canonicalJson, getOwn, type JsonObject } from '../json.ts'
import {
  MUTATING_SOURCE,
  type PolicyReport,
  type PolicyReportResult,
  REPORT_APIS,
  type ReportApi,
  toReportObject,
  VALIDATING_SOURCE,
} from './policy-report.ts'
import { REPORT_LABEL } from './stored-report.ts'

/** `auto` takes the API whose CRD is installed, and OpenReports if both are. */
export type ReportApiChoice = ReportApi | 'auto'

/** A report as the cluster has it. */
export interface StoredReport {
  name: string
  namespace: string
  resourceVersion: string
  /** The value of our label. A report without it is somebody else's. */
  writer: string | undefined
  ownerUids: readonly (string | undefined)[]
  results: readonly PolicyReportResult[]
}

const PREFERRED: readonly ReportApi[] = ['openreports', 'policyreport']

/** The report APIs that a cluster serves, the preferred one first. Discovery needs no RBAC rule. */
export async function listReportApis(client: KubeClient): Promise<ReportApi[]> {
  const { body } = await client.send({ path: '/apis' })
  const versions = objectsAt(body, 'groups').flatMap((group) => objectsAt(group, 'versions'))
  const served: ReportApi[] = []
  for (const api of PREFERRED) {
    const { apiVersion } = REPORT_APIS[api]
    if (!versions.some((each) => getText(each, 'groupVersion') === apiVersion)) continue
    if (await isServed(client, getCollection(api))) served.push(api)
  }
  return served
}

/** True if the CRD is installed. Its API version has to be served. */
export async function isServed(client: KubeClient, { apiVersion, resource }: Collection) {
  const { body } = await client.send({ path: groupPath(apiVersion) })
  return objectsAt(body, 'resources').some((each) => getText(each, 'name') === resource)
}

/** Throws `CLUSTER_REFUSED` if the CRD is not installed. */
export function chooseReportApi(served: readonly ReportApi[], choice: ReportApiChoice): ReportApi {
  const wanted = choice === 'auto' ? PREFERRED : [choice]
  const api = wanted.find((each) => served.includes(each))
  if (api !== undefined) return api
  const names = wanted.map((each) => `${getCrdName(each)} (${getVersion(each)})`).join(' or ')
  throw new AdmissionError(
    'CLUSTER_REFUSED',
    `the cluster has no CRD for reports: install ${names}`,
  )
}

export function getCrdName(api: ReportApi, isClusterScoped = false): string {
  const { apiVersion, resource } = isClusterScoped ? getCollectionOf(api, '') : getCollection(api)
  return `${resource}.${apiVersion.split('/')[0]}`
}

function getVersion(api: ReportApi): string | undefined {
  return REPORT_APIS[api].apiVersion.split('/')[1]
}

export function getCollection(api: ReportApi, namespace = '') {
  const { apiVersion, resource } = REPORT_APIS[api]
  return { apiVersion, resource, namespace }
}

/** Where the report about an object is. A cluster-scoped object has no namespace, or an empty one. */
export function getCollectionOf(api: ReportApi, namespace: string | undefined): Collection {
  const { apiVersion, clusterResource: resource } = REPORT_APIS[api]
  return namespace ? getCollection(api, namespace) : { apiVersion, resource, namespace: '' }
}

/**
 * Creates or updates a report, unless only its timestamps would change. Throws `KubeStatusError`
 * with 409 if the cluster has another version than `stored`, so nothing unseen is overwritten.
 */
export async function saveReport(
  client: KubeClient,
  api: ReportApi,
  report: PolicyReport,
  stored: StoredReport | undefined,
): Promise<'created' | 'updated' | 'unchanged'> {
  const collection = getCollectionOf(api, report.namespace)
  if (stored === undefined) {
    await client.create(collection, toReportObject(api, report))
    return 'created'
  }
  const describe = (results: readonly PolicyReportResult[]) => {
    const timeless = results.map((result) => ({ ...result, time: 0 }))
    const object = toReportObject(api, { ...report, results: timeless })
    return canonicalJson(JSON.parse(JSON.stringify(object.results)))
  }
  const isSame =
    stored.writer === report.labels?.[REPORT_LABEL] &&
    stored.ownerUids.includes(report.owner?.uid) &&
    describe(stored.results) === describe(report.results)
  if (isSame) return 'unchanged'
  const object = toReportObject(api, report)
  const metadata = { ...object.metadata, resourceVersion: stored.resourceVersion }
  await client.apply(collection, { ...object, metadata }, { force: true })
  return 'updated'
}

/** True if a write failed because its namespace is being deleted, or is gone. */
export function isNamespaceGone(thrown: unknown): boolean {
  if (!(thrown instanceof KubeStatusError)) return false
  return thrown.status === 404
    ? /namespaces "[^"]*" not found/.test(thrown.message)
    : thrown.status === 403 && thrown.message.includes('because it is being terminated')
}

const STATUSES = ['pass', 'fail', 'warn', 'skip'] as const

export function readStoredReport(object: JsonObject): StoredReport {
  const metadata = objectAt(object, 'metadata')
  return {
    name: getText(metadata, 'name') ?? '',
    namespace: getText(metadata, 'namespace') ?? '',
    resourceVersion: getText(metadata, 'resourceVersion') ?? '',
    writer: getText(objectAt(metadata, 'labels'), REPORT_LABEL),
    ownerUids: objectsAt(metadata, 'ownerReferences').map((each) => getText(each, 'uid')),
    results: objectsAt(object, 'results').map(readResult),
  }
}

function readResult(result: JsonObject): PolicyReportResult {
  const [timestamp, properties] = [objectAt(result, 'timestamp'), objectAt(result, 'properties')]
  const read = (key: string) => Number(getOwn(timestamp, key)) || 0
  return {
    policy: getText(result, 'policy') ?? '',
    source: [VALIDATING_SOURCE, MUTATING_SOURCE].find((each) => each === getText(result, 'source')),
    rule: getText(result, 'rule'),
    result: STATUSES.find((status) => status === getText(result, 'result')) ?? 'error',
    message: getText(result, 'message'),
    category: getText(result, 'category'),
    severity: getText(result, 'severity'),
    time: read('seconds') * 1000 + Math.floor(read('nanos') / 1_000_000),
    properties: Object.fromEntries(
      Object.keys(properties).map((key) => [key, getText(properties, key)]),
    ),
  }
}

function getText(object: JsonObject, key: string): string | undefined {
  const value = getOwn(object, key)
  return typeof value === 'string' ? value : undefined
}
