import {
  anything,
  flag,
  integer,
  listOf,
  mapOf,
  nonBlank,
  object,
  oneOf,
  optional,
  required,
  text,
} from '#shared/policy/document/shape.ts'
import { selectorShape } from '../terms.ts'

export const word = optional(text)
const words = optional(listOf(text))
const pairs = optional(mapOf(text))
export const unread = optional(anything)
export const action = oneOf('Enforce', 'enforce', 'Audit', 'audit')
const seconds = optional(integer(1, 30))
const failurePolicy = optional(oneOf('Fail', 'Ignore'))

const filterFields = {
  resources: optional(
    object({
      kinds: words,
      name: word,
      names: words,
      namespaces: words,
      annotations: pairs,
      selector: optional(selectorShape),
      namespaceSelector: optional(selectorShape),
      operations: optional(listOf(oneOf('CREATE', 'UPDATE', 'DELETE', 'CONNECT'))),
    }),
  ),
  roles: words,
  clusterRoles: words,
  subjects: optional(
    listOf(object({ kind: required(text), name: required(text), namespace: word, apiGroup: word })),
  ),
}
const filter = object(filterFields)
export const match = object({
  ...filterFields,
  any: optional(listOf(filter)),
  all: optional(listOf(filter)),
})

const logs = {
  rekor: optional(object({ url: word, pubkey: word, ignoreTlog: optional(flag) })),
  ctlog: optional(object({ ignoreSCT: optional(flag), pubkey: word, tsaCertChain: word })),
}

const entry = object({
  keys: optional(
    object({
      publicKeys: word,
      signatureAlgorithm: word,
      kms: word,
      secret: optional(object({ name: required(text), namespace: word })),
      ...logs,
    }),
  ),
  certificates: optional(object({ cert: word, certChain: word, ...logs })),
  keyless: optional(
    object({
      issuer: word,
      issuerRegExp: word,
      subject: word,
      subjectRegExp: word,
      roots: word,
      additionalExtensions: pairs,
      ...logs,
    }),
  ),
  // A nested set, which is read when it is reached.
  attestor: unread,
  annotations: pairs,
  repository: word,
  signatureAlgorithm: word,
})

export const attestorSetShape = object({
  count: optional(integer(0, Number.MAX_SAFE_INTEGER)),
  entries: optional(listOf(entry)),
})

const verification = object({
  failureAction: optional(action),
  type: optional(oneOf('Cosign', 'SigstoreBundle', 'Notary')),
  image: word,
  imageReferences: words,
  skipImageReferences: words,
  key: word,
  roots: word,
  subject: word,
  issuer: word,
  additionalExtensions: pairs,
  annotations: pairs,
  repository: word,
  attestors: optional(listOf(attestorSetShape)),
  attestations: optional(
    listOf(
      object({
        name: word,
        type: word,
        predicateType: word,
        attestors: optional(listOf(attestorSetShape)),
        conditions: optional(listOf(anything)),
      }),
    ),
  ),
  mutateDigest: optional(flag),
  verifyDigest: optional(flag),
  required: optional(flag),
  validate: optional(object({ message: word, deny: unread })),
  imageRegistryCredentials: optional(
    object({ allowInsecureRegistry: optional(flag), providers: words, secrets: words }),
  ),
  cosignOCI11: unread,
  useCache: unread,
})

/** The fields that a rule of any type may have. */
export const ruleFields = {
  name: required(nonBlank),
  match: required(match),
  exclude: optional(match),
  preconditions: unread,
  celPreconditions: unread,
  context: unread,
  imageExtractors: unread,
  // A cluster stores empty objects for the types that a rule does not have.
  validate: unread,
  mutate: unread,
  generate: unread,
  reportProperties: unread,
  skipBackgroundRequests: unread,
}

export const ruleShape = object({ ...ruleFields, verifyImages: required(listOf(verification)) })

export const overrides = listOf(
  object({
    action: required(action),
    namespaces: words,
    namespaceSelector: optional(selectorShape),
  }),
)

export const specShape = object({
  rules: required(listOf(anything)),
  applyRules: optional(oneOf('All', 'One')),
  admission: optional(flag),
  emitWarning: optional(flag),
  validationFailureAction: optional(action),
  validationFailureActionOverrides: optional(overrides),
  failurePolicy,
  webhookTimeoutSeconds: seconds,
  webhookConfiguration: optional(
    object({
      failurePolicy,
      timeoutSeconds: seconds,
      matchConditions: optional(
        listOf(object({ name: required(text), expression: required(text) })),
      ),
    }),
  ),
  background: unread,
  schemaValidation: unread,
  generateExisting: unread,
  generateExistingOnPolicyUpdate: unread,
  mutateExistingOnPolicyUpdate: unread,
  useServerSideApply: unread,
})

export type Read<S extends (...args: never[]) => unknown> = NonNullable<ReturnType<S>>

export type KyvernoSpec = Read<typeof specShape>
export type KyvernoRule = Read<typeof ruleShape>
export type KyvernoMatch = Read<typeof match>
export type KyvernoFilter = Read<typeof filter>
export type KyvernoVerification = Read<typeof verification>
export type KyvernoAttestorSet = Read<typeof attestorSetShape>
export type KyvernoAttestor = Read<typeof entry>

/** True if Kyverno would substitute something in this value before it uses it. */
export function hasVariables(value: unknown): boolean {
  return /\{\{|\$\(/.test(JSON.stringify(value) ?? '')
}
