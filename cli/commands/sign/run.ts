import { refuseInterrupted } from '#cli/common/errors.ts'
import { refuseStdinTwice } from '#cli/common/input.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { loadDockerCredentials, oncePerHost } from '#cli/common/logins/credential-helpers.ts'
import { checkConfig } from '#cli/config/files.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { OCI_EMPTY } from '#cli/signing/attach.ts'
import { pushBlob } from '#cli/signing/push.ts'
import { createKms } from '#functions/adapters/ports.ts'
import { findEcrApi } from '#functions/adapters/registry-credentials/hosts.ts'
import { Cache } from '#shared/cache.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import type { RegistrySession } from '#shared/registry/types.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import type { VerifyingKey } from '#shared/signature/keys/key.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import type { Claim } from './claim.ts'
import { formatPinned, Images, type SigningSubject } from './images.ts'
import { openKey, type SigningKey, warnOfCurve } from './key.ts'
import type { SigningOptions } from './options.ts'
import { addHint, SigningReport } from './report.ts'
import { refuseSecretArguments } from './secrets.ts'
import { createSigning, type PushedSignature, type SigningPlan } from './signing.ts'
import { findTokenSource } from './sigstore/identity.ts'
import { confirmPublishing, isWitnessed, resolveInstance } from './sigstore/instance.ts'
import { createEphemeralKey } from './sigstore/signer.ts'

export { createAttestationClaim, createSignatureClaim } from './claim.ts'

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
    if (!(cause instanceof AdmissionError) || addHint(cause) === cause.message) throw cause
    throw new AdmissionError(cause.code, addHint(cause), { cause })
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
  const registries = await readRegistries(options, note)
  const plainHttp = [...(options.plainHttp ?? []), ...(registries?.plainHttp ?? [])]
  const images = new Images(
    io,
    named,
    { ...options, plainHttp, noReferrersApi: registries?.noReferrersApi },
    await loadSignerCredentials(io, note),
  )
  const plan = await createPlan(io, claim, options)
  const sign = await createSigning(io, plan)
  const resolved = await images.resolve()

  // An index comes after its images, so that it is signed only if all of them are.
  const all = resolved.flatMap(({ subject, below }) => [...below, subject])
  const repeats = isWitnessed(plan.instance) ? undefined : claim.repeats
  const open: SigningSubject[] = []
  for (const subject of new Map(all.map((each) => [formatPinned(each), each])).values()) {
    if (repeats && (await isSignedAlready(subject, { ...plan, ...repeats }, images.session()))) {
      report.record(subject, { status: 'unchanged' })
    } else {
      open.push(subject)
    }
  }
  if (!(await confirmPublishing(io, plan.instance, claim, options))) {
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
  const warning = report.has('signed') && warnOfCurve(plan.key)
  if (warning) io.err(`  ${warning}\n`)
  report.print(resolved, options)
  return report.has('failed') ? 2 : 0
}

async function createPlan(io: Io, claim: Claim, options: SigningOptions): Promise<SigningPlan> {
  const { key, layout } = options
  const tokenAt = key === undefined ? findTokenSource(io, options) : undefined
  const instance = await resolveInstance(io, options)
  return {
    claim,
    layout,
    instance,
    token: tokenAt?.(instance.oidc),
    key: await (key === undefined
      ? createEphemeralKey()
      : openKey(io, key, options, instance.logs)),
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

/** Uses Docker's credentials, and for ECR falls back to the available AWS credentials. */
async function loadSignerCredentials(
  io: Io,
  note: (text: string) => void,
): Promise<CredentialsPort> {
  const docker = await loadDockerCredentials(io, note)
  const amazon = oncePerHost(async (host) => {
    const api = findEcrApi(host)
    if (api === undefined) return undefined
    const { getAmazonCredentials } = await import(
      '#functions/adapters/registry-credentials/amazon.ts'
    )
    return (await getAmazonCredentials(api, { env: io.env }, io.signal)).credential
  })
  return async (host, repository, signal) =>
    (await docker(host, repository, signal)) ?? amazon(host)
}

/**
 * What the config says about registries, such as which have no TLS. Signing needs nothing else from a config,
 * so an invalid one that the user did not name is skipped with a note, and TLS stays on.
 * Throws `CommandError` for one that was named.
 */
async function readRegistries(
  { config, isNearestConfig }: SigningOptions,
  note: (text: string) => void,
): Promise<Config['registries'] | undefined> {
  if (config === undefined) return undefined
  try {
    return checkConfig(await readYaml(config)).registries
  } catch (thrown) {
    if (!isNearestConfig || !(thrown instanceof AdmissionError)) throw thrown
    note(`${config} is not valid, so its registries.plainHttp is ignored: run countersign lint`)
    return undefined
  }
}

/** A key-based signature that is about to be made, without a log entry or timestamp. */
interface Intended {
  key: SigningKey
  annotations: Record<string, string>
  layout: SigningOptions['layout']
}

/**
 * True if the image already has an equivalent signature in this layout. The real verifier decides,
 * so a forged signature is not accepted. An inconclusive result is false.
 */
async function isSignedAlready(
  { reference, store, descriptor }: SigningSubject,
  { key, annotations, layout }: Intended,
  registry: RegistrySession,
): Promise<boolean> {
  const attestor = await createCosignKeyAttestor({
    name: 'signer',
    data: key.pem,
    hashAlgorithm: key.hash,
    annotations,
  })
  // The public key is at hand, so KMS is never called.
  const kms = createKmsKeys({ port: createKms({ env: {} }), now: Date.now })
  // PEM does not tell the padding, so the verifier is given the imported key.
  const keys = new Cache<VerifyingKey>()
  keys.set(attestor.hash, key.verifying, Number.POSITIVE_INFINITY)
  const { candidates } = await createVerifier({
    now: Date.now,
    kms,
    keys,
    thorough: true,
  }).verifyImage({ reference, repository: store, descriptor }, attestor, {
    cluster: 'command-line',
    registry,
    signal: registry.context.signal,
  })
  return candidates.some(({ source, verified }) => verified && source === layout)
}
