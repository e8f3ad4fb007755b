import { CommandError } from '#cli/common/errors.ts'
import { GITHUB_ISSUER, type Signer } from '#cli/common/sample-policies/init.ts'
import { readText } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { parseKmsReference } from '#shared/signature/keys/kms-reference.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { findRegion, type InitOptions, isOnAws } from './options.ts'

const REFERENCE = /^[a-z][a-z0-9+.-]*:\/\//i
const GITHUB_REPOSITORY = /^https:\/\/github\.com\/([\w.-]+\/[\w.-]+)/
/** Issuers at which anybody can get an account, and how their identities begin before the owner. */
const PUBLIC_ISSUERS = new Map([
  [GITHUB_ISSUER, 'https://github.com/'],
  ['https://gitlab.com', 'https://gitlab.com/'],
  ['https://agent.buildkite.com', 'https://buildkite.com/'],
])
/** Matches a pattern that begins with one owner or a choice of owners, and then requires the slash. */
const OWNER = /^(?:[\w-][\w.-]*|\([\w-][\w.-]*(?:\|[\w-][\w.-]*)*\))\/(?![*?{])/
const GITHUB_WORKFLOW =
  /^https:\/\/github\.com\/[\w.-]+\/[\w.-]+\/\.github\/workflows\/[^@]+@(refs\/.+|[0-9a-f]{40})$/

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
  if (issuer === GITHUB_ISSUER && !GITHUB_WORKFLOW.test(subject)) {
    throw invalidValue(
      '--certificate-identity',
      `GitHub Actions signs as a workflow on a branch or tag, such as ${getWorkflowsUrl(subject)}/release.yaml@refs/heads/main. ${suggestPattern(subject)}`,
    )
  }
  return { identity: { issuer, subject } }
}

async function readIdentityPattern(subjectRegExp: string, options: InitOptions): Promise<Signer> {
  const option = '--certificate-identity-regexp'
  const identity = { issuer: readIssuer(options), subjectRegExp }
  const isGitHub = identity.issuer === GITHUB_ISSUER
  const unescaped = subjectRegExp.replaceAll(/\\([./-])/g, '$1')
  const advice = isGitHub ? `. ${suggestPattern(unescaped.replace(/^\^/, ''))}` : ''
  if (!isAnchored(subjectRegExp)) {
    throw invalidValue(
      option,
      `the pattern has to describe the whole identity. Start it with ^, end it with $, and put any | inside parentheses${advice}`,
    )
  }
  await checkValue(option, () => createIdentityMatcher([identity]))
  const site = PUBLIC_ISSUERS.get(identity.issuer)
  if (site === undefined ? !hasLiteralText(unescaped) : !namesOwner(unescaped, site)) {
    const what =
      site === undefined
        ? 'your domain or account'
        : `the owner of your repositories, as in ^${site.replaceAll('.', '\\.')}OWNER/`
    throw invalidValue(
      option,
      `this pattern would trust strangers, because it also matches their identities. Name ${what}${advice}`,
    )
  }
  if (isGitHub && !/workflows|[*+]/.test(unescaped))
    throw invalidValue(
      option,
      `GitHub Actions signs as a workflow, and this pattern matches no workflow${advice}`,
    )
  return { identity }
}

function namesOwner(pattern: string, site: string): boolean {
  const start = `^${site}`
  return pattern.startsWith(start) && OWNER.test(pattern.slice(start.length))
}

/** Whether a regular expression has a letter or digit outside its escapes and character classes. */
function hasLiteralText(pattern: string): boolean {
  return /[a-z0-9]/i.test(pattern.replaceAll(/\\.|\[.*?\]/g, ''))
}

function getWorkflowsUrl(identity: string): string {
  const repository = GITHUB_REPOSITORY.exec(identity)?.[1] ?? 'OWNER/REPOSITORY'
  return `https://github.com/${repository}/.github/workflows`
}

function suggestPattern(identity: string): string {
  const workflows = getWorkflowsUrl(identity).replaceAll('.', '\\.')
  return `To trust all workflows of the repository on main, use --certificate-identity-regexp '^${workflows}/[^@]+@refs/heads/main$'`
}

/** Whether a regular expression starts with ^, ends with $, and has no | outside parentheses. */
function isAnchored(pattern: string): boolean {
  const group = /\([^()]*\)/
  let outermost = pattern.replaceAll(/\\./g, 'x').replaceAll(/\[[^\]]*\]/g, 'x')
  while (group.test(outermost)) outermost = outermost.replace(group, 'x')
  return /^\^[^|]*\$$/.test(outermost)
}

function readIssuer({ certificateOidcIssuer: issuer = '' }: InitOptions): string {
  const corrected = issuer.replace(/\/+$/, '').replace(/^http:/, 'https:')
  const isMistyped = issuer !== GITHUB_ISSUER && corrected === GITHUB_ISSUER
  if (/^https?:\/\/[^\s*]+$/.test(issuer) && !isMistyped) return issuer
  throw invalidValue(
    '--certificate-oidc-issuer',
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
