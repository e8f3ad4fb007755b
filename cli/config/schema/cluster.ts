import * as z from 'zod'
import { parseRange } from '#functions/middleware/address.ts'
import {
  DEFAULT_TIMEOUT_SECONDS,
  MAX_BODY_BYTES,
  MAX_IMAGE_REVIEW_TTL_SECONDS,
  MAX_TIMEOUT_SECONDS,
  MIN_CLUSTER_BODY_BYTES,
} from '#shared/limits/review.ts'
import { PLATFORM_NAMES } from '#shared/tools/webhook/platforms.ts'
import { CONTROLLER } from './controller.ts'
import { checkAddresses, EKS_CLUSTER, login } from './login.ts'
import { checkStaticWebhooks } from './static-webhooks.ts'
import {
  API_SERVER,
  checkFields,
  either,
  file,
  formatted,
  integer,
  OBJECT_NAME,
  set,
  text,
} from './values.ts'
import { VERIFIED_LIST } from './verified-list.ts'
import { WEBHOOKS } from './webhooks.ts'

/** Upper bound for `limits.concurrentReviews`, because all clusters share an instance's memory. */
const MAX_CONCURRENT_REVIEWS = 1000

/**
 * Upper bound for a cluster's client certificates: a few API servers, with two each during renewal.
 */
const MAX_CLIENT_CERTIFICATES = 20

export const CLUSTER_NAME = text(
  /^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/,
  'expected lower-case letters, digits, - and ., at most 63 characters',
)

export const PIN = z.enum(['workloads', 'pods'])

/** The token hash that examples show. No token has it. */
export const PLACEHOLDER_HASH = '0'.repeat(64)

/** True if a cluster with these hashes in its entry could never call the functions. */
export function lacksToken(hashes: readonly string[] = []): boolean {
  return hashes.every((hash) => hash === PLACEHOLDER_HASH)
}

const SHA256 = /^[0-9a-f]{64}$/
const TOKEN_HASH = text(
  SHA256,
  'expected the SHA-256 of a token as 64 lower-case hex characters; `countersign tokens new` makes one',
)
const FINGERPRINT = text(
  SHA256,
  'expected the SHA-256 of a certificate as 64 lower-case hex characters without colons',
)
const SUBJECT = text(
  /^(?=.{3,1024}$)[A-Za-z0-9.]+=\S(.*\S)?$/u,
  'expected a subject such as CN=kube-apiserver,O=prod, most specific part first',
)
const POLICY_NAME = text(
  OBJECT_NAME,
  'expected metadata.name of a policy (lower case letters, digits, - and .), or namespace/name',
)
const EXCEPTION_NAME = text(
  /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\/[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/,
  'expected namespace/name of a policy exception',
)
const VERSION = text(/^1\.(0|[1-9][0-9]?)$/, "expected major.minor in quotes, such as '1.31'")
const IP_RANGE = formatted(
  'ip-range',
  (range) => parseRange(range) !== undefined,
  'expected a range such as 203.0.113.0/24 or 2001:db8::/32, with its host bits zero',
)
const TIME = formatted('date-time', isTime, 'expected a time such as 2027-01-31T00:00:00Z')
const TIMEOUT = integer(1, MAX_TIMEOUT_SECONDS)
const REVIEW_TTL = integer(0, MAX_IMAGE_REVIEW_TTL_SECONDS).refine(
  (seconds) => seconds !== 1,
  'the API server does not start with a TTL of 1: use 2 or more, or 0 to disable caching',
)

const RFC3339 = /^(\d{4})-(\d{2})-(\d{2})T\d{2}:\d{2}:\d{2}(\.\d+)?(Z|[+-]\d{2}:\d{2})$/

/** Also checks the day, because `Date` rolls 30 February over into March. */
function isTime(time: string): boolean {
  const [, year, month, day] = RFC3339.exec(time)?.map(Number) ?? []
  if (year === undefined || month === undefined || Number.isNaN(Date.parse(time))) return false
  return new Date(Date.UTC(year, month - 1, day)).getUTCDate() === day
}

const NAMESPACE = text(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, 'expected the name of a namespace')
const SECRET_NAME = text(/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/, 'expected the name of a Secret')

const PULL_SECRETS = login({
  namespaces: set(NAMESPACE).min(1).describe('Namespaces whose pull secrets are read.'),
  names: set(SECRET_NAME)
    .min(1)
    .exactOptional()
    .describe('Read only Secrets of these names. `countersign rbac` then grants no others.'),
})

const MTLS = either(
  [
    { required: ['fingerprints'], maxProperties: 1 },
    { required: ['subjects'], maxProperties: 1 },
    { required: ['fingerprints', 'subjects'] },
  ],
  z.strictObject({
    fingerprints: set(FINGERPRINT)
      .min(1)
      .max(MAX_CLIENT_CERTIFICATES)
      .exactOptional()
      .describe(
        'SHA-256 of the certificates (DER), as `openssl x509 -noout -fingerprint -sha256` prints it, in lower case and without colons.',
      ),
    subjects: set(SUBJECT)
      .min(1)
      .max(MAX_CLIENT_CERTIFICATES)
      .exactOptional()
      .describe(
        'Subjects, compared exactly, as `openssl x509 -noout -subject -nameopt RFC2253` prints them.',
      ),
  }),
)

const LIMITS = z.strictObject({
  bodyBytes: integer(MIN_CLUSTER_BODY_BYTES, MAX_BODY_BYTES)
    .exactOptional()
    .describe(
      "Maximum size of an AdmissionReview, capped by the platform's own limit. Larger ones are denied.",
    ),
  concurrentReviews: integer(1, MAX_CONCURRENT_REVIEWS)
    .exactOptional()
    .describe(
      'Maximum concurrent reviews per instance; more are denied with 429. For a hard limit, use function concurrency or gateway throttling.',
    ),
})

const TIMEOUTS = z.strictObject({
  mutateSeconds: TIMEOUT.exactOptional().describe('Timeout of the mutating webhooks.'),
  validateSeconds: TIMEOUT.exactOptional().describe('Timeout of the validating webhooks.'),
})

const IMAGE_REVIEW = z.strictObject({
  policies: set(POLICY_NAME)
    .min(1)
    .exactOptional()
    .describe(
      "Which of the cluster's policies apply to ImageReviews. Defaults to all. They must be image policies about Pods, and can use only images, the namespace and some annotations.",
    ),
  allowTTLSeconds: REVIEW_TTL.exactOptional().describe(
    'How long the API server caches an admission, 2 to 1800 seconds, or 0 to disable caching. Defaults to 300.',
  ),
  denyTTLSeconds: REVIEW_TTL.exactOptional().describe(
    'How long the API server caches a denial, 2 to 1800 seconds, or 0 to disable caching. Defaults to 30.',
  ),
})

const CLUSTER_FIELDS = z.strictObject({
  name: CLUSTER_NAME.describe('Identifies the cluster in URLs, seals and logs.'),
  context: text(/\S/, 'expected the name of a kubeconfig context')
    .exactOptional()
    .describe('The kubeconfig context by which commands reach this cluster. Defaults to name.'),
  tokens: set(TOKEN_HASH)
    .min(1)
    .max(2)
    .describe(
      'SHA-256 of the tokens in the webhook URL. Two while rotating, the old and the new one.',
    ),
  bearer: set(TOKEN_HASH)
    .min(1)
    .max(2)
    .exactOptional()
    .describe(
      'SHA-256 of bearer tokens. If set, callers must also send one in the Authorization header, which needs an AdmissionConfiguration.',
    ),
  mtls: MTLS.exactOptional().describe(
    'If set, callers must present a client certificate that matches each list given here. Needs an AdmissionConfiguration and an endpoint with mutual TLS.',
  ),
  cidrs: set(IP_RANGE)
    .min(1)
    .exactOptional()
    .describe('If set, calls must come from one of these address ranges.'),
  policies: set(POLICY_NAME)
    .min(1)
    .exactOptional()
    .describe('Policies for this cluster, as name or namespace/name. Defaults to all.'),
  exceptions: set(EXCEPTION_NAME)
    .exactOptional()
    .describe(
      'Exceptions for this cluster, as namespace/name. Defaults to all; an empty list means none.',
    ),
  mode: z
    .enum(['enforce', 'audit'])
    .exactOptional()
    .describe(
      'In audit mode, no tag is pinned, and each denial becomes a warning, an audit annotation and a log line. Defaults to enforce.',
    ),
  pin: PIN.exactOptional().describe('Overrides the top-level pin for this cluster.'),
  limits: LIMITS.exactOptional().describe('Limits on the requests of this cluster.'),
  platform: z
    .enum(PLATFORM_NAMES)
    .exactOptional()
    .describe(
      "What the cluster runs on. The webhooks then leave out the platform's own namespaces, and any setting that the platform does not accept.",
    ),
  kubernetes: VERSION.exactOptional().describe(
    'Version of the API server, as quoted major.minor. Determines which features `countersign webhooks` uses.',
  ),
  timeouts: TIMEOUTS.exactOptional().describe(
    `timeoutSeconds of the two webhooks in this cluster. The API server uses ${DEFAULT_TIMEOUT_SECONDS} when a webhook names none.`,
  ),
  webhooks: WEBHOOKS.exactOptional().describe(
    'Settings for the webhook configurations that `countersign sync` applies and `countersign webhooks` prints.',
  ),
  replacements: VERIFIED_LIST.exactOptional().describe(
    'Turns on the verified list. The API server then admits the replacement Pods of recently verified workloads without calling the functions, so they also start during an outage.',
  ),
  imageReview: z
    .union([z.literal(true), IMAGE_REVIEW], 'expected true or an object')
    .exactOptional()
    .describe('Handle ImagePolicyWebhook requests from this cluster.'),
  server: API_SERVER.exactOptional().describe(
    "URL of the API server, for api, events, pullSecrets and controller. It may have a path, as Rancher's has. Redirects are not followed.",
  ),
  caFile: file('prod-ca.pem')
    .exactOptional()
    .describe(
      'PEM file with the CA of server, relative to this one. Defaults to the public CAs, which are the only ones that Workers trust. It is read only if a login uses it.',
    ),
  eks: EKS_CLUSTER.exactOptional().describe(
    'The EKS cluster at server, for the logins with eks. Defaults to the one that context names, if that is its ARN.',
  ),
  api: login({})
    .exactOptional()
    .describe(
      'Read-only access to the API server. Required for namespaceObject and the resource library, and for namespace labels in namespaced policies and image reviews.',
    ),
  events: login({})
    .exactOptional()
    .describe(
      'The login with which the kubernetes event sink writes Events and reports. Policies cannot use it.',
    ),
  pullSecrets: PULL_SECRETS.exactOptional().describe(
    'Log in to registries with the imagePullSecrets of Pods and their service accounts. Needs bearer, mtls or cidrs. Policies cannot use this login.',
  ),
  controller: CONTROLLER.exactOptional().describe(
    'What the controller does in this cluster, and its login. The admission functions do not use it.',
  ),
  notAfter: TIME.exactOptional().describe(
    'RFC 3339 time after which requests from this cluster are rejected.',
  ),
})

export const CLUSTER = CLUSTER_FIELDS.check(
  checkFields(checkAddresses),
  checkFields(checkStaticWebhooks),
)
