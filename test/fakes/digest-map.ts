import { readFileSync } from 'node:fs'
import type { JsonObject } from '#shared/json.ts'

/** The digest map's MutatingAdmissionPolicy, as 0.7.0 has written it. */
export function readFormerMapPolicy(): JsonObject {
  const file = new URL('../compat/0.7.0/data/in/mapped/synced.json', import.meta.url)
  const { items }: { items: JsonObject[] } = JSON.parse(readFileSync(file, 'utf8'))
  const policy = items.find(({ kind }) => kind === 'MutatingAdmissionPolicy')
  return { ...policy, metadata: { name: 'countersign-digests' } }
}
