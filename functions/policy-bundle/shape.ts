import type { PinnedCloudKey } from '#shared/deployment/config.ts'
import { isRecord } from '#shared/json.ts'
import {
  type CompiledPolicy,
  isMutatingKind,
  type LabelSelector,
  type MatchConstraints,
  POLICY_SCOPES,
  type PolicyAttestor,
  type ResourceRule,
} from '#shared/policy/types.ts'
import type { CloudAlgorithm } from '#shared/ports.ts'

export type ShapeGuard = (value: unknown) => boolean

/** A guard that accepts only these strings. */
const among =
  (...words: readonly string[]): ShapeGuard =>
  (value) =>
    typeof value === 'string' && words.includes(value)

/** One guard per field, so that adding a field to `T` without a guard is a type error. */
type Members<T> = Readonly<Record<keyof T, ShapeGuard>>

const isText: ShapeGuard = (value) => typeof value === 'string'
const listOf =
  (check: ShapeGuard): ShapeGuard =>
  (value) =>
    Array.isArray(value) && value.every(check)
const optional =
  (check: ShapeGuard): ShapeGuard =>
  (value) =>
    value === undefined || check(value)

/** An object with only these fields. An unknown one might change the policy's scope. */
function objectOf<T>(members: Members<T>): ShapeGuard {
  const checks = new Map<string, ShapeGuard>(Object.entries(members))
  return (value) => {
    if (!isRecord(value)) return false
    const own = new Map<string, unknown>(Object.entries(value))
    return (
      [...own.keys()].every((name) => checks.has(name)) &&
      [...checks].every(([name, check]) => check(own.get(name)))
    )
  }
}

const isLabels: ShapeGuard = (value) => isRecord(value) && Object.values(value).every(isText)

const isRequirement = objectOf<NonNullable<LabelSelector['matchExpressions']>[number]>({
  key: isText,
  operator: among('In', 'NotIn', 'Exists', 'DoesNotExist'),
  values: optional(listOf(isText)),
})

const isSelector = objectOf<LabelSelector>({
  matchLabels: optional(isLabels),
  matchExpressions: optional(listOf(isRequirement)),
})

const isRule = objectOf<ResourceRule>({
  apiGroups: listOf(isText),
  apiVersions: listOf(isText),
  operations: listOf(isText),
  resources: listOf(isText),
  resourceNames: optional(listOf(isText)),
  scope: optional(among('Cluster', 'Namespaced', '*')),
  isAdded: optional((value) => typeof value === 'boolean'),
})

/** True for well-formed compiled constraints. Nothing else checks them before the first request. */
const isConstraints: ShapeGuard = objectOf<MatchConstraints>({
  resourceRules: listOf(isRule),
  excludeResourceRules: listOf(isRule),
  matchPolicy: optional(among('Exact', 'Equivalent')),
  objectSelector: optional(isSelector),
  namespaceSelector: optional(isSelector),
})

const isNonEmptyText: ShapeGuard = (value) => typeof value === 'string' && value !== ''
const isFlag: ShapeGuard = (value) => typeof value === 'boolean'
const isList: ShapeGuard = (value) => Array.isArray(value) && value.every(isRecord)
const isSeconds: ShapeGuard = (value) => Number.isInteger(value)
const isActions: ShapeGuard = (value) =>
  Array.isArray(value) && value.length > 0 && value.every(among('Deny', 'Audit', 'Warn'))

const isAlgorithm = objectOf<CloudAlgorithm>({
  scheme: among('ECDSA', 'RSASSA_PKCS1_V1_5', 'RSASSA_PSS'),
  hash: among('sha256', 'sha384', 'sha512'),
})

/** True for well-formed pinned keys of Azure and Google Cloud, or none. */
export const areCloudKeys = optional(
  listOf(
    objectOf<PinnedCloudKey>({
      key: isText,
      version: isNonEmptyText,
      spki: isText,
      algorithms: listOf(isAlgorithm),
      expiresAt: optional(Number.isFinite),
      isLatest: optional((value) => value === true),
      rank: optional(Number.isInteger),
    }),
  ),
)

/** A record, so that a new attestor kind is a type error until it is listed. */
const ATTESTOR_KINDS: Readonly<Record<PolicyAttestor['kind'], true>> = {
  'cosign-key': true,
  'cosign-keyless': true,
  'cosign-certificate': true,
  notary: true,
  unresolved: true,
}

const isAttestors: ShapeGuard = (value) =>
  Array.isArray(value) &&
  value.every((each) => {
    const { kind } = isRecord(each) ? each : {}
    return typeof kind === 'string' && Object.hasOwn(ATTESTOR_KINDS, kind)
  })

/** The required fields of a compiled policy. */
const MEMBERS: Readonly<Record<Required, ShapeGuard>> = {
  kind: among(...Object.keys(POLICY_SCOPES)),
  apiVersion: isNonEmptyText,
  name: isNonEmptyText,
  hash: (value) => typeof value === 'string' && /^[0-9a-f]{64}$/.test(value),
  source: isNonEmptyText,
  failurePolicy: among('Fail', 'Ignore'),
  validationActions: isActions,
  matchConstraints: isConstraints,
  matchConditions: isList,
  matchImageReferences: isList,
  images: isList,
  variables: isList,
  attestors: isAttestors,
  attestations: isList,
  validations: isList,
  auditAnnotations: isList,
  moreNeverHurts: isFlag,
  mutateDigest: isFlag,
  verifyDigest: isFlag,
  required: isFlag,
  exceptions: isList,
}

/** The optional fields. Policies with `mode` or `admission` are excluded, since they never decide a request. */
const OPTIONAL: Readonly<
  Record<Exclude<keyof CompiledPolicy, Required | 'mode' | 'admission'>, ShapeGuard>
> = {
  namespace: isNonEmptyText,
  autogen: among('defaults', 'cronjobs', 'extract'),
  mutations: listOf(
    objectOf({ patchType: among('ApplyConfiguration', 'JSONPatch'), expression: isRecord }),
  ),
  isReinvoked: (value) => value === true,
  replacesAtomic: (value) => value === true,
  allowsUnverified: (value) => value === true,
  schemas: (value) => isRecord(value) && Object.values(value).every(isRecord),
  signerAttestations: listOf(isNonEmptyText),
  isBlock: (value) => value === true,
  isPerPlatform: (value) => value === true,
  credentials: isRecord,
  timeoutSeconds: isSeconds,
  background: (value) => value === false,
  hasNotaryIdentities: (value) => value === true,
  category: isText,
  severity: isText,
}

type Required = {
  [K in keyof CompiledPolicy]-?: undefined extends CompiledPolicy[K] ? never : K
}[keyof CompiledPolicy]

/**
 * How a policy deviates from this version's compiled format, if it does. Expressions are checked
 * later, when they are planned.
 */
export function findShapeError(policy: object): string | undefined {
  const members = new Map<string, unknown>(Object.entries(policy))
  for (const [name, check] of Object.entries(MEMBERS)) {
    if (!check(members.get(name))) return `its ${name} is invalid or not supported by this version`
  }
  for (const [name, value] of members) {
    if (Object.hasOwn(MEMBERS, name)) continue
    const check = Object.hasOwn(OPTIONAL, name)
      ? OPTIONAL[name as keyof typeof OPTIONAL]
      : undefined
    if (check?.(value) !== true) return `its ${name} is invalid or not supported by this version`
  }
  if (isMutatingKind(String(members.get('kind'))) !== members.has('mutations'))
    return 'its kind and mutations do not match'
  const isNamespaced = String(members.get('kind')).startsWith('Namespaced')
  return isNamespaced === members.has('namespace')
    ? undefined
    : 'its kind and namespace do not match'
}
