import { writeCsvRow } from '../../reports/csv.ts'
import { getRunningReference } from './pod.ts'
import type { AuditReport } from './report.ts'

const COLUMNS = [
  ...['cluster', 'namespace', 'kind', 'name', 'type', 'policy'],
  ...['new', 'message', 'images', 'reasons', 'pods'],
]

/** Writes a row for each finding and each resource that was not listed, and one of type `unknown` for each cluster that was not read. */
export function* writeAuditCsv({ clusters }: AuditReport): Generator<string> {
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
    for (const { namespace, kind, name, findings } of workloads) {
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
    }
  }
}
