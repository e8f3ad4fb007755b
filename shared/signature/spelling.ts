import { type Bytes, fromBase64 } from '../bytes.ts'
import { isJsonObject, type JsonValue } from '../json.ts'

// Protocol Buffers and DSSE allow further spellings than the one that signers write. Countersign
// verifies only that one, so that a document cannot be read in two ways. These functions tell the
// other spellings from damage.

/** Decodes base64 in either alphabet, with or without padding and line breaks. */
export function fromAnyBase64(text: string): Bytes | undefined {
  const digits = text.replace(/[\r\n]/g, '').replace(/==?$/, '')
  const standard = digits.replaceAll('-', '+').replaceAll('_', '/')
  return fromBase64(standard + '='.repeat((4 - (standard.length % 4)) % 4))
}

/** Says that a Sigstore bundle names its fields in snake_case, or returns undefined if it does not. */
export function describeFieldNames(bundle: JsonValue): string | undefined {
  const name = findSnakeCaseName(bundle)
  return name && `bundle has the field "${name}", expected names in camelCase`
}

function findSnakeCaseName(value: JsonValue | undefined): string | undefined {
  const members = Array.isArray(value) || isJsonObject(value) ? Object.entries(value) : []
  for (const [name, member] of members) {
    const found = /^[a-z0-9]{1,20}_[a-z0-9_]{1,40}$/.test(name) ? name : findSnakeCaseName(member)
    if (found !== undefined) return found
  }
  return undefined
}
