import type { CheckedExpression } from '../../cel/types.ts'
import { expiryNote } from '../../signature/sigstore/attestor.ts'
import { Dependencies } from '../analysis/dependencies.ts'
import { type CosignSpec, isGiven } from '../document/attestors.ts'
import { listExpressions } from '../document/expressions.ts'
import type { PolicySpec } from '../document/schema.ts'
import { addNote, type Diagnostics, formatPath, type Path } from '../document/shape.ts'
import type { CompiledPolicy } from '../types.ts'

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

function* notesOf(cosign: CosignSpec): Generator<[Path, string]> {
  const { ctlog = {}, keyless, certificate, tuf, trustedRoot } = cosign
  if (ctlog.url !== undefined && ctlog.insecureIgnoreTlog !== true) {
    yield [
      ['ctlog', 'url'],
      'the log is not queried: a signature must include its log entry; Kyverno would search this log for one',
    ]
  }
  for (const [index, identity] of (keyless?.identities ?? []).entries()) {
    for (const field of ['issuer', 'subject'] as const) {
      if (!identity[field]?.includes('*')) continue
      yield [
        ['keyless', 'identities', index, field],
        `${field} is compared exactly, so its * is no wildcard and matches only a *: use ${field}RegExp for a pattern`,
      ]
    }
  }
  if (keyless?.roots !== undefined) {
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
      `the trusted root is that of trustedRoot.${trustedRoot?.value === undefined ? 'expression' : 'value'}, so that this is not used`,
    ]
  }
}
