import { isRecord } from '#shared/json.ts'
import type { CompiledPolicy, PolicyAttestor } from '#shared/policy/types.ts'
import { isConstraints } from './constraints.ts'
import { among, type ShapeGuard } from './guards.ts'

const isText: ShapeGuard = (value) => typeof value === 'string' && value !== ''
const isFlag: ShapeGuard = (value) => typeof value === 'boolean'
const isList: ShapeGuard = (value) => Array.isArray(value) && value.every(isRecord)
const isSeconds: ShapeGuard = (value) => Number.isInteger(value)
const isActions: ShapeGuard = (value) =>
  Array.isArray(value) && value.length > 0 && value.every(among('Deny', 'Audit', 'Warn'))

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
  kind: among('ImageValidatingPolicy', 'NamespacedImageValidatingPolicy'),
  apiVersion: isText,
  name: isText,
  hash: (value) => typeof value === 'string' && /^[0-9a-f]{64}$/.test(value),
  source: isText,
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

/** The optional fields. `mode` is excluded because JSON mode policies are never deployed. */
const OPTIONAL: Readonly<Record<Exclude<keyof CompiledPolicy, Required | 'mode'>, ShapeGuard>> = {
  namespace: isText,
  autogen: among('defaults', 'cronjobs'),
  credentials: isRecord,
  timeoutSeconds: isSeconds,
}

type Required = {
  [K in keyof CompiledPolicy]-?: undefined extends CompiledPolicy[K] ? never : K
}[keyof CompiledPolicy]

/**
 * How a policy deviates from this version's compiled format, if it does. Expressions are checked
 * later, when they are planned.
 */
export function policyError(policy: object): string | undefined {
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
  const isNamespaced = members.get('kind') === 'NamespacedImageValidatingPolicy'
  return isNamespaced === members.has('namespace')
    ? undefined
    : 'its kind and namespace do not match'
}
