import { type EnvVars, kmsFrom, vaultFrom } from '#functions/platform/ports.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { apiHost } from '#shared/image/reference.ts'
import type { ImageReference } from '#shared/image/types.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import type { RegistrySession } from '#shared/registry/types.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import type { KmsSettings } from '#shared/signature/keys/kms-reference.ts'
import { subjectOf } from '#shared/signature/layouts/source.ts'
import type { Attestor, Candidate, Verification } from '#shared/signature/types.ts'
import { createVerifier } from '#shared/signature/verify.ts'

/** An attestor and the policy it is from. */
export interface NamedAttestor {
  policy?: string
  attestor: Attestor
}

/** One attestor's verdict on the image, with every signature examined for it. */
export interface AttestorReport {
  policy?: string
  attestor: string
  /** `PEM`, the reference of a key service, `keyless` or `certificates`. */
  key: string
  status: Verification['status']
  detail: string
  signatures: readonly Candidate[]
}

/** The overall and per-attestor verdicts. `reason` is set if verification could not run. */
export interface ImageReport {
  image: string
  digest?: string
  verdict: Verification['status']
  reason?: string
  attestors: readonly AttestorReport[]
}

export interface ExamineOptions {
  credentials: CredentialsPort
  plainHttp: boolean
  kmsSettings: KmsSettings
  /** Where AWS credentials are looked up first, and the token of Vault. */
  env: EnvVars
  /** One attestor that verifies is enough. */
  any: boolean
  signal: AbortSignal
}

/** Deadline for the whole verification, milliseconds. */
const TIMEOUT_MS = 30_000

/** Verifies every signature of an image against each attestor. Throws only for bad KMS settings. */
export async function examineImage(
  reference: ImageReference,
  attestors: readonly NamedAttestor[],
  options: ExamineOptions,
): Promise<ImageReport> {
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(TIMEOUT_MS)])
  const registry = openRegistry(reference, attestors, options, signal)
  const { env, kmsSettings } = options
  const kms = createKmsKeys({
    port: kmsFrom({ env }),
    vaultPort: vaultFrom({ env }, 'VAULT_TOKEN'),
    now: Date.now,
    ...kmsSettings,
  })
  const verifier = createVerifier({ now: Date.now, kms, thorough: true, revocation: { fetch } })
  try {
    const image = await registry.resolve(reference)
    const context = { cluster: 'command-line', registry, signal }
    const reports = await Promise.all(
      attestors.map(async ({ policy, attestor }) =>
        toAttestorReport(attestor, policy, await verifier.verifyImage(image, attestor, context)),
      ),
    )
    const { digest } = image.descriptor
    return {
      image: reference.text,
      digest,
      verdict: verdictOf(reports, options.any),
      attestors: reports,
    }
  } catch (thrown) {
    const reason = toAdmissionError(thrown, `resolving ${reference.text}`).message
    return { image: reference.text, verdict: 'inconclusive', reason, attestors: [] }
  }
}

function openRegistry(
  reference: ImageReference,
  attestors: readonly NamedAttestor[],
  { credentials, plainHttp }: ExamineOptions,
  signal: AbortSignal,
): RegistrySession {
  const hosts = [apiHost(reference)]
  const sources = attestors.flatMap(({ attestor }) => {
    const { store } = subjectOf({ repository: { host: '', repository: '' }, digest: '' }, attestor)
    return store === undefined ? [] : [store.host]
  })
  // The user named this host, so allow it even if private, and the signature repositories too.
  const allowedHosts = [...hosts, ...sources]
  const addresses = { allowedHosts, plainHttpHosts: plainHttp ? hosts : [] }
  // The user's Docker logins replace the credentials that a policy names.
  const credentialsFor = () => credentials
  return createRegistryClient({
    fetch,
    now: Date.now,
    credentials,
    credentialsFor,
    ...addresses,
  }).session(signal)
}

function toAttestorReport(
  attestor: Attestor,
  policy: string | undefined,
  verification: Verification,
): AttestorReport {
  const { status, candidates } = verification
  return {
    ...(policy === undefined ? {} : { policy }),
    attestor: attestor.name,
    key: keyOf(attestor),
    status,
    detail: detailOf(verification),
    signatures: candidates,
  }
}

/** A label for the attestor's trust anchor. */
function keyOf(attestor: Attestor): string {
  if (attestor.kind === 'cosign-keyless') return 'keyless'
  if (attestor.kind === 'notary' || attestor.kind === 'cosign-certificate') return 'certificates'
  return 'kms' in attestor.key ? attestor.key.kms : 'PEM'
}

function detailOf(verification: Verification): string {
  switch (verification.status) {
    case 'verified':
      return `signed by ${verification.signer}`
    case 'rejected':
      return verification.reason
    case 'inconclusive':
      return `${verification.error.code}: ${verification.error.message}`
  }
}

/** Three-valued AND (OR with `any`): inconclusive only if that could change the verdict. */
function verdictOf(reports: readonly AttestorReport[], any: boolean): Verification['status'] {
  const statuses = reports.map(({ status }) => status)
  const decisive = any ? 'verified' : 'rejected'
  if (statuses.includes(decisive)) return decisive
  if (statuses.includes('inconclusive')) return 'inconclusive'
  return any ? 'rejected' : 'verified'
}
