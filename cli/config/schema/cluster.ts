import {
  DEFAULT_TIMEOUT_SECONDS,
  MAX_BODY_BYTES,
  MAX_CLIENT_CERTIFICATES,
  MAX_CONCURRENT_REVIEWS,
  MAX_IMAGE_REVIEW_TTL_SECONDS,
  MAX_TIMEOUT_SECONDS,
  MIN_CLUSTER_BODY_BYTES,
} from '#shared/limits/review.ts'
import type { Schema } from '../json-schema.ts'
import { ENV_NAME } from './values.ts'
import { WEBHOOKS } from './webhooks.ts'

const TOKEN_HASH = {
  type: 'string',
  pattern: '^[0-9a-f]{64}$',
  patternErrorMessage:
    'expected the SHA-256 of a token as 64 lower-case hex characters; `countersign tokens new` makes one',
} as const satisfies Schema

const POLICY_NAME = {
  type: 'string',
  pattern: '^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?/)?[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$',
  patternErrorMessage:
    'expected metadata.name of a policy (lower case letters, digits, - and .), or namespace/name',
} as const satisfies Schema

const EXCEPTION_NAME = {
  type: 'string',
  pattern: '^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?/[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$',
  patternErrorMessage: 'expected namespace/name of a policy exception',
} as const satisfies Schema

const SECONDS = { type: 'integer', minimum: 1, maximum: MAX_TIMEOUT_SECONDS } as const

/** The name of a cluster. */
export const CLUSTER_NAME = {
  type: 'string',
  description: 'Identifies the cluster in URLs, seals and logs.',
  pattern: '^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$',
  patternErrorMessage: 'expected lower-case letters, digits, - and ., at most 63 characters',
} as const satisfies Schema

const API = {
  type: 'object',
  description:
    'Read-only access to the API server. Required for namespaceObject and the resource library, and for namespace labels in namespaced policies and image reviews.',
  additionalProperties: false,
  required: ['server', 'tokenEnv'],
  properties: {
    server: {
      type: 'string',
      description: 'URL of the API server. Redirects are not followed.',
      pattern: '^https://([a-z0-9]([a-z0-9.-]*[a-z0-9])?|\\[[0-9a-f:]+\\])(:[0-9]{1,5})?$',
      patternErrorMessage: 'expected https://host[:port] without a path',
    },
    tokenEnv: {
      ...ENV_NAME,
      description:
        'Variable with the token of a service account that may get and list what the policies read.',
    },
    caFile: {
      type: 'string',
      description:
        "PEM file with the cluster's CA, relative to this one; embedded in the bundles. Not available on Workers, which trust only public CAs.",
      pattern: '\\S',
      patternErrorMessage: 'expected a file, such as prod-ca.pem',
    },
  },
} as const satisfies Schema

const MTLS = {
  type: 'object',
  description:
    'If set, callers must present a client certificate that matches each list given here. Needs an AdmissionConfiguration and an endpoint with mutual TLS.',
  additionalProperties: false,
  properties: {
    fingerprints: {
      type: 'array',
      description:
        'SHA-256 of the certificates (DER), as `openssl x509 -noout -fingerprint -sha256` prints it, in lower case and without colons.',
      items: {
        type: 'string',
        pattern: '^[0-9a-f]{64}$',
        patternErrorMessage:
          'expected the SHA-256 of a certificate as 64 lower-case hex characters without colons',
      },
      minItems: 1,
      maxItems: MAX_CLIENT_CERTIFICATES,
      uniqueItems: true,
    },
    subjects: {
      type: 'array',
      description:
        'Subjects, compared exactly, as `openssl x509 -noout -subject -nameopt RFC2253` prints them.',
      items: {
        type: 'string',
        pattern: '^(?=.{3,1024}$)[A-Za-z0-9.]+=\\S(.*\\S)?$',
        patternErrorMessage:
          'expected a subject such as CN=kube-apiserver,O=prod, most special first',
      },
      minItems: 1,
      maxItems: MAX_CLIENT_CERTIFICATES,
      uniqueItems: true,
    },
  },
  oneOf: [
    { required: ['fingerprints'], maxProperties: 1 },
    { required: ['subjects'], maxProperties: 1 },
    { required: ['fingerprints', 'subjects'] },
  ],
} as const satisfies Schema

const LIMITS = {
  type: 'object',
  description: 'Limits on the requests of this cluster.',
  additionalProperties: false,
  properties: {
    bodyBytes: {
      type: 'integer',
      description:
        "Maximum size of an AdmissionReview, capped by the platform's own limit. Larger ones are denied.",
      minimum: MIN_CLUSTER_BODY_BYTES,
      maximum: MAX_BODY_BYTES,
    },
    concurrentReviews: {
      type: 'integer',
      description:
        'Maximum concurrent reviews per instance; more are denied with 429. For a hard limit, use function concurrency or gateway throttling.',
      minimum: 1,
      maximum: MAX_CONCURRENT_REVIEWS,
    },
  },
} as const satisfies Schema

/** `parseConfig` also rejects 1. */
const REVIEW_TTL = {
  type: 'integer',
  minimum: 0,
  maximum: MAX_IMAGE_REVIEW_TTL_SECONDS,
} as const satisfies Schema

const IMAGE_REVIEW = {
  description: 'Answer ImagePolicyWebhook requests from this cluster.',
  anyOf: [
    { type: 'boolean', const: true },
    {
      type: 'object',
      additionalProperties: false,
      properties: {
        policies: {
          type: 'array',
          description:
            "Which of the cluster's policies apply to ImageReviews; all when absent. They can use only images, the namespace and some annotations.",
          items: POLICY_NAME,
          minItems: 1,
          uniqueItems: true,
        },
        allowTTLSeconds: {
          ...REVIEW_TTL,
          description:
            'How long the API server caches an admission, 2 to 1800 or 0 for not at all; 300 when absent.',
        },
        denyTTLSeconds: {
          ...REVIEW_TTL,
          description:
            'How long the API server caches a denial, 2 to 1800 or 0 for not at all; 30 when absent.',
        },
      },
    },
  ],
} as const satisfies Schema

/** Where digests are written. */
export const PIN = {
  type: 'string',
  description:
    'Where tags are pinned to digests. With pods, a workload keeps the images that were written wherever the same policy pins its Pods. workloads when absent.',
  enum: ['workloads', 'pods'],
} as const satisfies Schema

/** An entry of `clusters`. */
export const CLUSTER = {
  type: 'object',
  additionalProperties: false,
  required: ['name', 'tokens'],
  properties: {
    name: CLUSTER_NAME,
    tokens: {
      type: 'array',
      description:
        'SHA-256 of the tokens in the webhook URL. Two while rotating, the old and the new one.',
      items: TOKEN_HASH,
      minItems: 1,
      maxItems: 2,
      uniqueItems: true,
    },
    bearer: {
      type: 'array',
      description:
        'SHA-256 of bearer tokens. If set, callers must also send one in the Authorization header, which needs an AdmissionConfiguration.',
      items: TOKEN_HASH,
      minItems: 1,
      maxItems: 2,
      uniqueItems: true,
    },
    mtls: MTLS,
    cidrs: {
      type: 'array',
      description: 'If set, calls must come from one of these address ranges.',
      items: {
        type: 'string',
        format: 'ip-range',
        patternErrorMessage:
          'expected a range such as 203.0.113.0/24 or 2001:db8::/32, with its host bits zero',
      },
      minItems: 1,
      uniqueItems: true,
    },
    policies: {
      type: 'array',
      description: 'Policies for this cluster, as name or namespace/name; all when absent.',
      items: POLICY_NAME,
      minItems: 1,
      uniqueItems: true,
    },
    exceptions: {
      type: 'array',
      description:
        'Exceptions for this cluster, as namespace/name; all when absent, none for an empty list.',
      items: EXCEPTION_NAME,
      uniqueItems: true,
    },
    mode: {
      type: 'string',
      description:
        'In audit mode, no tag is pinned, and each denial becomes a warning, an audit annotation and a log line. enforce when absent.',
      enum: ['enforce', 'audit'],
    },
    pin: { ...PIN, description: 'Overrides the top-level pin for this cluster.' },
    limits: LIMITS,
    kubernetes: {
      type: 'string',
      description:
        'Version of the API server, as quoted major.minor. Determines which features `countersign webhooks` uses.',
      pattern: '^1\\.(0|[1-9][0-9]?)$',
      patternErrorMessage: "expected major.minor in quotes, such as '1.31'",
    },
    timeouts: {
      type: 'object',
      description: `timeoutSeconds of the two webhooks in this cluster. The API server uses ${DEFAULT_TIMEOUT_SECONDS} when a webhook names none.`,
      additionalProperties: false,
      properties: {
        mutateSeconds: { ...SECONDS, description: 'Timeout of the mutating webhooks.' },
        validateSeconds: { ...SECONDS, description: 'Timeout of the validating webhooks.' },
      },
    },
    webhooks: WEBHOOKS,
    imageReview: IMAGE_REVIEW,
    api: API,
    notAfter: {
      type: 'string',
      description: 'RFC 3339 time from which calls of this cluster are refused.',
      format: 'date-time',
      patternErrorMessage: 'expected a time such as 2027-01-31T00:00:00Z',
    },
  },
} as const satisfies Schema
