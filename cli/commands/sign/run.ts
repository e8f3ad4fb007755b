import { refuseInterrupted } from '#cli/common/errors.ts'
import { refuseStdinTwice } from '#cli/common/input.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { OCI_EMPTY } from '#cli/signing/attach.ts'
import { pushBlob } from '#cli/signing/push.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import type { Claim } from './claim.ts'
import { Images, pinnedOf, type SigningSubject } from './images.ts'
import { openKey } from './key.ts'
import { signerLogins } from './logins.ts'
import type { SigningOptions } from './options.ts'
import { readPlainHttpHosts } from './plain-http.ts'
import { isSignedAlready } from './repeated.ts'
import { hintOf, SigningReport } from './report.ts'
import { refuseSecretArguments } from './secrets.ts'
import { createSigning, type PushedSignature, type SigningPlan } from './signing.ts'
import { agreesToPublish } from './sigstore/consent.ts'
import { tokenSourceOf } from './sigstore/identity.ts'
import { instanceOf, isWitnessed } from './sigstore/instance.ts'
import { ephemeralKey } from './sigstore/signer.ts'

export { attestationClaim, signatureClaim } from './claim.ts'

/** Runs `sign` or `attest`. Throws for an error that comes before the first signature. */
export async function signImages(
  io: Io,
  named: readonly string[],
  options: SigningOptions & { predicate?: string },
  readClaim: () => Promise<Claim>,
): Promise<ExitCode> {
  const { predicate, key, passwordFile, identityTokenFile, oidcClientSecretFile } = options
  refuseSecretArguments(options)
  refuseStdinTwice([predicate, key, passwordFile, identityTokenFile, oidcClientSecretFile])
  try {
    return await signAll(io, named, options, await readClaim())
  } catch (cause) {
    refuseInterrupted(io.signal)
    if (!(cause instanceof AdmissionError) || hintOf(cause.message) === '') throw cause
    throw new AdmissionError(cause.code, `${cause.message}${hintOf(cause.message)}`, { cause })
  }
}

/**
 * Log entries are permanent, so everything is checked for all images before signing: the options,
 * the key, that the images exist, and push permission.
 */
async function signAll(
  io: Io,
  named: readonly string[],
  options: SigningOptions,
  claim: Claim,
): Promise<ExitCode> {
  const report = new SigningReport(io, claim)
  const note = (text: string) => report.note(text)
  const plainHttp = [...(options.plainHttp ?? []), ...(await readPlainHttpHosts(options, note))]
  const images = new Images(io, named, { ...options, plainHttp }, await signerLogins(io, note))
  const plan = await planOf(io, claim, options)
  const sign = await createSigning(io, plan)
  const resolved = await images.resolve()

  // An index comes after its images, so that it is signed only if all of them are.
  const all = resolved.flatMap(({ subject, below }) => [...below, subject])
  const repeats = isWitnessed(plan.instance) ? undefined : claim.repeats
  const open: SigningSubject[] = []
  for (const subject of new Map(all.map((each) => [pinnedOf(each), each])).values()) {
    if (repeats && (await isSignedAlready(subject, { ...plan, ...repeats }, images.session()))) {
      report.record(subject, { status: 'unchanged' })
    } else {
      open.push(subject)
    }
  }
  if (!(await agreesToPublish(io, plan.instance, claim, options))) {
    report.note('nothing was published')
    return 1
  }
  for (const target of new Set(open.map((subject) => subject.target))) {
    await pushBlob(target, OCI_EMPTY.bytes)
  }

  await signEach(open, sign, report, io.signal)
  if (report.has('signed') && !isWitnessed(plan.instance)) {
    io.err('  not recorded in a transparency log, so policies need ctlog.insecureIgnoreTlog\n')
  }
  report.print(resolved, options)
  return report.has('failed') ? 2 : 0
}

async function planOf(io: Io, claim: Claim, options: SigningOptions): Promise<SigningPlan> {
  const { key, layout } = options
  const tokenAt = key === undefined ? tokenSourceOf(io, options) : undefined
  const instance = await instanceOf(io, options)
  return {
    claim,
    layout,
    instance,
    token: tokenAt?.(instance.oidc),
    key: await (key === undefined ? ephemeralKey() : openKey(io, key, options, instance.logs)),
  }
}

/** Signs in order until the first error, then checks that shared tags still list the signatures. */
async function signEach(
  subjects: readonly SigningSubject[],
  sign: (subject: SigningSubject) => Promise<PushedSignature>,
  report: SigningReport,
  signal: AbortSignal,
): Promise<void> {
  const fail = (subject: SigningSubject, thrown: unknown) => {
    const reason = signal.aborted ? 'interrupted' : toAdmissionError(thrown, 'signing').message
    report.record(subject, { status: 'failed', reason })
  }
  const pushed = new Map<SigningSubject, PushedSignature>()
  for (const subject of subjects) {
    const signature = await sign(subject).catch((thrown: unknown) => fail(subject, thrown))
    if (!signature) break
    report.record(subject, { status: 'signed', signature })
    pushed.set(subject, signature)
  }
  for (const [subject, { tag }] of pushed) {
    await tag?.settle().catch((thrown: unknown) => fail(subject, thrown))
  }
}
