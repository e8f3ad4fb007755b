import { hash } from 'node:crypto'
import type { EventResource } from '#shared/events/event.ts'
import {
  MUTATING_SOURCE,
  type PolicyReport,
  type PolicyReportResult,
  type ReportApi,
  VALIDATING_SOURCE,
  VALIDATION_INDEX,
  writePolicyReport,
} from '#shared/events/policy-report.ts'
import { getKindPrefix, getResourceName, type Result } from './fold.ts'
import { formatReasons } from './reasons.ts'

/** `source` of results, as Kyverno writes it for image policies. */
const SOURCE = 'KyvernoImageValidatingPolicy'
/** A valid Kubernetes label value. */
const LABEL_VALUE = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/

/** One YAML report per resource, as in Kyverno, with a name derived from cluster and resource. */
export function* buildReportDocuments(
  api: ReportApi,
  results: readonly Result[],
): Generator<string> {
  for (const [identity, group] of byResource(results))
    yield `${writePolicyReport(api, buildReport(identity, group))}\n`
}

/** Groups results by resource, subresources included. `Fold.results` keeps them adjacent. */
function* byResource(results: readonly Result[]): Generator<[string, Result[]]> {
  let open: [string, Result[]] | undefined
  for (const result of results) {
    const identity = getIdentity(result)
    if (open?.[0] === identity) open[1].push(result)
    else {
      if (open !== undefined) yield open
      open = [identity, [result]]
    }
  }
  if (open !== undefined) yield open
}

function getIdentity(result: Result): string {
  const { group, kind, namespace = '' } = result.resource
  return JSON.stringify([result.cluster, group, kind, namespace, getResourceName(result)])
}

function buildReport(identity: string, results: readonly Result[]): PolicyReport {
  const [first] = results
  if (first === undefined) throw new TypeError('a report without results')
  const scope = getScope(first)
  return {
    name: `countersign-${hash('sha256', identity, 'hex').slice(0, 32)}`,
    namespace: scope.namespace,
    labels: {
      'countersign.dev/cluster': LABEL_VALUE.test(first.cluster) ? first.cluster : undefined,
    },
    owner: getOwner(results, scope),
    source: results.every((each) => getSource(each) === getSource(first))
      ? getSource(first)
      : SOURCE,
    scope,
    results: results.map(getResult),
  }
}

/** A Namespace is cluster-scoped, although requests carry its name as their namespace. */
function getNamespace({ group, kind, namespace }: EventResource): string | undefined {
  return group === '' && kind === 'Namespace' ? undefined : namespace
}

function getScope(result: Result) {
  const { group, version, kind, uid } = result.resource
  return {
    apiVersion: group === '' ? version : `${group}/${version}`,
    kind,
    name: getResourceName(result),
    namespace: getNamespace(result.resource),
    uid: result.verdict === 'allow' ? uid : undefined,
  }
}

/**
 * The owner, so that the report is garbage-collected with its resource. Omitted after a
 * denial: the resource may not exist, and the report would be collected at once.
 */
function getOwner(
  results: readonly Result[],
  scope: ReturnType<typeof getScope>,
): PolicyReport['owner'] {
  const { apiVersion, kind, name, uid } = scope
  const isThere = results.every(({ verdict }) => verdict === 'allow')
  return isThere && uid !== undefined && name !== '' ? { apiVersion, kind, name, uid } : undefined
}

function getSource(result: Result): string {
  return { '': SOURCE, 'vpol/': VALIDATING_SOURCE, 'mpol/': MUTATING_SOURCE }[getKindPrefix(result)]
}

function getResult(result: Result): PolicyReportResult {
  return {
    policy: result.policy,
    source: getSource(result),
    rule: result.rule,
    result: result.status,
    message: getMessage(result),
    category: result.category,
    severity: result.severity,
    time: Date.parse(result.time),
    properties: getProperties(result),
  }
}

/** A result's message; a pass defaults to `success`, as in Kyverno. */
export function getMessage({ message, status }: Pick<Result, 'message' | 'status'>): string {
  return message ?? (status === 'pass' ? 'success' : '')
}

/** The policy's audit annotations, Kyverno's properties, and ours under `countersign.dev/`. */
function getProperties(result: Result): Record<string, string | undefined> {
  const { properties = {}, exceptions = [], images, resource } = result
  const signers = new Set<string>()
  for (const { verifiedBy } of images) for (const name of verifiedBy) signers.add(name)
  const own: [string, string | undefined][] = [
    ['process', 'admission review'],
    [VALIDATION_INDEX, result.validationIndex?.toString()],
    ['exceptions', exceptions.join(',')],
    ['countersign.dev/action', result.action],
    ['countersign.dev/operation', result.operation],
    ['countersign.dev/verdict', result.verdict],
    ['countersign.dev/autogen', result.autogen],
    ['countersign.dev/subresource', resource.subresource],
    ['countersign.dev/images', images.map(({ image }) => image).join(',')],
    ['countersign.dev/verified-by', [...signers].join(',')],
    ['countersign.dev/reasons', formatReasons(result).join('\n')],
    ['countersign.dev/review-uid', result.uid],
  ]
  return { ...properties, ...Object.fromEntries(own.filter(([, value]) => value)) }
}
