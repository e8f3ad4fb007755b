import { fieldAt } from '../../../apiserver/fields.ts'
import { readPart } from '../../../apiserver/input/documents.ts'
import { splitDocuments } from '../../../yaml/split.ts'
import type { ScanFile } from '../../input.ts'

/**
 * True if any document of the file has the metadata of SOPS. One MAC covers all documents, values
 * in clear text included, so after any edit the file no longer decrypts.
 */
export function isSopsFile({ name, text }: ScanFile): boolean {
  if (!text.includes('sops')) return false
  for (const part of splitDocuments(text)) {
    if (!part.text.includes('sops')) continue
    const read = readPart(name, part)
    if (!Array.isArray(read) && typeof fieldAt(read.value, 'sops', 'mac') === 'string') return true
  }
  return false
}
