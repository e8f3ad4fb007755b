import { parseAllDocuments } from 'yaml'
import { buildReportDocuments } from '#cli/commands/report/documents.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { folded } from './report-events.ts'

export const documentsOf = (
  api: 'policyreport' | 'openreports',
  events: readonly PolicyEvent[],
) => {
  const text = [...buildReportDocuments(api, folded(events))].join('')
  return { text, documents: parseAllDocuments(text).map((document) => document.toJS()) }
}
