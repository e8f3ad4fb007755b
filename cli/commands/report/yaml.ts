import { escapeUnprintable } from '#cli/common/kubernetes-yaml.ts'
import { wellFormed } from '#shared/bytes.ts'

/** Text that needs no quotes in any version of YAML, unless it is one of `KEYWORD`. */
const PLAIN = /^[A-Za-z][\w./-]*(?: [\w./-]+)*$/
const KEYWORD = /^(?:y|n|yes|no|on|off|true|false|null|e[-\d_]+)$/i
const PRINTABLE_ASCII = /^[ -~]*$/
/** YAML's bound for a key without `?`, characters. */
const MAX_IMPLICIT_KEY = 1024

/** A line of a block mapping whose key is plain; none for an absent value. */
export function field(indent: string, key: string, value: string | undefined): string {
  return value === undefined ? '' : `${indent}${key}: ${scalar(value)}\n`
}

/** A line of a block mapping with any key. */
export function entry(indent: string, name: string, value: string): string {
  const key = scalar(name)
  return field(indent, key.length < MAX_IMPLICIT_KEY ? key : `? ${key}\n${indent}`, value)
}

/** A text as YAML that Kubernetes reads back unchanged. */
export function scalar(text: string): string {
  if (PLAIN.test(text) && !KEYWORD.test(text)) return text
  if (PRINTABLE_ASCII.test(text)) return JSON.stringify(text)
  // Lone surrogates have no portable encoding.
  return escapeUnprintable(JSON.stringify(wellFormed(text)))
}
