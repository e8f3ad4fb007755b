import {
  MAX_POLICY_BUNDLE_AGE_MS,
  MIN_POLICY_BUNDLE_REFRESH_MS,
} from '#shared/limits/policy-bundle.ts'
import type { Schema } from '../json-schema.ts'

/** A path segment other than `.` and `..`, which URL normalization would remove. */
const SEGMENT = '(?!\\.{1,2}(?:/|$))[A-Za-z0-9!_.*()~-]{1,128}'
const OBJECT_KEY = `${SEGMENT}(?:/${SEGMENT}){0,15}`

const R2 = {
  type: 'object',
  description: 'Workers only: an object in a bucket that is bound to the Worker.',
  additionalProperties: false,
  required: ['binding', 'key'],
  properties: {
    binding: {
      type: 'string',
      description: 'Name of the binding (`r2_buckets` of the wrangler configuration).',
      pattern: '^[A-Za-z_][A-Za-z0-9_]{0,127}$',
      patternErrorMessage: 'expected the name of a binding, such as POLICIES',
    },
    key: {
      type: 'string',
      description: 'Name of the object.',
      pattern: `^${OBJECT_KEY}$`,
      patternErrorMessage: 'expected the name of an object, such as bundles/prod.json',
    },
  },
} as const satisfies Schema

const KEY = {
  type: 'object',
  description: 'The key that bundles must be signed with: either kms or file.',
  additionalProperties: false,
  oneOf: [{ required: ['kms'] }, { required: ['file'] }],
  properties: {
    kms: {
      type: 'string',
      description: 'A signing key in AWS KMS. Functions read its public key, `bundle` signs there.',
      pattern: '^awskms://\\S+$',
      patternErrorMessage:
        'expected awskms:///<key id, key ARN or alias/name>, or awskms://host/<…>',
    },
    file: {
      type: 'string',
      description:
        'File with the public key in PEM, relative to this one; it becomes part of the functions.',
      pattern: '\\S',
      patternErrorMessage: 'expected a file, such as policies.pub',
    },
  },
} as const satisfies Schema

/** `policyBundle`. */
export const POLICY_BUNDLE = {
  type: 'object',
  description:
    'Load policies at run time from a file signed by `countersign bundle`. Set one of url, s3 and r2.',
  additionalProperties: false,
  required: ['key'],
  oneOf: [{ required: ['url'] }, { required: ['s3'] }, { required: ['r2'] }],
  properties: {
    url: {
      type: 'string',
      description: 'URL of the file. Redirects are not followed.',
      pattern:
        '^(https://[a-zA-Z0-9.\\[\\]:-]+|http://(localhost|127\\.0\\.0\\.1|\\[::1\\])(:[0-9]{1,5})?)(/[^?#@\\s]*)?$',
      patternErrorMessage:
        'expected https://host[:port][/path] without user, query or fragment (http:// only for this machine itself)',
    },
    s3: {
      type: 'string',
      description: 'The file as an object in S3, read with the role of the functions.',
      pattern: `^s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]/${OBJECT_KEY}$`,
      patternErrorMessage: 'expected s3://bucket/name/of/the/object',
    },
    region: {
      type: 'string',
      description:
        's3: region of the bucket; kms.region or that of the function when absent. With endpoint, the name that the store uses: auto for R2.',
      pattern: '^[A-Za-z0-9][A-Za-z0-9-]*$',
      patternErrorMessage: 'expected a region such as eu-central-1, or auto for R2',
    },
    endpoint: {
      type: 'string',
      description: 's3: an S3-compatible store or a VPC endpoint. Signed AWS requests go there.',
      pattern:
        '^(https://[a-z0-9.\\[\\]:-]+|http://(localhost|127\\.0\\.0\\.1|\\[::1\\])(:[0-9]{1,5})?)$',
      patternErrorMessage:
        'expected https://host[:port] without a path (http:// only for this machine itself)',
    },
    r2: R2,
    key: KEY,
    refreshSeconds: {
      type: 'integer',
      description:
        'Minimum time between checks for a new bundle. A review triggers the check but does not wait for it.',
      minimum: MIN_POLICY_BUNDLE_REFRESH_MS / 1000,
      maximum: 86_400,
      default: 60,
    },
    maxAgeSeconds: {
      type: 'integer',
      description:
        'Raise an alarm when the store has not confirmed the policies for this long. They stay in force.',
      minimum: 60,
      maximum: MAX_POLICY_BUNDLE_AGE_MS / 1000,
      default: 3600,
    },
    minSequence: {
      type: 'integer',
      description:
        'Lowest sequence number that is accepted, even by a new instance. Raise it to revoke old bundles.',
      minimum: 1,
      maximum: Number.MAX_SAFE_INTEGER,
    },
    onUnavailable: {
      type: 'string',
      description:
        'Until a bundle is loaded, use the embedded policies or deny every review. deny also applies once the bundle expires. A rejected bundle never replaces a good one.',
      enum: ['embedded', 'deny'],
      default: 'embedded',
    },
  },
} as const satisfies Schema
