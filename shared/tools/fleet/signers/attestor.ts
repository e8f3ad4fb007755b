import type { CosignSpec } from '../../../policy/document/attestors.ts'
import { type CertificateIdentity, extensionId } from '../../../signature/sigstore/fulcio.ts'
import { escapeRegex } from '../../escape-regex.ts'

/** A keyless signer whose certificate verified, and the fields of an attestor that accepts it. */
export interface KeylessSigner {
  issuer: string
  subject: string
  cosign: CosignSpec
  note: string | undefined
}

/** A workflow at a tag. A branch may have `@refs/tags/` in its name, so there is only one `@`. */
const AT_TAG = /^(https:\/\/[^@]+@)(refs\/tags\/[^@]+)$/

/** `lint` takes a `*` in an exact name for a mistake, and other characters can pass for ASCII. */
const NEEDS_PATTERN = /\*|[^ -~]/

/** The longest attestor name that is made from a subject, characters: it is typed in expressions. */
const MAX_NAME_CHARS = 48

/**
 * The signer of a verified certificate. `trust` has the attestor's fields under which it verified.
 * Undefined if it has no name that an attestor could ask for. Throws `SIGNATURE_MALFORMED`.
 */
export function toKeylessSigner(
  certificate: CertificateIdentity,
  trust: CosignSpec,
): KeylessSigner | undefined {
  const { issuer } = certificate
  const subject = certificate.names.find((name) => name !== '')
  if (!issuer || subject === undefined) return undefined
  const { extensions, ref, note } = describeRun(certificate, subject)
  const [, workflow, tag] = AT_TAG.exec(subject) ?? []
  // The tag of somebody else's reusable workflow is its version, and not this project's release.
  const isRelease = workflow !== undefined && (ref ?? tag) === tag
  const identity = {
    ...(NEEDS_PATTERN.test(issuer) ? { issuerRegExp: `^${toPattern(issuer)}$` } : { issuer }),
    ...(isRelease
      ? { subjectRegExp: `^${toPattern(workflow)}refs/tags/[^@]+$` }
      : NEEDS_PATTERN.test(subject)
        ? { subjectRegExp: `^${toPattern(subject)}$` }
        : { subject }),
  }
  const keyless = {
    identities: [identity],
    ...(Object.keys(extensions).length > 0 && { additionalExtensions: extensions }),
    ...(trust.keyless?.roots !== undefined && { roots: trust.keyless.roots }),
  }
  const { keyless: _, ...others } = trust
  return { issuer, subject, cosign: { keyless, ...others }, note }
}

/**
 * The extensions that tie a certificate to its repository. Any repository can call a reusable
 * workflow, and gets a certificate with that workflow as its subject.
 */
function describeRun({ extension }: CertificateIdentity, subject: string) {
  const read = (name: string) => extension(extensionId(name) ?? '') || undefined
  const pick = (...names: string[]): Record<string, string> =>
    Object.fromEntries(
      names.map((name) => [name, read(name) ?? '']).filter(([, value]) => value !== ''),
    )
  // Certificates from before 2023 have only the extensions that are named after GitHub.
  const either = (name: string, older: string) => (read(name) === undefined ? older : name)
  const repositoryName = either('sourceRepositoryURI', 'githubWorkflowRepository')
  const refName = either('sourceRepositoryRef', 'githubWorkflowRef')
  const triggerName = either('buildTrigger', 'githubWorkflowTrigger')
  const [ref, config] = [read(refName), read('buildConfigURI')]
  const repository = pick(repositoryName)
  const isOwnRun = subject.endsWith(`@${ref}`) && subject.includes(`${read(repositoryName)}/`)
  const isNamedBySubject = config === undefined ? ref === undefined || isOwnRun : config === subject
  if (isNamedBySubject) return { extensions: repository, ref, note: undefined }

  const caller = { ...repository, ...pick('githubWorkflowName', triggerName) }
  const isAtTag = ref?.startsWith('refs/tags/') === true
  // GitHub's release event always runs at a tag, so no branch can have this trigger.
  if (isAtTag && read(triggerName) === 'release' && 'githubWorkflowName' in caller) {
    const note = 'The calling workflow is matched by its name, because its path includes the tag.'
    return { extensions: caller, ref, note }
  }
  const exact = pick('buildConfigURI', refName)
  const note = `This accepts one release only: the subject does not name the calling workflow, and extensions are compared exactly. Without ${Object.keys(exact).join(' and ')} it accepts later releases, and also runs on any branch of that repository.`
  return { extensions: { ...caller, ...exact }, ref, note: isAtTag ? note : undefined }
}

/** RE2 that matches this text alone, written in printable ASCII. */
function toPattern(text: string): string {
  return escapeRegex(text).replaceAll(
    /[^ -~]/gu,
    (character) => `\\x{${character.codePointAt(0)?.toString(16)}}`,
  )
}

/** A name that can follow `attestors.` in CEL, such as `fluxcd_flux2_release`. */
export function suggestName({ subject, cosign }: KeylessSigner): string {
  const { sourceRepositoryURI: repository, buildConfigURI: workflow } =
    cosign.keyless?.additionalExtensions ?? {}
  const own = subject.startsWith(`${repository ?? subject}/`) ? subject : (repository ?? subject)
  const path = (workflow ?? own)
    .replace(/^[a-z]+:\/\/[^/]*|@refs\/.*/gs, '')
    .replace(/\.github\/workflows|\.ya?ml$/g, '')
  const words = path.toLowerCase().match(/[a-z0-9]+/g) ?? []
  const name = words.join('_').slice(0, MAX_NAME_CHARS)
  // No reserved word of CEL has an underscore.
  return /^[a-z].*_/.test(name) ? name : `signer_${name}`
}
