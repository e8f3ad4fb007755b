import { type Command, Option } from 'commander'
import type { Io } from '#cli/common/io.ts'
import { readText } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isReference } from '#shared/image/reference.ts'
import { cosignAttestor, type TrustSources } from '#shared/policy/compile/cosign.ts'
import type { CosignSpec } from '#shared/policy/document/attestors.ts'
import { type KmsSettings, resolveKeyReference } from '#shared/signature/keys/kms-reference.ts'
import type { Attestor } from '#shared/signature/types.ts'

/** Options that specify a signer without a policy, named as in `cosign verify`. */
export interface SignerOptions {
  key?: string
  certificateIdentity?: string
  certificateIdentityRegexp?: string
  certificateOidcIssuer?: string
  certificateOidcIssuerRegexp?: string
  certificate?: string
  certificateChain?: string
  trustedRoot?: string
  insecureIgnoreTlog?: true
  insecureIgnoreSct?: true
  annotation?: string[]
  annotations?: string[]
  signatureRepository?: string
}

/** The command with these options added. */
export function withSignerOptions(command: Command): Command {
  return command
    .option(
      '--key <file|reference>',
      'verify with this key instead of a policy: a PEM public key, or a reference (awskms://, azurekms://, gcpkms://, hashivault://)',
    )
    .option(
      '--certificate-identity <name>',
      'keyless: a subject alternative name of the certificate, matched exactly',
    )
    .option(
      '--certificate-identity-regexp <regexp>',
      'keyless: an RE2 pattern for the subject alternative name; unanchored unless you write ^…$',
    )
    .option('--certificate-oidc-issuer <url>', 'keyless: the OIDC issuer, matched exactly')
    .option(
      '--certificate-oidc-issuer-regexp <regexp>',
      'keyless: an RE2 pattern for the OIDC issuer',
    )
    .option('--certificate <file>', "PEM of the signer's certificate, from your own CA")
    .option('--certificate-chain <file>', 'PEM of the intermediate and root certificates')
    .option(
      '--trusted-root <file>',
      "the Sigstore trusted root (default for identities: $COUNTERSIGN_TRUSTED_ROOT, then Sigstore's public-good instance; for keys and certificates: none)",
    )
    .option(
      '--signature-repository <repository>',
      "look for the signer's signatures there (default: $COSIGN_REPOSITORY)",
    )
    .option('--insecure-ignore-tlog', 'do not require a transparency log entry')
    .option('--insecure-ignore-sct', 'do not require a signed certificate timestamp')
    .option('-a, --annotation <key=value...>', 'annotations that the signature must carry')
    .addOption(new Option('--annotations <key=value...>').hideHelp())
}

/** The attestor that the options describe, or undefined when they name no signer. Throws AdmissionError for what is wrong with them. */
export async function toAttestor(
  options: SignerOptions,
  kms: KmsSettings,
  sources: TrustSources,
  env: Io['env'],
): Promise<Attestor | undefined> {
  const { certificate, certificateChain, trustedRoot } = options
  const kinds = [
    options.key !== undefined && 'key',
    isIdentity(options) && 'identity',
    (certificate ?? certificateChain) !== undefined && 'certificate',
  ].filter((kind) => kind !== false)
  const [name, ...more] = kinds
  if (more.length > 0) {
    throw invalid('give only one of --key, --certificate-identity and --certificate')
  }
  if (name === undefined) {
    if (isExtra(options))
      throw invalid(
        '--annotation and --insecure-… need a signer: --key, --certificate-identity or --certificate',
      )
    if (options.signatureRepository !== undefined)
      throw invalid('--signature-repository needs a signer; in a policy, set cosign.source')
    return undefined
  }
  const repository = options.signatureRepository ?? env.COSIGN_REPOSITORY
  if (repository && (!isReference(repository) || /@|:[^/]*$/.test(repository))) {
    const from = options.signatureRepository ? '--signature-repository' : 'COSIGN_REPOSITORY'
    throw invalid(`${from}: expected a repository without tag or digest`)
  }
  const isUnwitnessed = name !== 'identity' && trustedRoot === undefined
  const annotations = annotationsOf([...(options.annotation ?? []), ...(options.annotations ?? [])])
  const cosign: CosignSpec = {
    ...(await signerOf(options, kms)),
    annotations,
    ...(repository && { source: { repository } }),
    ctlog: {
      insecureIgnoreTlog: isUnwitnessed || options.insecureIgnoreTlog === true,
      insecureIgnoreSCT: isUnwitnessed || options.insecureIgnoreSct === true,
    },
  }
  return cosignAttestor({ name, cosign }, [], sources)
}

/** True when the options name a signer, so that no policy is read. */
export function namesSigner(options: SignerOptions): boolean {
  const { key, certificate, certificateChain } = options
  return (key ?? certificate ?? certificateChain) !== undefined || isIdentity(options)
}

function isIdentity(options: SignerOptions): boolean {
  return [
    options.certificateIdentity,
    options.certificateIdentityRegexp,
    options.certificateOidcIssuer,
    options.certificateOidcIssuerRegexp,
  ].some((option) => option !== undefined)
}

/** True if an option is set that only makes sense together with a signer. */
function isExtra({ annotation, annotations, ...options }: SignerOptions): boolean {
  const { insecureIgnoreTlog, insecureIgnoreSct } = options
  return (annotation ?? annotations ?? insecureIgnoreTlog ?? insecureIgnoreSct) !== undefined
}

async function signerOf(
  options: SignerOptions,
  kms: KmsSettings,
): Promise<Pick<CosignSpec, 'key' | 'keyless' | 'certificate'>> {
  const { key, certificate, certificateChain } = options
  if (key !== undefined) return { key: await keyOf(key, kms) }
  if (isIdentity(options)) {
    const identity = {
      ...field('subject', options.certificateIdentity),
      ...field('subjectRegExp', options.certificateIdentityRegexp),
      ...field('issuer', options.certificateOidcIssuer),
      ...field('issuerRegExp', options.certificateOidcIssuerRegexp),
    }
    return { keyless: { identities: [identity] } }
  }
  return {
    certificate: {
      ...(certificate === undefined ? {} : { cert: { value: await pemOf(certificate) } }),
      ...(certificateChain === undefined
        ? {}
        : { certChain: { value: await pemOf(certificateChain) } }),
    },
  }
}

async function keyOf(key: string, kms: KmsSettings): Promise<NonNullable<CosignSpec['key']>> {
  if (!/^[a-z0-9]+:\/\//i.test(key)) {
    const { text } = await readText(key, 'KEY_INVALID')
    // Unlike one in a policy, it has not leaked.
    if (!text.includes('PRIVATE KEY-----')) return { data: text }
    throw invalid(`${key} is a private key; pass the public key`)
  }
  // Fail early if the reference lacks a region or a Vault address.
  resolveKeyReference(key, kms)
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
