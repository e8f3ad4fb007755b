import { fieldAt } from '../../../../json/fields.ts'
import { splitDocuments } from '../../../../yaml/split.ts'
import { readPart } from '../../../apiserver/input/documents.ts'
import type { ScanFile } from '../../input.ts'

/** A Go or Jinja action on one line, or the start of a longer one. */
const ACTION = /\{\{|\{%[-+ ]/

const FILE_MARKS: readonly RegExp[] = [
  // An action outside any string, which can span documents.
  /^\ufeff?(?:# *)?\{[{%]/m,
  // Helm's built-in objects and named templates.
  /\{\{[^{}]*(?:\.(?:Values|Release|Chart|Capabilities|Files)\b|\binclude ")/,
  // An annotation of ytt.
  /(?:^|\s)#@[ a-z]/,
]

/** True if the whole file is the input of a template engine. */
export function isTemplateFile(text: string): boolean {
  return FILE_MARKS.some((mark) => mark.test(text))
}

/** Alerting rules contain template actions as data, so an action affects only its own object. */
export function hasAction(text: string): boolean {
  return ACTION.test(text)
}

/** A variable of envsubst, Flux or Kustomize, with or without brackets. */
export function hasVariable(text: string): boolean {
  return /\$[{(A-Z_]/.test(text)
}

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
