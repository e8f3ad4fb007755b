import { isRecord } from '../../json.ts'
import { MAX_MATCH_CONDITIONS } from '../../limits/webhook.ts'
import { compileGlob } from '../glob.ts'
import { isIdentifier, isQualifiedName } from '../names.ts'
import {
  type ClusterScope,
  getClusterScope,
  isNamespacedKind,
  type PolicyKind,
  type ValidationAction,
} from '../types.ts'
import { type AttestationFields, attestation } from './attestations.ts'
import { type AttestorFields, attestor } from './attestors.ts'
import { MISSING_CONSTRAINTS, matchConstraints } from './constraints.ts'
import { credentials } from './credentials.ts'
import { clusterMetadata, named, namespacedMetadata } from './metadata.ts'
import { MUTATION_FIELDS, MUTATION_SETTINGS } from './mutations.ts'
import type { LoadOptions } from './options.ts'
import {
  anything,
  type Diagnostics,
  defaulted,
  expression,
  flag,
  integer,
  isSet,
  listOf,
  nonBlank,
  type ObjectOf,
  object,
  oneOf,
  optional,
  own,
  type Path,
  required,
  type Shape,
  text,
  unsupportedValue,
} from './shape.ts'

/** A list of `{name, expression}` with unique names. */
function namedExpressions(name: Shape<string>, most?: number) {
  return listOf(object({ name: required(name), expression: required(expression) }), {
    unique: (item) => item.name,
    uniqueField: 'name',
    ...(most === undefined ? {} : { most }),
  })
}

const qualifiedName = named(isQualifiedName, 'must be a qualified name')

/** `matchConditions`, of policies and of exceptions. */
export const matchConditions = namedExpressions(qualifiedName, MAX_MATCH_CONDITIONS)

const variableName = named(isIdentifier, 'must be a CEL identifier that is not a reserved word')

/** A glob that matches image references. */
export const glob: Shape<string> = (value, path, errors) => {
  const pattern = text(value, path, errors)
  if (pattern === undefined || pattern === '') return pattern
  try {
    return compileGlob(pattern).pattern
  } catch (error) {
    return errors.add(path, error instanceof Error ? error.message : String(error))
  }
}

const imageReference = object(
  { glob: optional(glob), expression: optional(text) },
  (fields, path, errors) => {
    const given = ['glob', 'expression'].filter((name) => isSet(fields, name))
    if (given.length === 0) {
      errors.add(path, 'Required value: either glob or expression must be set')
    }
    if (given.length > 1) {
      errors.add(path, 'Invalid value: only one of glob and expression may be set')
    }
  },
)

const validation = object({
  expression: required(expression),
  message: optional(text),
  messageExpression: optional(text),
  reason: optional(text),
})

const auditAnnotation = object({
  key: required(qualifiedName),
  valueExpression: required(expression),
})

const validationConfigurations = object({
  mutateDigest: defaulted(flag, () => true),
  verifyDigest: defaulted(flag, () => true),
  required: defaulted(flag, () => true),
})

/** `Kubernetes` (the default) or `JSON`. Deployments reject the latter: see `JSON_MODE`. */
export const evaluationMode: Shape<string> = (value, path, errors) => {
  const mode = text(value, path, errors)
  if (mode === undefined || ['', 'Kubernetes', 'JSON'].includes(mode)) return mode
  return errors.add(path, unsupportedValue(mode, ['Kubernetes', 'JSON']), 'POLICY_UNSUPPORTED')
}

/** Why evaluation mode JSON is refused in a deployment. */
export const JSON_MODE =
  'evaluation mode "JSON" is for files, not admission requests: only `countersign test` runs this policy'

const evaluationFields = {
  admission: optional(object({ enabled: defaulted(flag, () => true) })),
  background: optional(object({ enabled: defaulted(flag, () => true) })),
  mode: optional(evaluationMode),
}

// `[]` disables autogen, whereas an absent list means every controller.
const podControllers = optional(object({ controllers: optional(listOf(text)) }))

const ACTIONS: readonly ValidationAction[] = ['Deny', 'Audit', 'Warn']

const specFields = {
  attestations: optional(
    listOf(attestation, { unique: (item: AttestationFields) => item.name, uniqueField: 'name' }),
  ),
  attestors: required(
    listOf(attestor, { unique: (item: AttestorFields) => item.name, uniqueField: 'name' }),
  ),
  auditAnnotations: defaulted(
    listOf(auditAnnotation, { unique: (item) => item.key, uniqueField: 'key', most: 20 }),
    () => [],
  ),
  autogen: optional(object({ podControllers })),
  credentials: optional(credentials),
  evaluation: optional(object(evaluationFields)),
  failurePolicy: defaulted(oneOf('Ignore', 'Fail'), () => 'Fail' as const),
  images: defaulted(namedExpressions(nonBlank), () => []),
  matchConditions: defaulted(matchConditions, () => []),
  matchConstraints: required(matchConstraints, MISSING_CONSTRAINTS),
  matchImageReferences: defaulted(listOf(imageReference), () => []),
  validationActions: defaulted(listOf(oneOf(...ACTIONS), { unique: (action) => action }), () => []),
  validationConfigurations: defaulted(validationConfigurations, () => ({
    mutateDigest: true,
    verifyDigest: true,
    required: true,
  })),
  validations: required(listOf(validation)),
  variables: defaulted(namedExpressions(variableName), () => []),
  webhookConfiguration: optional(object({ timeoutSeconds: optional(integer(1, 30)) })),
}

/** In JSON mode `matchConstraints` is optional, because resource rules do not apply to files. */
const JSON_FIELDS = {
  matchConstraints: defaulted(matchConstraints, () => ({
    resourceRules: [],
    excludeResourceRules: [],
  })),
}

const validatingFields = {
  auditAnnotations: specFields.auditAnnotations,
  autogen: optional(
    object({
      podControllers,
      validatingAdmissionPolicy: optional(object({ enabled: optional(flag) })),
    }),
  ),
  evaluation: specFields.evaluation,
  failurePolicy: specFields.failurePolicy,
  matchConditions: specFields.matchConditions,
  matchConstraints: specFields.matchConstraints,
  validationActions: specFields.validationActions,
  validations: defaulted(listOf(validation), () => []),
  variables: specFields.variables,
  webhookConfiguration: specFields.webhookConfiguration,
}

const { validationActions: _, validations: __, ...commonFields } = validatingFields

const mutatingFields = {
  ...commonFields,
  ...MUTATION_FIELDS,
  autogen: optional(
    object({
      podControllers,
      mutatingAdmissionPolicy: optional(object({ enabled: optional(flag) })),
    }),
  ),
  evaluation: optional(object({ ...evaluationFields, ...MUTATION_SETTINGS })),
  matchConditions: defaulted(namedExpressions(nonBlank, MAX_MATCH_CONDITIONS), () => []),
}

/** Reads the spec of a ValidatingPolicy or MutatingPolicy as that of a policy which asks nothing about images. */
function withoutImages(
  shape: Shape<ObjectOf<typeof validatingFields> | ObjectOf<typeof mutatingFields>>,
): Shape<PolicySpec> {
  return (value, path, errors) => {
    const read = shape(value, path, errors)
    if (read === undefined) return undefined
    const validationConfigurations = { mutateDigest: false, verifyDigest: false, required: false }
    return {
      validationActions: [],
      validations: [],
      ...read,
      attestors: [],
      images: [],
      matchImageReferences: [],
      validationConfigurations,
    }
  }
}

const SPECS: Record<ClusterScope, Record<'request' | 'json', Shape<PolicySpec>>> = {
  ivpol: { request: object(specFields), json: object({ ...specFields, ...JSON_FIELDS }) },
  vpol: {
    request: withoutImages(object(validatingFields)),
    json: withoutImages(object({ ...validatingFields, ...JSON_FIELDS })),
  },
  mpol: {
    request: withoutImages(object(mutatingFields)),
    json: withoutImages(object({ ...mutatingFields, ...JSON_FIELDS })),
  },
}

/** The spec of a policy with its defaults, expressions still as text. */
export type PolicySpec = ObjectOf<typeof specFields> & Partial<ObjectOf<typeof mutatingFields>>

/** A policy document that has passed schema validation. */
export interface PolicyDocument {
  kind: PolicyKind
  apiVersion: string
  name: string
  namespace?: string
  /** From Kyverno's annotations, for reports. */
  category?: string
  severity?: string
  spec: PolicySpec
}

/** The shape of a Kubernetes object with the given `metadata` and `spec`. */
export function documentOf<M, S>(metadata: Shape<M>, spec: Shape<S>) {
  return object({
    apiVersion: required(text),
    kind: required(text),
    metadata: required(metadata),
    spec: required(spec),
    status: optional(anything),
  })
}

/**
 * Validates a policy against the schema of Kyverno's CRD. Returns the document with its defaults,
 * or undefined after adding every error to `errors`. Expressions and keys are not checked here.
 */
export function readPolicy(
  value: unknown,
  path: Path,
  errors: Diagnostics,
  kind: PolicyKind = 'ImageValidatingPolicy',
  { defaultNamespace, jsonMode = false }: LoadOptions = {},
): PolicyDocument | undefined {
  const isJson = isJsonMode(value)
  if (isJson && !jsonMode) {
    errors.add([...path, 'spec', 'evaluation', 'mode'], JSON_MODE, 'POLICY_UNSUPPORTED')
  }
  const metadata: Shape<{
    name: string
    namespace?: string | undefined
    annotations?: Record<string, string> | undefined
  }> = isNamespacedKind(kind) ? namespacedMetadata(kind, defaultNamespace) : clusterMetadata
  const specs = SPECS[getClusterScope({ kind })]
  const read = documentOf(metadata, isJson && jsonMode ? specs.json : specs.request)(
    value,
    path,
    errors,
  )
  if (read === undefined) return undefined
  const { name, namespace, annotations } = read.metadata
  const category = annotations?.['policies.kyverno.io/category']
  const severity = annotations?.['policies.kyverno.io/severity']
  const { validationActions, ...fields } = read.spec
  return {
    kind,
    apiVersion: read.apiVersion,
    name,
    ...(namespace === undefined ? {} : { namespace }),
    ...(category && { category }),
    ...(severity && { severity }),
    spec: { ...fields, validationActions: actionsOf(validationActions) },
  }
}

/** True if a raw document has evaluation mode JSON, which applies to files instead of requests. */
export function isJsonMode(value: unknown): boolean {
  const at = (from: unknown, name: string) => (isRecord(from) ? own(from, name) : undefined)
  return at(at(at(value, 'spec'), 'evaluation'), 'mode') === 'JSON'
}

/** An empty list defaults to Deny, so that an omission fails closed. */
function actionsOf(actions: ValidationAction[]): ValidationAction[] {
  return actions.length === 0 ? ['Deny'] : actions
}
