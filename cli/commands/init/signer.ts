import { CommandError } from '#cli/common/errors.ts'
import {
  explainDeadPattern,
  explainIssuer,
  explainSubject,
  explainWidePattern,
  isAnchored,
  suggestPattern,
} from '#cli/common/identities/mistakes.ts'
import { GITHUB_ISSUER, type Signer } from '#cli/common/sample-policies/init.ts'
import { readText } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { parseKmsReference } from '#shared/signature/keys/kms-reference.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { findRegion, type InitOptions, isOnAws } from './options.ts'

const REFERENCE = /^[a-z][a-z0-9+.-]*:\/\//i
const PATTERN_OPTION = '--certificate-identity-regexp'

/**
 * Returns the key or identity that already signs the team's images, if the options name one.
 * Throws `CommandError` if the options cannot be used.
 */
export async function readSigner(options: InitOptions): Promise<Signer | undefined> {
  const { publicKey, certificateIdentity, certificateIdentityRegexp } = options
  if (publicKey !== undefined) {
    return REFERENCE.test(publicKey)
      ? readKmsReference(publicKey, options)
      : await readKeyFile(publicKey)
  }
  if (certificateIdentity !== undefined) return readIdentity(certificateIdentity, options)
  if (certificateIdentityRegexp !== undefined)
    return readIdentityPattern(certificateIdentityRegexp, options)
  if (options.certificateOidcIssuer === undefined) return undefined
  throw invalidValue(
    '--certificate-oidc-issuer',
    'an issuer alone would trust all of its users. Add --certificate-identity or --certificate-identity-regexp',
  )
}

async function readKeyFile(file: string): Promise<Signer> {
  const { text } = await checkValue('--public-key', () => readText(file, 'KEY_INVALID'))
  if (text.includes('PRIVATE KEY')) {
    throw invalidValue(
      '--public-key',
      `${file} is a private key, which must not go into a policy. Give the public key, which \`cosign public-key --key ${file}\` prints`,
    )
  }
  await checkValue('--public-key', () => importVerifyingKey(publicKeyFromPem(text)))
  // The key becomes a YAML block, in which every line needs the same indentation.
  return { publicKey: text.trim().replaceAll(/\s*[\r\n]\s*/g, '\n') }
}

async function readKmsReference(kmsKey: string, options: InitOptions): Promise<Signer> {
  const reference = await checkValue('--public-key', () => parseKmsReference(kmsKey))
  if (!('keyId' in reference) || reference.endpoint !== undefined) {
    throw invalidValue(
      '--public-key',
      `the functions would need further settings to reach this key service. Run \`cosign public-key --key ${kmsKey} > cosign.pub\` and give that file. To use the reference later, see docs/guides/keys.md`,
    )
  }
  const takesRegion = options.target === undefined || isOnAws(options.target)
  if (reference.region === undefined && !(takesRegion && findRegion(options) !== undefined)) {
    throw invalidValue(
      '--public-key',
      `the key's region is not known. Name the key by its ARN, as in awskms:///arn:aws:kms:…${takesRegion ? ', or add --region' : ''}`,
    )
  }
  return { kmsKey }
}

function readIdentity(subject: string, options: InitOptions): Signer {
  const issuer = readIssuer(options)
  if (!/^[^\s*]+$/.test(subject)) {
    throw invalidValue(
      '--certificate-identity',
      'expected one exact name, without spaces or *. For a pattern, use --certificate-identity-regexp',
    )
  }
  const mistake = explainSubject(issuer, subject, PATTERN_OPTION)
  if (mistake !== undefined) throw invalidValue('--certificate-identity', mistake)
  return { identity: { issuer, subject } }
}

async function readIdentityPattern(pattern: string, options: InitOptions): Promise<Signer> {
  const issuer = readIssuer(options)
  const identity = { issuer, subjectRegExp: pattern }
  if (!isAnchored(pattern)) {
    throw invalidValue(
      PATTERN_OPTION,
      `the pattern is a regular expression that has to describe the whole identity. Start it with ^, end it with $, write .* for any text, and put any | inside parentheses${suggestPattern(issuer, pattern, PATTERN_OPTION)}`,
    )
  }
  await checkValue(PATTERN_OPTION, () => createIdentityMatcher([identity]))
  const mistake =
    explainDeadPattern(issuer, pattern, PATTERN_OPTION) ??
    explainWidePattern([issuer], pattern, PATTERN_OPTION)
  if (mistake !== undefined) throw invalidValue(PATTERN_OPTION, mistake)
  return { identity }
}

function readIssuer({ certificateOidcIssuer: issuer = '' }: InitOptions): string {
  const mistake = explainIssuer(issuer)
  if (mistake === undefined && /^https?:\/\/[^\s*\\$]+$/.test(issuer)) return issuer
  throw invalidValue(
    '--certificate-oidc-issuer',
    mistake ??
      `an identity needs the exact URL of its issuer. For GitHub Actions, give ${GITHUB_ISSUER}`,
  )
}

/** Runs a check that the policy's loader would run, and reports its error for the option. */
async function checkValue<T>(option: string, check: () => T | Promise<T>): Promise<T> {
  try {
    return await check()
  } catch (thrown) {
    throw thrown instanceof AdmissionError ? invalidValue(option, thrown.message) : thrown
  }
}

function invalidValue(option: string, message: string): CommandError {
  return new CommandError(`invalid value for ${option}`, { errors: [{ path: option, message }] })
}
