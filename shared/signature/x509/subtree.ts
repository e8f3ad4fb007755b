import { type Bytes, toHex } from '../../bytes.ts'
import { type DerElement, TAG } from '../der.ts'
import { malformed } from '../untrusted.ts'
import { type Name, type NameAttribute, parseName, printName } from './name.ts'
import { ascii, DerReader, dottedOid } from './reader.ts'

/** A GeneralName, from a certificate's names or from a constraint, prepared for comparison. */
export type ComparableName = {
  /** A constraint applies only to names of its own form. Messages show this text. */
  form: string
  shown: string
} & (
  | { kind: 'dns' | 'uri'; host: string }
  | { kind: 'email'; host: string; mailbox: string | undefined }
  | { kind: 'ip'; bytes: Bytes }
  | { kind: 'directory'; rdns: readonly (readonly NameAttribute[])[] }
  /** `invalid` breaks the syntax of its form. `opaque` may be valid, but is not compared here. */
  | { kind: 'invalid' | 'opaque' }
)

/** A name that a certificate bears, or the base of a subtree in a CA's name constraints. */
type Role = 'name' | 'subtree'

const OPAQUE_FORMS: Readonly<Record<number, string>> = {
  163: 'X.400 address',
  165: 'EDI party name',
  136: 'registered ID',
}

/** Reads a GeneralName (RFC 5280 section 4.2.1.6). Throws `SIGNATURE_MALFORMED`. */
export function readName({ tag, content }: DerElement, role: Role): ComparableName {
  switch (tag) {
    case 0x81:
      return readEmail(ascii(content), role)
    case 0x82:
      return readHost('dns', ascii(content), ascii(content), role)
    case 0x86: {
      const text = ascii(content)
      return readHost('uri', text, role === 'name' ? getUriHost(text) : text, role)
    }
    case 0x87:
      return readAddress(content, role)
    case 0xa4: {
      const name = new DerReader(content, 'directoryName').next(TAG.sequence)
      return readDirectory(parseName(name, 'directoryName'))
    }
    case 0xa0: {
      // Each type of otherName is a form of its own.
      const type = new DerReader(content, 'otherName').next(TAG.oid).content
      return { kind: 'opaque', form: `otherName ${dottedOid(type)}`, shown: '' }
    }
    default: {
      const form = OPAQUE_FORMS[tag]
      if (form === undefined) throw malformed(`a name has the unknown tag 0x${tag.toString(16)}`)
      return { kind: 'opaque', form, shown: '' }
    }
  }
}

/** Reads an email address. A subtree may also be a host, or a domain with a leading dot. */
export function readEmail(shown: string, role: Role): ComparableName {
  const form = 'email address'
  // Quotes and escapes give one mailbox several spellings.
  if (/["\\]/.test(shown)) return { kind: 'opaque', form, shown }
  const at = shown.indexOf('@')
  const mailbox = at < 0 ? undefined : shown.slice(0, at)
  const host = shown.slice(at + 1).toLowerCase()
  const isValid =
    mailbox === undefined
      ? role === 'subtree' && isHost(host, role)
      : mailbox !== '' && isHost(host, 'name')
  return isValid ? { kind: 'email', form, shown, host, mailbox } : { kind: 'invalid', form, shown }
}

/** Reads a distinguished name. Case, spacing and the string type do not count (RFC 4518). */
export function readDirectory(name: Name): ComparableName {
  const fold = ({ type, value }: NameAttribute) => {
    const plain = value.replace(/\p{Default_Ignorable_Code_Point}/gu, '').normalize('NFKC')
    return { type, value: plain.toUpperCase().toLowerCase().replace(/\s+/g, ' ').trim() }
  }
  // The attributes of one relative name are a set.
  const key = ({ type, value }: NameAttribute) => `${type}=${value}`
  const rdns = name.rdns.map((each) => each.map(fold).sort((a, b) => (key(a) < key(b) ? -1 : 1)))
  return { kind: 'directory', form: 'directory name', shown: printName(name), rdns }
}

function readHost(
  kind: 'dns' | 'uri',
  shown: string,
  host: string | undefined,
  role: Role,
): ComparableName {
  const form = kind === 'dns' ? 'DNS name' : 'URI'
  // A URI whose host is an IP address fails every URI constraint (RFC 5280 section 4.2.1.10).
  if (host === undefined || !isHost(host, role) || (kind === 'uri' && /^[\d.]+$/.test(host))) {
    return { kind: 'invalid', form, shown }
  }
  // An escape gives one host several spellings.
  if (kind === 'uri' && host.includes('%')) return { kind: 'opaque', form, shown }
  return { kind, form, shown, host: host.toLowerCase() }
}

/** `URL` is not used, because it repairs and decodes hosts that other readers take literally. */
function getUriHost(uri: string): string | undefined {
  const authority = /^[a-z][a-z\d+.-]*:\/\/([^/?#]*)/i.exec(uri)?.[1]
  return authority && /^(?:[^@\\]*@)?([^:]*)(?::\d*)?$/.exec(authority)?.[1]
}

/** An empty subtree holds every host, and one with a leading dot holds only subdomains. */
function isHost(host: string, role: Role): boolean {
  if (role === 'subtree' && host === '') return true
  const labels = (role === 'subtree' ? host.replace(/^\./, '') : host).split('.')
  return labels.every((label) => /^[!-~]+$/.test(label) && !/[@\\]/.test(label))
}

/** A subtree is an address followed by its mask. */
function readAddress(bytes: Bytes, role: Role): ComparableName {
  const form = 'IP address'
  const size = role === 'name' ? bytes.length : bytes.length / 2
  if (size !== 4 && size !== 16) return { kind: 'invalid', form, shown: toHex(bytes) }
  const address = bytes.subarray(0, size)
  const shown = size === 4 ? address.join('.') : toHex(address).replace(/.{4}(?!$)/g, '$&:')
  if (role === 'name') return { kind: 'ip', form, shown, bytes }
  const mask = [...bytes.subarray(size)].map((byte) => byte.toString(2).padStart(8, '0')).join('')
  if (mask.includes('01')) return { kind: 'invalid', form, shown: toHex(bytes) }
  return { kind: 'ip', form, shown: `${shown}/${mask.lastIndexOf('1') + 1}`, bytes }
}

/** Whether the name is within a subtree of its form. Undefined means that they cannot be compared. */
export function isInSubtree(name: ComparableName, subtree: ComparableName): boolean | undefined {
  if (name.kind === 'dns' && subtree.kind === 'dns') {
    return matchesHost(name.host, subtree.host) || name.host.endsWith(`.${subtree.host}`)
  }
  if (name.kind === 'uri' && subtree.kind === 'uri') return matchesHost(name.host, subtree.host)
  if (name.kind === 'email' && subtree.kind === 'email') {
    const { mailbox = name.mailbox } = subtree
    return mailbox === name.mailbox && matchesHost(name.host, subtree.host)
  }
  if (name.kind === 'ip' && subtree.kind === 'ip') return isInRange(name.bytes, subtree.bytes)
  if (name.kind === 'directory' && subtree.kind === 'directory') {
    return startsWith(name.rdns, subtree.rdns)
  }
  return undefined
}

/** True when a wildcard name such as `*.example.com` also stands for the subtree's own host. */
export function coversSubtree(name: ComparableName, subtree: ComparableName): boolean {
  if (name.kind !== 'dns' || subtree.kind !== 'dns' || !name.host.startsWith('*.')) return false
  return subtree.host.replace(/^[^.]+/, '*') === name.host
}

/** True for an email address or URI on a subdomain of the subtree's host. Go takes that as within. */
export function isOnSubdomain(name: ComparableName, subtree: ComparableName): boolean {
  if (subtree.kind !== 'uri' && (subtree.kind !== 'email' || subtree.mailbox !== undefined))
    return false
  return 'host' in name && name.host.endsWith(`.${subtree.host}`)
}

function matchesHost(host: string, base: string): boolean {
  return base === '' || (base.startsWith('.') ? host.endsWith(base) : host === base)
}

function isInRange(address: Bytes, range: Bytes): boolean {
  const size = address.length
  if (range.length !== 2 * size) return false
  return address.every((byte, at) => ((byte ^ (range[at] ?? 0)) & (range[size + at] ?? 0)) === 0)
}

type RelativeNames = readonly (readonly NameAttribute[])[]

function startsWith(name: RelativeNames, base: RelativeNames): boolean | undefined {
  let isCertain = true
  for (const [depth, attributes] of base.entries()) {
    if (name[depth]?.length !== attributes.length) return false
    for (const [at, expected] of attributes.entries()) {
      const found = name[depth]?.[at]
      if (found?.type !== expected.type) return false
      if (found.value === expected.value) continue
      // `parseName` gives old string types as `#` and hex, which may spell the same text.
      if (!found.value.startsWith('#') && !expected.value.startsWith('#')) return false
      isCertain = false
    }
  }
  return isCertain || undefined
}
