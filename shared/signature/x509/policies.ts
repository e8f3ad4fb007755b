import { type Bytes, toHex } from '../../bytes.ts'
import { TAG } from '../der.ts'
import { type Certificate, describeCertificate } from './certificate.ts'
import { isSelfIssued } from './chain.ts'
import { CONSTRAINT_OIDS } from './extensions.ts'
import { DerReader, smallInteger } from './reader.ts'
import { type Failure, readExtension } from './support.ts'

/** Policies are compared as the hex of their OID, since those made from a UUID have huge arcs. */
const ANY_POLICY = '551d2000'

/** The certificate count for an absent constraint, which never takes effect. */
const NEVER = Number.POSITIVE_INFINITY

/**
 * Validates the certificate policies of a chain (RFC 5280 section 6.1, as updated by RFC 9618). As
 * in cosign, any policy will do, and the trust anchor's own policy extensions do not count. So only
 * the deepest level of the policy graph matters, and the work is linear in the size of the chain.
 * Throws `UnreadableExtension`.
 */
export function checkPolicies(chain: readonly Certificate[]): Failure | undefined {
  const path = chain.slice(0, -1).reverse()
  const mapper = path
    .slice(0, -1)
    .find((each) => readMappings(each).some((pair) => pair.includes(ANY_POLICY)))
  if (mapper !== undefined) {
    const reason = `the policy mappings of ${describeCertificate(mapper)} name anyPolicy, which is not allowed`
    return { status: 'refused', reason }
  }
  const requirer = findRequirer(path)
  const breaker = requirer && findWithoutPolicy(path)
  if (requirer === undefined || breaker === undefined) return undefined
  const reason = `the policy constraints of ${describeCertificate(requirer)} require an explicit policy, but ${describeCertificate(breaker)} has no certificate policy that its issuers allow`
  return { status: 'refused', reason }
}

/** A copy of the certificate that imposes no policy constraints or mappings. */
export function withoutPolicyConstraints(certificate: Certificate): Certificate {
  const values = new Map(certificate.values)
  values.delete(CONSTRAINT_OIDS.policyConstraints)
  values.delete(CONSTRAINT_OIDS.policyMappings)
  return { ...certificate, values }
}

/** The first certificate whose requireExplicitPolicy takes effect by the end of the path. */
function findRequirer(path: readonly Certificate[]): Certificate | undefined {
  return path.find((certificate, at) => {
    const following = path
      .slice(at + 1)
      .filter((each) => each === path.at(-1) || !isSelfIssued(each))
    return readPolicyConstraints(certificate).requireExplicitPolicy <= following.length
  })
}

/** The certificate at which no valid policy is left, or undefined if one reaches the leaf. */
function findWithoutPolicy(path: readonly Certificate[]): Certificate | undefined {
  let expected: ReadonlySet<string> = new Set([ANY_POLICY])
  let untilNoMapping = NEVER
  let untilNoAnyPolicy = NEVER
  for (const [at, certificate] of path.entries()) {
    const isLeaf = at === path.length - 1
    const isRenewal = !isLeaf && isSelfIssued(certificate)
    const valid = matchPolicies(certificate, expected, untilNoAnyPolicy > 0 || isRenewal)
    if (valid.size === 0) return certificate
    if (isLeaf) break
    expected = mapPolicies(certificate, valid, untilNoMapping > 0)
    const step = isRenewal ? 0 : 1
    const { inhibitPolicyMapping } = readPolicyConstraints(certificate)
    untilNoMapping = Math.min(untilNoMapping - step, inhibitPolicyMapping)
    untilNoAnyPolicy = Math.min(untilNoAnyPolicy - step, readInhibitAnyPolicy(certificate))
  }
  return undefined
}

/** The certificate's policies that its issuers expect. */
function matchPolicies(
  certificate: Certificate,
  expected: ReadonlySet<string>,
  allowsAnyPolicy: boolean,
): ReadonlySet<string> {
  const policies = readPolicies(certificate)
  const named = policies.filter(
    (policy) => policy !== ANY_POLICY && (expected.has(policy) || expected.has(ANY_POLICY)),
  )
  return new Set(allowsAnyPolicy && policies.includes(ANY_POLICY) ? [...named, ...expected] : named)
}

/** The policies that the next certificate may have. An inhibited mapping ends its policy. */
function mapPolicies(
  certificate: Certificate,
  valid: ReadonlySet<string>,
  allowsMapping: boolean,
): ReadonlySet<string> {
  const mappings = readMappings(certificate)
  const expected = new Set(valid)
  for (const [from] of mappings) expected.delete(from)
  for (const [from, to] of mappings) if (allowsMapping && valid.has(from)) expected.add(to)
  return expected
}

function readPolicies(certificate: Certificate): readonly string[] {
  const parse = (value: Bytes) => listSequences(value, 'certificatePolicies').map(readPolicy)
  return readExtension(certificate, CONSTRAINT_OIDS.certificatePolicies, parse) ?? []
}

function readMappings(certificate: Certificate): readonly (readonly [string, string])[] {
  const parse = (value: Bytes) =>
    listSequences(value, 'policyMappings').map(
      (pair) => [readPolicy(pair), readPolicy(pair)] as const,
    )
  return readExtension(certificate, CONSTRAINT_OIDS.policyMappings, parse) ?? []
}

/** Each number says how many certificates may follow before its constraint takes effect. */
function readPolicyConstraints(certificate: Certificate) {
  const found = readExtension(certificate, CONSTRAINT_OIDS.policyConstraints, (value) => {
    const reader = DerReader.only(value, 'policyConstraints')
    const fields = [reader.optional(0x80), reader.optional(0x81)]
    reader.end()
    return fields.map((field) => field && smallInteger(field.content, 'policyConstraints'))
  })
  const [requireExplicitPolicy = NEVER, inhibitPolicyMapping = NEVER] = found ?? []
  return { requireExplicitPolicy, inhibitPolicyMapping }
}

function readInhibitAnyPolicy(certificate: Certificate): number {
  const found = readExtension(certificate, CONSTRAINT_OIDS.inhibitAnyPolicy, (value) => {
    const reader = new DerReader(value, 'inhibitAnyPolicy')
    const { content } = reader.next(TAG.integer)
    reader.end()
    return smallInteger(content, 'inhibitAnyPolicy')
  })
  return found ?? NEVER
}

function listSequences(value: Bytes, what: string): DerReader[] {
  const reader = DerReader.only(value, what)
  const items: DerReader[] = []
  while (!reader.done) items.push(reader.enter())
  return items
}

const readPolicy = (reader: DerReader) => toHex(reader.next(TAG.oid).content)
