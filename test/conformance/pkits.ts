import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { AdmissionError } from '#shared/errors.ts'
import { findChain, findPolicyChain } from '#shared/signature/sigstore/authority.ts'
import { describeLapse } from '#shared/signature/sigstore/certificate.ts'
import { createCertificateSigner, createTrust } from '#shared/signature/sigstore/trust.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import type { SuiteResult } from '#test/conformance/cel.ts'
import { pemOf } from '#test/fakes/pki.ts'

const ANCHOR = 'TrustAnchorRootCertificate.crt'
const NOW = Date.parse('2026-06-01T00:00:00Z')

interface PkitsPath {
  name: string
  leaf: string
  intermediates: readonly string[]
  /** The suite's answer under its default settings. */
  valid: boolean
  /** The answer of Go's validator, which cosign uses. */
  go: boolean
}

/**
 * The paths of NIST's Public Key Interoperability Test Suite. No invalid path may be accepted, and
 * every valid one that Go accepts must be. A valid path that both refuse is a known deviation.
 */
export async function runPkits(casesDir: string): Promise<SuiteResult> {
  const dir = join(casesDir, 'pkits')
  const lines = readFileSync(join(dir, 'paths.jsonl'), 'utf8').trim().split('\n')
  const paths = lines.map((line): PkitsPath => JSON.parse(line))
  const failures: { id: string; expected: string; got: string }[] = []
  const accepted: PkitsPath[] = []
  let known = 0
  for (const path of paths) {
    const answers = await verifyPath(join(dir, 'certs'), path)
    const count = answers.filter((answer) => answer === 'accepted').length
    if (count > 0) accepted.push(path)
    if (count === (path.valid ? answers.length : 0)) continue
    if (count === 0 && !path.go) known++
    else {
      const expected = path.valid ? 'accepted' : 'refused'
      failures.push({ id: path.name, expected, got: answers.join('; ') })
    }
  }
  const tally = (isValid: boolean) => {
    const count = (all: readonly PkitsPath[]) => all.filter(({ valid }) => valid === isValid).length
    return `${count(accepted)} of ${count(paths)} ${isValid ? 'valid' : 'invalid'} paths`
  }
  const failed = failures.length
  const notes = [`accepted ${tally(true)} and ${tally(false)}`]
  return { passed: paths.length - failed - known, failed, known, skipped: 0, failures, notes }
}

/**
 * The answers with the anchor as a policy's `certChain` and as a keyless root. The leaves are not
 * made for code signing, and some are CAs, so only their validity period is checked.
 */
async function verifyPath(dir: string, path: PkitsPath): Promise<string[]> {
  const read = (file: string) => new Uint8Array(readFileSync(join(dir, file)))
  const anchor = pemOf({ der: read(ANCHOR) })
  const signer = await createCertificateSigner({ chain: anchor })
  const roots = await createTrust({ roots: anchor, ignoreTlog: true, ignoreSct: true })
  try {
    const leaf = parseCertificate(read(path.leaf))
    const lapse = describeLapse(leaf, NOW)
    if (lapse !== undefined) return [lapse]
    const untrusted = path.intermediates.map((file) => parseCertificate(read(file)))
    const signed = { signing: { times: [NOW] }, untrusted }
    const results = await Promise.all([
      findPolicyChain(leaf, signer, signed),
      ...roots.map((root) => findChain(leaf, root, signed)),
    ])
    return results.map((each) => (each.status === 'found' ? 'accepted' : each.reason))
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return [thrown.message]
    throw thrown
  }
}
