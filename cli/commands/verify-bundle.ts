import { createPublicKey } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { Command } from 'commander'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { escapeOutput } from '#cli/common/output/terminal.ts'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { verifyDigest } from '#cli/crypto/digest.ts'
import { readText, readToEnd } from '#cli/files/read.ts'
import { type Bytes, fromHex } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_ATTESTATION_BYTES } from '#shared/limits/registry.ts'
import { MAX_TRUSTED_ROOT_BYTES } from '#shared/limits/signature.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import type { Artifact, SigstoreSigner } from '#shared/signature/sigstore/types.ts'
import { verifyBundle } from '#shared/signature/sigstore/verify.ts'

interface VerifyBundleOptions {
  bundle: string
  certificateIdentity?: string
  certificateOidcIssuer?: string
  key?: string
  trustedRoot?: string
}

/** Size limit of the artifact, which is hashed in memory. */
const MAX_ARTIFACT_BYTES = 2 ** 30

/** `countersign verify-bundle`: the verify protocol of the Sigstore client conformance suite. */
export function verifyBundleCommand(cli: Cli): Command {
  return new Command('verify-bundle')
    .description('Verify a Sigstore bundle over a file or digest against a trusted root, offline.')
    .argument('<file|digest>', 'the signed file, or its digest as sha256:<hex>')
    .requiredOption('--bundle <file>', 'the Sigstore bundle, version 0.1 to 0.3')
    .option(
      '--certificate-identity <name>',
      'a subject alternative name of the certificate, matched exactly',
    )
    .option('--certificate-oidc-issuer <url>', 'the OIDC issuer, matched exactly')
    .option('--key <file>', 'a PEM public key instead of an identity')
    .option(
      '--trusted-root <file>',
      "the trusted root (default: $COUNTERSIGN_TRUSTED_ROOT, then Sigstore's public-good instance)",
    )
    .addHelpText('after', HELP)
    .action(
      cli.action('verify-bundle', (artifact: string, options: VerifyBundleOptions) =>
        verify(cli.io, artifact, options),
      ),
    )
}

async function verify(io: Io, named: string, options: VerifyBundleOptions): Promise<ExitCode> {
  const signer = await signerOf(options)
  const rootFile = options.trustedRoot ?? io.env.COUNTERSIGN_TRUSTED_ROOT
  const root = rootFile
    ? await readBytes(rootFile, MAX_TRUSTED_ROOT_BYTES)
    : loadPublicGoodSeed().trustedRoot
  const trust = await loadTrustedRoots(root)
  const bundle = await readBytes(options.bundle, MAX_ATTESTATION_BYTES)
  const artifact = await artifactOf(named)
  const verdict = await verifyBundle(bundle, { artifact, trust, signer, now: Date.now() })
  switch (verdict.status) {
    case 'verified':
      io.out(escapeOutput(io, `verified: ${verdict.signer}\n`))
      return 0
    case 'rejected':
      io.err(escapeOutput(io, `countersign verify-bundle: rejected: ${verdict.reason}\n`))
      return 1
    case 'inconclusive':
      io.err(
        escapeOutput(io, `countersign verify-bundle: inconclusive: ${verdict.error.message}\n`),
      )
      return 1
  }
}

async function signerOf(options: VerifyBundleOptions): Promise<SigstoreSigner> {
  const { key, certificateIdentity: subject, certificateOidcIssuer: issuer } = options
  if (key !== undefined) {
    if (subject !== undefined || issuer !== undefined) {
      throw new CommandError('give either --key or an identity, not both')
    }
    const { text } = await readText(key, 'KEY_INVALID')
    const spki = publicKeyFromPem(text)
    return { key: await importVerifyingKey(spki), spki }
  }
  if (!subject || !issuer) {
    throw new CommandError('give --certificate-identity and --certificate-oidc-issuer, or --key')
  }
  return { identity: await createIdentityMatcher([{ subject, issuer }]) }
}

/** Reads the argument as a `sha256:` digest if it is one, and as a file name otherwise. */
async function artifactOf(named: string): Promise<Artifact> {
  const [, hex] = /^sha256:([0-9a-f]{64})$/.exec(named) ?? []
  const value = hex === undefined ? undefined : fromHex(hex)
  if (value === undefined) return { bytes: await readBytes(named, MAX_ARTIFACT_BYTES) }
  return { digest: { algorithm: 'sha256', value }, verifyDigest: verifyDigestOf }
}

/**
 * Verifies over a precomputed digest, which neither WebCrypto nor node:crypto offers. Impossible
 * for Ed25519, which needs the message itself.
 */
const verifyDigestOf: NonNullable<Extract<Artifact, { digest: unknown }>['verifyDigest']> = (
  publicKey,
  _algorithm,
  digest,
  signature,
) => {
  const key = createPublicKey({ key: Buffer.from(publicKey), format: 'der', type: 'spki' })
  switch (key.asymmetricKeyType) {
    case 'ec':
      return verifyDigest(key, 'ECDSA', digest, signature)
    case 'rsa':
      return verifyDigest(key, 'RSASSA_PKCS1_V1_5', digest, signature)
    default:
      throw new AdmissionError(
        'KEY_INVALID',
        `${key.asymmetricKeyType} signatures need the file itself, not its digest`,
      )
  }
}

async function readBytes(file: string, maxBytes: number): Promise<Bytes> {
  try {
    const { size } = await stat(file)
    if (size > maxBytes) {
      throw new CommandError(`${file} is larger than ${maxBytes} bytes`)
    }
    return new Uint8Array(await readToEnd(file, maxBytes))
  } catch (thrown) {
    if (thrown instanceof AdmissionError) throw thrown
    const reason = thrown instanceof Error ? thrown.message : String(thrown)
    throw new CommandError(`cannot read ${file}: ${reason}`, { cause: thrown })
  }
}

const HELP = `
Nothing is downloaded: without --trusted-root or $COUNTERSIGN_TRUSTED_ROOT, the bundled copy of the
public-good root is used; \`countersign trust\` writes the current one. A signature needs one log
entry, one timestamp and one SCT, as far as the trusted root lists services of that kind.

Exit codes: 0 verified, 1 not verified or inconclusive, 2 bad input. Reasons go to stderr.

Examples:
  $ countersign verify-bundle --bundle app.sigstore.json --trusted-root trusted_root.json \\
      --certificate-identity https://ci.example.com/shop/api/release.yml@refs/heads/main \\
      --certificate-oidc-issuer https://token.actions.githubusercontent.com app.tar.gz
  $ countersign verify-bundle --bundle app.sigstore.json --trusted-root trusted_root.json \\
      --key cosign.pub sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
`
