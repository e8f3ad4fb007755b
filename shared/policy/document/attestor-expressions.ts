import { isRecord } from '../../json.ts'
import { own, type Path } from './shape.ts'

/** A CEL expression that supplies a string field of an attestor, such as its key. */
export interface AttestorSource {
  /** Relative to the attestor's entry. */
  path: Path
  source: string
  /** The field's name in Kyverno's error messages. */
  gives: string
  /** The path of the result in the attestor draft. */
  at: Path
}

const PLACES: readonly Omit<AttestorSource, 'source'>[] = [
  { path: ['cosign', 'key', 'expression'], gives: 'key', at: ['key', 'data'] },
  { path: ['cosign', 'certificate', 'cert', 'expression'], gives: 'cert', at: ['certificate'] },
  {
    path: ['cosign', 'certificate', 'certChain', 'expression'],
    gives: 'cert chain',
    at: ['chain'],
  },
  { path: ['cosign', 'trustedRoot', 'expression'], gives: 'trustedRoot', at: ['trust', 'root'] },
  { path: ['notary', 'certs', 'expression'], gives: 'notary cert', at: ['certs'] },
  { path: ['notary', 'tsaCerts', 'expression'], gives: 'notary tsa cert', at: ['tsaCerts'] },
]

/** The expressions in one entry of `spec.attestors`, raw or parsed. */
export function attestorSources(entry: unknown): AttestorSource[] {
  const identities = dig(entry, ['cosign', 'keyless', 'identities'])
  const subjects = (Array.isArray(identities) ? identities : []).map((_, index) => ({
    path: ['cosign', 'keyless', 'identities', index, 'subjectExpression'],
    gives: 'subject',
    at: ['identities', index, 'subject'],
  }))
  return [...PLACES, ...subjects].flatMap((place) => {
    const source = dig(entry, place.path)
    return typeof source === 'string' && source.trim() !== '' ? [{ ...place, source }] : []
  })
}

function dig(value: unknown, path: Path): unknown {
  return path.reduce<unknown>((parent, step) => {
    if (typeof step === 'number') return Array.isArray(parent) ? parent[step] : undefined
    return isRecord(parent) ? own(parent, step) : undefined
  }, value)
}
