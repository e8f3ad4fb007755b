import { hash } from 'node:crypto'
import type { EventResource } from '#shared/reports/event.ts'
import { type Result, resourceName, summaryOf } from './fold.ts'
import { reasonLines } from './reasons.ts'
import { entry, field, scalar } from './yaml.ts'

/** The two APIs of reports. */
export type ReportApi = 'policyreport' | 'openreports'

const APIS: Readonly<
  Record<ReportApi, { apiVersion: string; namespaced: string; cluster: string }>
> = {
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
}

/** `source` of results, as Kyverno writes it for image policies. */
const SOURCE = 'KyvernoImageValidatingPolicy'
/** A valid Kubernetes label value. */
const LABEL_VALUE = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/

/**
 * One YAML report per resource, as in Kyverno, with a name derived from cluster and resource. The
 * text is written directly: building objects and walking them takes longer than reading the log.
 */
export function* reportDocuments(api: ReportApi, results: readonly Result[]): Generator<string> {
  for (const [identity, group] of byResource(results)) yield reportText(api, identity, group)
}

/** Groups results by resource, subresources included. `Fold.results` has them side by side. */
function* byResource(results: readonly Result[]): Generator<[string, Result[]]> {
  let open: [string, Result[]] | undefined
  for (const result of results) {
    const identity = identityOf(result)
    if (open?.[0] === identity) open[1].push(result)
    else {
      if (open !== undefined) yield open
      open = [identity, [result]]
    }
  }
  if (open !== undefined) yield open
}

function identityOf(result: Result): string {
  const { group, kind, namespace = '' } = result.resource
  return JSON.stringify([result.cluster, group, kind, namespace, resourceName(result)])
}

function reportText(api: ReportApi, identity: string, results: readonly Result[]): string {
  const [first] = results
  if (first === undefined) throw new TypeError('a report without results')
  const { apiVersion, namespaced, cluster } = APIS[api]
  const scope = scopeOf(first)
  const namespace = field('  ', 'namespace', scope.namespace)
  const label = LABEL_VALUE.test(first.cluster) ? first.cluster : undefined
  const { pass, fail, warn, error, skip } = summaryOf(results)
  return `---
apiVersion: ${apiVersion}
kind: ${scope.namespace === undefined ? cluster : namespaced}
metadata:
  name: countersign-${hash('sha256', identity, 'hex').slice(0, 32)}
${namespace}  labels:
    app.kubernetes.io/managed-by: countersign
${field('    ', 'countersign.dev/cluster', label)}${ownersText(results, scope)}${api === 'openreports' ? `source: ${SOURCE}\n` : ''}scope:
  apiVersion: ${scalar(scope.apiVersion)}
  kind: ${scalar(scope.kind)}
  name: ${scalar(scope.name)}
${namespace}${field('  ', 'uid', scope.uid)}summary:
  pass: ${pass}
  fail: ${fail}
  warn: ${warn}
  error: ${error}
  skip: ${skip}
results:
${results.map(resultText).join('')}`
}

/** A Namespace is cluster-scoped, although requests carry its name as their namespace. */
function namespaceOf({ group, kind, namespace }: EventResource): string | undefined {
  return group === '' && kind === 'Namespace' ? undefined : namespace
}

function scopeOf(result: Result) {
  const { group, version, kind, uid } = result.resource
  return {
    apiVersion: group === '' ? version : `${group}/${version}`,
    kind,
    name: resourceName(result),
    namespace: namespaceOf(result.resource),
    uid: result.verdict === 'allow' ? uid : undefined,
  }
}

/**
 * Owner references, so that the report is garbage-collected with its resource. Omitted after a
 * denial: the resource may not exist, and the report would be collected at once.
 */
function ownersText(results: readonly Result[], scope: ReturnType<typeof scopeOf>): string {
  const { apiVersion, kind, name, uid } = scope
  const isThere = results.every(({ verdict }) => verdict === 'allow')
  if (!isThere || uid === undefined || name === '') return ''
  return `  ownerReferences:
    - apiVersion: ${scalar(apiVersion)}
      kind: ${scalar(kind)}
      name: ${scalar(name)}
      uid: ${scalar(uid)}
`
}

function resultText(result: Result): string {
  const milliseconds = Date.parse(result.time)
  const seconds = Math.floor(milliseconds / 1000)
  return `  - source: ${SOURCE}
    policy: ${scalar(result.policy)}
    rule: ${scalar(result.rule)}
    result: ${result.status}
    scored: ${result.status !== 'warn'}
    message: ${scalar(messageOf(result))}
    timestamp:
      seconds: ${seconds}
      nanos: ${(milliseconds - seconds * 1000) * 1_000_000}
    properties:
${propertiesText(result)}`
}

/** A result's message; a pass defaults to `success`, as in Kyverno. */
export function messageOf({ message, status }: Pick<Result, 'message' | 'status'>): string {
  return message ?? (status === 'pass' ? 'success' : '')
}

/** The policy's audit annotations, Kyverno's properties, and ours under `countersign.dev/`. */
function propertiesText(result: Result): string {
  const { properties = {}, exceptions = [], images, resource } = result
  const signers = new Set<string>()
  for (const { verifiedBy } of images) for (const name of verifiedBy) signers.add(name)
  const own: [string, string | undefined][] = [
    ['process', 'admission review'],
    ['exceptions', exceptions.join(',')],
    ['countersign.dev/action', result.action],
    ['countersign.dev/operation', result.operation],
    ['countersign.dev/verdict', result.verdict],
    ['countersign.dev/autogen', result.autogen],
    ['countersign.dev/subresource', resource.subresource],
    ['countersign.dev/images', images.map(({ image }) => image).join(',')],
    ['countersign.dev/verified-by', [...signers].join(',')],
    ['countersign.dev/reasons', reasonLines(result).join('\n')],
    ['countersign.dev/review-uid', result.uid],
  ]
  let text = ''
  for (const [name, value] of Object.entries(properties)) {
    if (!own.some(([key, ours]) => key === name && ours)) text += entry('      ', name, value)
  }
  for (const [key, value] of own) if (value) text += field('      ', key, value)
  return text
}
