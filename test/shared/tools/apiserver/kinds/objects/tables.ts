import { type Edits, readTable } from './samples.ts'

/** A request about an edited sample. Without `refused`, it is admitted. */
export interface ObjectRow {
  name: string
  /** The sample. */
  of: string
  /** Edits before it is created. */
  with?: Edits
  /** Edits after that, which make the request an UPDATE. */
  update?: Edits
  /** The subresource that is updated. */
  via?: string
  /** A part of the message. */
  refused?: string
  /** A part of each warning. */
  warns?: string[]
  /** Values of the admitted object. */
  has?: Edits
}

/** Rows by topic. The cluster suite sends the same rows to a real API server. */
export const TABLES = [
  'preparation',
  'metadata',
  'pods',
  'workloads',
  'other-kinds',
  'rare-fields',
  'custom',
].map((topic) => {
  const rows = Object.entries(readTable<Record<string, Omit<ObjectRow, 'name'>>>(topic))
  return { topic, rows: rows.map(([name, row]): ObjectRow => ({ name, ...row })) }
})
