import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { toPem } from '#cli/crypto/pem.ts'
import type { Attached } from '#cli/signing/attach.ts'
import { utf8 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { readIdentity } from '#shared/signature/sigstore/fulcio.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import type { Expectation } from '#shared/signature/sigstore/types.ts'
import { certificatesFromPem } from '#shared/signature/x509/pem.ts'
import type { Claim } from './claim.ts'
import type { SigningSubject } from './images.ts'
import type { SigningKey } from './key.ts'
import { signAsBundle, signAsLayer } from './layouts.ts'
import type { SigningOptions } from './options.ts'
import type { IdentitySource } from './sigstore/identity.ts'
import type { SigstoreInstance } from './sigstore/instance.ts'
import { createLogWitness } from './sigstore/rekor.ts'
import { createCertifiedSigner, createPlainSigner } from './sigstore/signer.ts'

/** The settings shared by all images of a run. */
export interface SigningPlan {
  claim: Claim
  key: SigningKey
  /** Set for keyless signing. */
  token: IdentitySource | undefined
  instance: SigstoreInstance
  layout: SigningOptions['layout']
}

export interface PushedSignature extends Attached {
  /** The identity that a keyless policy must match. */
  identity?: { subject: string; issuer: string }
  logEntries: readonly { url: string; logIndex: string }[]
}

/**
 * A function that signs one manifest and pushes the signature. With a trusted root, one that does
 * not verify is not pushed. Throws `CommandError` if key, layout and log do not go together.
 */
export async function createSigning(
  io: Io,
  plan: SigningPlan,
): Promise<(subject: SigningSubject) => Promise<PushedSignature>> {
  const { claim, key, token, instance, layout } = plan
  refuseUnloggable(plan)
  const { fulcio, timestampAuthorities } = instance
  const signatory = {
    signer:
      token && fulcio
        ? createCertifiedSigner(key, fulcio, token, io.signal)
        : createPlainSigner(key),
    hint: key.hint,
    logs: instance.logs.map((log) => createLogWitness(log, key, io.signal)),
    timestampAuthorities,
    signal: io.signal,
  }
  const expected = await getExpectation(plan)
  const sign = layout === 'tag' ? signAsLayer : signAsBundle
  return async (subject) => {
    // Nothing has been written yet, so a signal may end the process at once.
    const made = await io.killable(() => sign(subject, claim, signatory))
    const verdict = expected && (await made.verify({ ...expected, now: Date.now() }))
    if (verdict !== undefined && verdict.status !== 'verified') {
      const reason = verdict.status === 'rejected' ? verdict.reason : verdict.error.message
      const message = `the signature does not verify under the trusted root, and was not pushed: ${reason}`
      throw new AdmissionError('SIGNATURE_MALFORMED', message)
    }
    return {
      ...(made.certificate && { identity: identityIn(made.certificate) }),
      logEntries: instance.logs.map(({ url }, at) => ({
        url,
        logIndex: made.logIndexes[at] ?? '',
      })),
      ...(await made.attach()),
    }
  }
}

/**
 * Rekor v1 verifies envelopes with SHA-256 only. For a `.sig` payload it receives only the SHA-256
 * digest, which it accepts for P-256 and RSA keys.
 */
function refuseUnloggable({ claim, key, instance, layout }: SigningPlan): void {
  if (key.isPss && instance.logs.length > 0) {
    throw badInput('Rekor does not support RSA keys that sign with PSS: use a P-256 key, or no log')
  }
  if (!instance.logs.some(({ version }) => version === 1)) return
  if (key.name.startsWith('RSA') && key.hash !== 'sha256') {
    throw badInput(
      `Rekor does not support RSA keys that sign with ${key.hash}: use a P-256 key, or no log`,
    )
  }
  if (key.hash !== 'sha256') {
    throw badInput(
      `Rekor v1 does not support ${key.name} keys from KMS: use Rekor v2, or a P-256 or RSA key`,
    )
  }
  if (layout === 'tag' && claim.command === 'sign' && !/^(ECDSA P-256|RSA )/.test(key.name)) {
    throw badInput(
      `with --layout tag, a signature by this ${key.name} key cannot be recorded in Rekor: use --layout bundle`,
    )
  }
}

/** Every log that was used must be in the trusted root. Any identity is accepted: it is our own. */
async function getExpectation({
  key,
  token,
  instance: { trustedRoot, logs, timestampAuthorities },
}: SigningPlan): Promise<Omit<Expectation, 'now'> | undefined> {
  if (trustedRoot === undefined) return undefined
  const times = timestampAuthorities.length + logs.filter(({ version }) => version === 1).length
  const { spki, hash: hashAlgorithm } = key
  return {
    trust: await loadTrustedRoots(utf8(trustedRoot), { logs: logs.length, times }),
    signer: token
      ? { identity: () => ({ isMatch: true }) }
      : { key: key.verifying, spki, hashAlgorithm },
  }
}

function identityIn(der: Uint8Array): { subject: string; issuer: string } {
  const [found] = certificatesFromPem(toPem('CERTIFICATE', der)).map(readIdentity)
  return { subject: found?.names[0] ?? '', issuer: found?.issuer ?? '' }
}
