import { writeCsvRow } from '../../reports/csv.ts'
import { describeCovered, describeEnd } from './exceptions.ts'
import { describeCoverage } from './image-states.ts'
import { getRunningReference } from './pod.ts'
import type { AuditReport } from './report.ts'
import { describeWarning } from './warnings.ts'

const COLUMNS = [
  ...['cluster', 'namespace', 'kind', 'name', 'type', 'policy'],
  ...['new', 'message', 'images', 'reasons', 'pods'],
]

/**
 * Writes a row for each finding, each warning, each resource that was not listed and each exception,
 * and one of type `unknown` for each cluster that was not read. The last rows say what the policies
 * cover.
 */
export function* writeAuditCsv({ clusters, exceptions }: AuditReport): Generator<string> {
  yield writeCsvRow(COLUMNS)
  for (const { name: cluster, error, workloads, unlisted = [] } of clusters) {
    if (error !== undefined)
      yield writeCsvRow([cluster, '', '', '', 'unknown', '', '', error, '', '', ''])
    for (const { type, resource, policies, message } of unlisted)
      yield writeCsvRow([
        cluster,
        '',
        resource,
        '',
        type,
        policies.join(' '),
        '',
        message,
        '',
        '',
        '',
      ])
    for (const { namespace, kind, name, findings, warnings = [] } of workloads) {
      for (const { type, policy = '', isNew, message, images, reasons, pods } of findings) {
        yield writeCsvRow([
          ...[cluster, namespace, kind, name, type, policy, `${isNew ?? ''}`, message],
          images.map(getRunningReference).join(' '),
          reasons
            .map((each) => `${each.image}, attestor ${each.attestor}: ${each.reason}`)
            .join('; '),
          pods.join(' '),
        ])
      }
      for (const warning of warnings) {
        const { type, policy = '', images } = warning
        yield writeCsvRow([
          ...[cluster, namespace, kind, name, type, policy, '', describeWarning(warning)],
          ...[images.map(getRunningReference).join(' '), '', ''],
        ])
      }
    }
  }
  for (const exception of exceptions) {
    const [namespace = '', name = ''] = exception.name.split('/')
    const message = `covers ${describeCovered(exception)}; ${describeEnd(exception)}`
    yield writeCsvRow([
      ...['', namespace, 'PolicyException', name, 'exception', exception.policies.join(' ')],
      ...['', message, '', '', ''],
    ])
  }
  for (const cluster of clusters) {
    const toRow = (type: string, policy: string, message: string, images = '') =>
      writeCsvRow([cluster.name, '', '', '', type, policy, '', message, images, '', ''])
    for (const { key, message } of cluster.unusedPolicies ?? [])
      yield toRow('unused-policy', key, message)
    for (const { repository, images } of cluster.uncheckedImages ?? [])
      yield toRow(
        'unchecked',
        '',
        `no policy requires a signature of these images of ${repository}`,
        images.join(' '),
      )
    for (const message of describeCoverage(cluster)) yield toRow('coverage', '', message)
  }
}
