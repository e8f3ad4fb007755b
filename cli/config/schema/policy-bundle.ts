import * as z from 'zod'
import {
  AWS_REGION,
  checkFields,
  either,
  file,
  getRejection,
  HTTPS_URL,
  type Issue,
  integer,
  ORIGIN,
  text,
} from './values.ts'

/**
 * Shortest interval between refreshes of a policy bundle, milliseconds: every instance refreshes on
 * its own.
 */
const MIN_POLICY_BUNDLE_REFRESH_MS = 10_000

/** Largest `policyBundle.maxAgeSeconds`, in milliseconds: thirty days. */
const MAX_POLICY_BUNDLE_AGE_MS = 2_592_000_000

/** A path segment other than `.` and `..`, which URL normalization would remove. */
const SEGMENT = '(?!\\.{1,2}(?:/|$))[A-Za-z0-9!_.*()~-]{1,128}'
const OBJECT_KEY = `${SEGMENT}(?:/${SEGMENT}){0,15}`

const S3_URL = text(
  new RegExp(`^s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]/${OBJECT_KEY}$`),
  'expected s3://bucket/name/of/the/object',
)
const R2_KEY = text(
  new RegExp(`^${OBJECT_KEY}$`),
  'expected the name of an object, such as bundles/prod.json',
)
const BINDING = text(
  /^[A-Za-z_][A-Za-z0-9_]{0,127}$/,
  'expected the name of a binding, such as POLICIES',
)
const REGION = text(
  /^[A-Za-z0-9][A-Za-z0-9-]*$/,
  'expected a region such as eu-central-1, or auto for R2',
)

const R2 = z.strictObject({
  binding: BINDING.describe('Name of the binding (`r2_buckets` of the wrangler configuration).'),
  key: R2_KEY.describe('Name of the object.'),
})

const SIGNING_KEY = text(
  /^(?:aws|azure|gcp)kms:\/\/\S+$/,
  'expected awskms:///<key id, key ARN or alias/name>, azurekms://… or gcpkms://…',
)

const KEY = either(
  [{ required: ['kms'] }, { required: ['file'] }],
  z.strictObject({
    kms: SIGNING_KEY.exactOptional().describe(
      'A signing key in AWS KMS, Azure Key Vault or Google Cloud KMS. The functions read its public key, and `bundle` signs with it.',
    ),
    file: file('policies.pub')
      .exactOptional()
      .describe(
        'File with the public key in PEM, relative to this one; it becomes part of the functions.',
      ),
  }),
)

export const POLICY_BUNDLE = either(
  [{ required: ['url'] }, { required: ['s3'] }, { required: ['r2'] }],
  z.strictObject({
    url: HTTPS_URL.exactOptional().describe('URL of the file. Redirects are not followed.'),
    s3: S3_URL.exactOptional().describe(
      'The file as an object in S3, read with the role of the functions.',
    ),
    region: REGION.exactOptional().describe(
      's3: region of the bucket. Defaults to kms.region or the region of the function. With endpoint, the name that the store uses: auto for R2.',
    ),
    endpoint: ORIGIN.exactOptional().describe(
      's3: an S3-compatible store or a VPC endpoint. Signed AWS requests go there.',
    ),
    r2: R2.exactOptional().describe(
      'Workers only: an object in a bucket that is bound to the Worker.',
    ),
    key: KEY.describe('The key that bundles must be signed with: either kms or file.'),
    refreshSeconds: integer(MIN_POLICY_BUNDLE_REFRESH_MS / 1000, 86_400)
      .default(60)
      .describe(
        'Minimum time between checks for a new bundle. A review triggers the check but does not wait for it.',
      ),
    maxAgeSeconds: integer(60, MAX_POLICY_BUNDLE_AGE_MS / 1000)
      .default(3600)
      .describe(
        'Raise an alarm when the store has not confirmed the policies for this long. They stay in force.',
      ),
    minSequence: integer(1, Number.MAX_SAFE_INTEGER)
      .exactOptional()
      .describe(
        'Lowest sequence number that is accepted, even by a new instance. Raise it to revoke old bundles.',
      ),
    onUnavailable: z
      .enum(['embedded', 'deny'])
      .default('embedded')
      .describe(
        'Until a bundle is loaded, use the embedded policies or deny every review. deny also applies once the bundle expires. A rejected bundle never replaces a good one.',
      ),
  }),
).check(checkFields(checkS3), checkFields(checkMaxAge))

function checkS3(fields: Record<string, unknown>): Issue[] {
  const { s3, region, endpoint } = fields
  if (s3 === undefined) {
    const foreign = ['region', 'endpoint'].filter((name) => name in fields)
    return foreign.map((name) => ({ path: [name], message: 'is for s3 only' }))
  }
  // Without an endpoint the region becomes part of a host name of AWS.
  if (endpoint !== undefined || typeof region !== 'string') return []
  const rejection = getRejection(AWS_REGION, region)
  return rejection ? [{ path: ['region'], message: `${rejection}, or set endpoint` }] : []
}

function checkMaxAge({ refreshSeconds, maxAgeSeconds }: Record<string, unknown>): Issue[] {
  if (typeof refreshSeconds !== 'number' || typeof maxAgeSeconds !== 'number') return []
  const message = `must be at least twice refreshSeconds (${2 * refreshSeconds}), or the alarm would fire in normal operation`
  return maxAgeSeconds < 2 * refreshSeconds ? [{ path: ['maxAgeSeconds'], message }] : []
}
