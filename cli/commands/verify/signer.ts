import { toPredicateType } from '#cli/common/predicate-type.ts'
import { readText } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isReference } from '#shared/image/reference.ts'
import { notaryDraft } from '#shared/policy/compile/attestors.ts'
import { cosignAttestor } from '#shared/policy/compile/cosign.ts'
import type { AttestorFields, CosignSpec } from '#shared/policy/document/attestors.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { resolveKeyReference } from '#shared/signature/keys/kms-reference.ts'
import { createNotaryAttestor } from '#shared/signature/notary/attestor.ts'
import type { Check } from './demands.ts'
import { readNotarySigner } from './notary-signer.ts'
import { downloadPublicKey, readPublicKey } from './public-key.ts'
import type { VerifyRun } from './run.ts'
import { isIdentity, isNotary, type SignerOptions } from './signer-options.ts'

const WORKFLOW_CLAIMS = ['Name', 'Ref', 'Repository', 'Sha', 'Trigger'] as const
const A_SIGNER = 'a signer: --key, --certificate-identity or --certificate'

/** The signer that a command line names, in the terms of a policy. */
export interface LineSigner {
  fields: AttestorFields
  /** As the policy's annotation lists them. Without them, anybody under the Notary roots passes. */
  notaryIdentities?: readonly string[]
  /** The predicate type of the attestation that is verified in place of a signature. */
  type?: string
}

/** Compiles a signer as a policy with the same fields would. Throws AdmissionError. */
export async function toCheck(
  { fields, notaryIdentities, type }: LineSigner,
  loading: LoadOptions,
): Promise<Check> {
  const identities = new Map(notaryIdentities && [[fields.name, notaryIdentities]])
  const attestor = await ('notary' in fields
    ? createNotaryAttestor(notaryDraft(fields, { identities, revocation: undefined }, loading))
    : cosignAttestor(fields, [], loading))
  return { attestor, ...(type !== undefined && { attestation: { name: 'in-toto', intoto: type } }) }
}

/**
 * The signer that the options describe, or undefined when they name no signer.
 * Throws AdmissionError for what is wrong with them, also for an option that would have no effect.
 */
export async function readSigner(
  options: SignerOptions,
  run: VerifyRun,
): Promise<LineSigner | undefined> {
  const name = chooseKind(options)
  refuseUnused(options, name)
  if (name === undefined) return undefined
  if (name === 'notary') return readNotarySigner(options)
  const repository = options.signatureRepository ?? run.io.env.COSIGN_REPOSITORY
  if (repository && (!isReference(repository) || /@|:[^/]*$/.test(repository))) {
    const from = options.signatureRepository ? '--signature-repository' : 'COSIGN_REPOSITORY'
    throw invalid(`${from}: expected a repository without tag or digest`)
  }
  const isUnwitnessed = name !== 'identity' && options.trustedRoot === undefined
  const annotations = annotationsOf([...(options.annotation ?? []), ...(options.annotations ?? [])])
  const cosign: CosignSpec = {
    ...(await signerOf(options, run)),
    annotations,
    ...(repository && { source: { repository } }),
    ctlog: {
      insecureIgnoreTlog: options.insecureIgnoreTlog ?? isUnwitnessed,
      insecureIgnoreSCT: options.insecureIgnoreSct ?? (isUnwitnessed && name === 'certificate'),
    },
  }
  const fields = { name, cosign }
  if (options.type === undefined) return { fields }
  return { fields, type: toPredicateType(options.type, 'leave out --type') }
}

function chooseKind(options: SignerOptions) {
  const { key, certificate, certificateChain } = options
  // Beside an identity, a chain only says who may issue its certificate.
  const chain = isIdentity(options) ? undefined : certificateChain
  const [kind, ...more] = [
    ...(key === undefined ? [] : (['key'] as const)),
    ...(isIdentity(options) ? (['identity'] as const) : []),
    ...((certificate ?? chain) === undefined ? [] : (['certificate'] as const)),
  ]
  if (isNotary(options)) {
    if (kind === undefined) return 'notary'
    throw invalid("give either --notary-root or one of cosign's signers, not both")
  }
  if (more.length > 0)
    throw invalid('give only one of --key, --certificate-identity and --certificate')
  return kind
}

function refuseUnused(options: SignerOptions, kind: ReturnType<typeof chooseKind>): void {
  const { annotation, annotations, insecureIgnoreTlog, insecureIgnoreSct } = options
  if (options.signatureDigestAlgorithm !== undefined && kind !== 'key')
    throw invalid('--signature-digest-algorithm needs --key')
  const [needsIdentity] = [
    ...listWorkflowClaims(options).map(({ flag }) => flag),
    ...(options.caRoots === undefined ? [] : ['--ca-roots']),
  ]
  if (needsIdentity !== undefined && kind !== 'identity')
    throw invalid(`${needsIdentity} needs --certificate-identity or --certificate-identity-regexp`)
  const ofCosign = Object.entries({
    '--type': options.type,
    '--annotation': annotation ?? annotations,
    '--insecure-…': insecureIgnoreTlog ?? insecureIgnoreSct,
    '--signature-repository': options.signatureRepository,
    '--trusted-root': options.trustedRoot,
  }).find(([, value]) => value !== undefined)
  if (kind === 'notary' && ofCosign)
    throw invalid(`${ofCosign[0]} is for cosign's signers, and does not go with --notary-root`)
  if (kind !== undefined) return
  if (options.type !== undefined) throw invalid(`--type needs ${A_SIGNER}`)
  if ((annotation ?? annotations ?? insecureIgnoreTlog ?? insecureIgnoreSct) !== undefined)
    throw invalid(`--annotation and --insecure-… need ${A_SIGNER}`)
  if (options.signatureRepository !== undefined)
    throw invalid('--signature-repository needs a signer; in a policy, set cosign.source')
}

function listWorkflowClaims(options: SignerOptions) {
  return WORKFLOW_CLAIMS.flatMap((claim) => {
    const value = options[`certificateGithubWorkflow${claim}`]
    const flag = `--certificate-github-workflow-${claim.toLowerCase()}`
    return value === undefined ? [] : [{ flag, extension: `githubWorkflow${claim}`, value }]
  })
}

async function signerOf(
  options: SignerOptions,
  run: VerifyRun,
): Promise<Pick<CosignSpec, 'key' | 'keyless' | 'certificate'>> {
  const { key, signatureDigestAlgorithm: hashAlgorithm, certificate, certificateChain } = options
  if (key !== undefined)
    return { key: { ...(await keyOf(key, run)), ...(hashAlgorithm && { hashAlgorithm }) } }
  if (isIdentity(options)) return { keyless: await readKeyless(options) }
  return {
    certificate: {
      ...(certificate === undefined ? {} : { cert: { value: await pemOf(certificate) } }),
      ...(certificateChain === undefined
        ? {}
        : { certChain: { value: await pemOf(certificateChain) } }),
    },
  }
}

async function readKeyless(options: SignerOptions): Promise<NonNullable<CosignSpec['keyless']>> {
  const identity = {
    ...field('issuer', options.certificateOidcIssuer),
    ...field('issuerRegExp', options.certificateOidcIssuerRegexp),
    ...field('subject', options.certificateIdentity),
    ...field('subjectRegExp', options.certificateIdentityRegexp),
  }
  const claims = listWorkflowClaims(options)
  // cosign skips such a check, which a shell variable that is not set would then switch off.
  const empty = claims.find(({ value }) => value === '')
  if (empty) throw invalid(`${empty.flag} is empty: give it a value, or leave it out`)
  const roots = options.caRoots ?? options.certificateChain
  return {
    identities: [identity],
    additionalExtensions: Object.fromEntries(claims.map((each) => [each.extension, each.value])),
    ...(roots === undefined ? {} : { roots: await pemOf(roots) }),
  }
}

async function keyOf(key: string, run: VerifyRun): Promise<NonNullable<CosignSpec['key']>> {
  if (/^https?:\/\//i.test(key)) return { data: await downloadPublicKey(key, run) }
  if (!/^[a-z0-9]+:\/\//i.test(key)) return { data: await readPublicKey(key, run) }
  // Fail early if the reference lacks a region or a Vault address.
  resolveKeyReference(key, run.settings.kms)
  return { kms: key }
}

async function pemOf(file: string): Promise<string> {
  return (await readText(file, 'CONFIG_INVALID')).text
}

function field<K extends string>(name: K, value: string | undefined): { [key in K]?: string } {
  // A computed key widens to string.
  return (value === undefined ? {} : { [name]: value }) as { [key in K]?: string }
}

function annotationsOf(pairs: readonly string[]): Record<string, string> {
  const annotations: Record<string, string> = Object.create(null)
  for (const pair of pairs) {
    const [, key = '', value = ''] = /^([^=]+)=([\s\S]*)$/.exec(pair) ?? []
    if (key === '') throw invalid(`--annotation ${JSON.stringify(pair)}: expected key=value`)
    annotations[key] = value
  }
  return annotations
}

function invalid(reason: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', reason)
}
