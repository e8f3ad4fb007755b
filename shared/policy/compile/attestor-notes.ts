import type { CheckedExpression } from '../../cel/types.ts'
import { hasSigningProfiles } from '../../signature/notary/attestor.ts'
import type { RevocationMode } from '../../signature/revocation/types.ts'
import { expiryNote } from '../../signature/sigstore/attestor.ts'
import { advisePattern } from '../analysis/identity-wildcards.ts'
import { Dependencies } from '../dependencies.ts'
import { NOTARY_REVOCATION } from '../document/annotations.ts'
import { type CosignSpec, isGiven } from '../document/attestors.ts'
import { listExpressions } from '../document/expressions.ts'
import type { PolicySpec } from '../document/schema.ts'
import { addNote, type Diagnostics, formatPath, type Path } from '../document/shape.ts'
import { type CompiledPolicy, getDraft } from '../types.ts'

/**
 * Warns of attestor settings that are valid but weaker than they look, or that differ from Kyverno.
 * `compiled` holds the checked expressions by path.
 */
export function addAttestorNotes(
  spec: PolicySpec,
  path: Path,
  compiled: ReadonlyMap<string, CheckedExpression>,
  notes: Diagnostics,
): void {
  for (const [index, attestor] of spec.attestors.entries()) {
    if (!('cosign' in attestor)) continue
    for (const [field, message] of notesOf(attestor.cosign)) {
      addNote(notes, [...path, 'attestors', index, 'cosign', ...field], message)
    }
  }
  addRequesterControlNotes(spec, path, compiled, notes)
}

/** Warns of pinned certificates that are not valid at `now`, in epoch milliseconds. */
export function addExpiryNotes(
  { attestors }: CompiledPolicy,
  now: number,
  path: Path,
  notes: Diagnostics,
): void {
  for (const [index, attestor] of attestors.entries()) {
    const note = attestor.kind === 'unresolved' ? undefined : expiryNote(attestor, now)
    if (note === undefined) continue
    addNote(notes, [...path, 'attestors', index, 'cosign', 'certificate', 'cert', 'value'], note)
  }
}

/** Warns of notary attestors that check revocation less, or more, than their author may think. */
export function addRevocationNotes(
  { attestors }: CompiledPolicy,
  annotated: RevocationMode | undefined,
  path: Path,
  notes: Diagnostics,
): void {
  for (const [index, draft] of attestors.map(getDraft).entries()) {
    if (draft.kind !== 'notary') continue
    const add = (message: string) =>
      addNote(notes, [...path, 'attestors', index, 'notary'], message)
    if (!hasSigningProfiles(draft)) {
      if (draft.revocation !== undefined) continue
      add(
        `certificate revocation is not checked, unlike in Kyverno; to check OCSP and CRLs, set annotation ${NOTARY_REVOCATION}: strict, or revocation.mode in the config`,
      )
    } else if (annotated === 'skip') {
      add(
        `signatures that AWS Signer has revoked are accepted; to ask it, remove annotation ${NOTARY_REVOCATION}`,
      )
    } else if (annotated === 'softfail') {
      add('softfail does not apply to AWS Signer: if it cannot be asked, the image is not verified')
    }
  }
}

/** CEL variables whose content the requester controls. */
const REQUESTER_CONTROLLED = ['object', 'oldObject', 'request', 'images']

/** Warns of attestor expressions that depend on the request. */
function addRequesterControlNotes(
  spec: PolicySpec,
  path: Path,
  compiled: ReadonlyMap<string, CheckedExpression>,
  notes: Diagnostics,
): void {
  const dependencies = new Dependencies(REQUESTER_CONTROLLED)
  for (const { role, name, path: where } of listExpressions(spec, path)) {
    const ast = compiled.get(formatPath(where))?.ast
    if (ast === undefined) continue
    if (name !== undefined) dependencies.variable(name, ast)
    const chosen = role === 'attestor' ? [...dependencies.of(ast)] : []
    if (chosen.length === 0) continue
    addNote(
      notes,
      where,
      `this reads ${chosen.join(' and ')}: the requester can influence which signer is trusted, and could choose their own key`,
    )
  }
}

/** Sigstore's own log. Cosign always stores its entries with the signature, so no query is missed. */
const PUBLIC_LOG = /^https:\/\/rekor\.sigstore\.dev\/?$/

function* notesOf(cosign: CosignSpec): Generator<[Path, string]> {
  const { ctlog = {}, keyless, certificate, tuf, trustedRoot } = cosign
  if (ctlog.url !== undefined && !PUBLIC_LOG.test(ctlog.url) && ctlog.insecureIgnoreTlog !== true) {
    yield [
      ['ctlog', 'url'],
      'the log is not queried: a signature must include its log entry; Kyverno would search this log for one',
    ]
  }
  for (const [index, identity] of (keyless?.identities ?? []).entries()) {
    for (const field of ['issuer', 'subject'] as const) {
      const text = identity[field]
      if (!text?.includes('*')) continue
      yield [
        ['keyless', 'identities', index, field],
        `${field} is compared exactly, so its * is not a wildcard: for a pattern, replace it with ${field}RegExp${advisePattern(text)}`,
      ]
    }
  }
  if (keyless?.roots !== undefined && (tuf !== undefined || isGiven(trustedRoot))) {
    yield [
      ['keyless', 'roots'],
      'these replace the certificate authorities of the trusted root; Kyverno ignores them when a trusted root is set',
    ]
  }
  if (isGiven(certificate?.cert) && !isGiven(certificate?.certChain)) {
    yield [
      ['certificate', 'cert'],
      'without certChain only the key of the certificate is checked, not its expiry or issuer',
    ]
  }
  if (tuf !== undefined && isGiven(trustedRoot)) {
    yield [
      ['tuf'],
      `this field is not used, because the trusted root comes from trustedRoot.${trustedRoot?.value === undefined ? 'expression' : 'value'}`,
    ]
  }
}
