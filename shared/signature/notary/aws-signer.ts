import { toHex } from '../../bytes.ts'
import type { AwsSignerQuery } from '../../ports.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { malformed } from '../untrusted.ts'
import type { Certificate } from '../x509/certificate.ts'
import type { Name } from '../x509/name.ts'

// What AWS Signer's plugin for Notation adds to the Notary Project's checks:
// https://github.com/aws/aws-signer-notation-plugin

export const AWS_SIGNER_PLUGIN = 'com.amazonaws.signer.notation.plugin'
export const PROFILE_VERSION = 'com.amazonaws.signer.signingProfileVersion'
export const SIGNING_JOB = 'com.amazonaws.signer.signingJob'

/** The release of the plugin whose checks are made here. */
const PLUGIN_VERSION = [1, 0, 2292]

/** The region becomes part of a host name, so nothing but the form of a region passes. */
const ACCOUNT = String.raw`arn:aws(?:-[a-z]+){0,2}:signer:([a-z]{2,4}(?:-[a-z]+){1,2}-\d{1,2}):\d{12}`
const PROFILE = new RegExp(String.raw`^${ACCOUNT}:/signing-profiles/\w{2,64}(/[A-Za-z0-9]{10})?$`)
const JOB = new RegExp(String.raw`^${ACCOUNT}:/signing-jobs/[\w-]{1,128}$`)

const COMMON_NAME = '2.5.4.3'
const ORGANIZATION = '2.5.4.10'

/** The ARN of a signing profile, or of one of its versions. */
export interface SigningProfile {
  arn: string
  region: string
  hasVersion: boolean
}

/** What an envelope says of its signing job. It is only a claim until the chain is trusted. */
export interface SigningJob {
  profileVersionArn: string
  jobArn: string
}

export function parseSigningProfile(arn: string): SigningProfile | undefined {
  const [, region, version] = PROFILE.exec(arn) ?? []
  return region === undefined ? undefined : { arn, region, hasVersion: version !== undefined }
}

/** Reads the plugin's two attributes. Throws `SIGNATURE_MALFORMED`. */
export function readSigningJob(get: (name: string) => unknown): SigningJob {
  const [profileVersionArn, jobArn] = [get(PROFILE_VERSION), get(SIGNING_JOB)]
  if (
    typeof profileVersionArn !== 'string' ||
    !parseSigningProfile(profileVersionArn)?.hasVersion
  ) {
    throw malformed(`attribute ${PROFILE_VERSION} is not the ARN of a signing profile's version`)
  }
  if (typeof jobArn !== 'string' || !JOB.test(jobArn)) {
    throw malformed(`attribute ${SIGNING_JOB} is not the ARN of a signing job`)
  }
  return { profileVersionArn, jobArn }
}

/** Throws `UnsupportedForm` if an envelope asks for a later plugin, which may check more. */
export function checkPluginVersion(least: unknown): void {
  const found =
    typeof least === 'string' ? /^(\d+)\.(\d+)\.(\d+)(?:[-+][\w.+-]+)?$/.exec(least) : null
  const gaps = PLUGIN_VERSION.map((part, index) => part - Number(found?.[index + 1]))
  if (found !== null && (gaps.find((gap) => gap !== 0) ?? 0) >= 0) return
  throw new UnsupportedForm(
    `it requires a version of AWS Signer's plugin other than ${PLUGIN_VERSION.join('.')}`,
  )
}

/** The trusted profile that a job ran under, if any. AWS's plugin ignores case too. */
export function findSigningProfile(
  { profileVersionArn }: Pick<SigningJob, 'profileVersionArn'>,
  profiles: readonly SigningProfile[],
): SigningProfile | undefined {
  const version = profileVersionArn.toLowerCase()
  const profile = version.slice(0, version.lastIndexOf('/'))
  return profiles.find(
    ({ arn, hasVersion }) => arn.toLowerCase() === (hasVersion ? version : profile),
  )
}

/**
 * True for a root of AWS Signer and for what its CAs have issued. Names decide and not fingerprints,
 * so that this also holds for intermediates, other partitions and later roots.
 */
export function isOfAwsSigner({ subject, issuer }: Certificate): boolean {
  return [subject, issuer].some(
    (name) =>
      listValues(name, ORGANIZATION).includes('AWS') &&
      listValues(name, COMMON_NAME).some((each) => each.startsWith('AWS Signer')),
  )
}

function listValues({ rdns }: Name, oid: string): string[] {
  return rdns.flat().flatMap(({ type, value }) => (type === oid ? [value] : []))
}

/** The question that AWS's plugin asks about a signature. `chain` has the leaf first. */
export async function toRevocationQuery(
  job: SigningJob,
  { region }: SigningProfile,
  chain: readonly Certificate[],
  signedAt: number,
): Promise<AwsSignerQuery> {
  const hashes = await Promise.all(
    chain.map(async ({ tbs }) => toHex(new Uint8Array(await crypto.subtle.digest('SHA-384', tbs)))),
  )
  // Each hash is followed by that of the issuer, and the root is its own issuer.
  const certificateHashes = hashes.map((hash, index) => hash + (hashes[index + 1] ?? hash))
  return { ...job, region, signedAt, certificateHashes }
}
