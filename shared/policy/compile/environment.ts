import {
  type FunctionDeclaration,
  fn,
  hostFn,
  member,
  overload,
} from '../../cel/compile/declare/declaration.ts'
import {
  KYVERNO_FUNCTIONS,
  KYVERNO_PORTS,
  KYVERNO_TYPES,
  NAMESPACED_RESOURCE_FUNCTIONS,
} from '../../cel/compile/declare/kyverno.ts'
import { createEnvironment, type Environment } from '../../cel/compile/environment.ts'
import { KYVERNO } from '../../cel/library/kyverno-context.ts'
import { LENIENT_OR_VALUE } from '../../cel/run/call.ts'
import type { TypeName } from '../../cel/types.ts'
import { remember } from '../../remember.ts'

/**
 * CEL declarations for image policies, matching Kyverno's environments. Only the checker needs
 * them. The implementations are in `image-library.ts`, so deployed policies run without this file.
 */

const IMAGE = 'kyverno.Image'
const VARIABLES = 'kyverno.variables'
const EXCEPTIONS = 'kyverno.Exceptions'

/** Image reference parsing. It does no I/O, so every environment has it. */
const PARSE_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('parseImageReference', overload('parse_image_reference_string', ['string'], IMAGE)),
  fn('image', overload('image_string', ['string'], IMAGE)),
  fn('isImage', overload('is_image_string', ['string'], 'bool')),
  fn('containsDigest', member('image_contains_digest', [IMAGE], 'bool')),
  fn('registry', member('image_registry', [IMAGE], 'string')),
  fn('repository', member('image_repository', [IMAGE], 'string')),
  fn('identifier', member('image_identifier', [IMAGE], 'string')),
  fn('identifierWithSeparator', member('image_identifier_with_separator', [IMAGE], 'string')),
  fn('tag', member('image_tag', [IMAGE], 'string')),
  fn('digest', member('image_digest', [IMAGE], 'string')),
]

/** Host calls. Available only where the engine can re-evaluate once the result has arrived. */
const HOST_FUNCTIONS: readonly FunctionDeclaration[] = [
  hostFn(
    'verifyImageSignatures',
    overload('verify_image_signatures_string_list', ['string', 'list(dyn)'], 'int'),
  ),
  hostFn(
    'verifyAttestationSignatures',
    overload(
      'verify_attestation_signatures_string_string_list',
      ['string', 'string', 'list(dyn)'],
      'int',
    ),
  ),
  hostFn('extractPayload', overload('extract_payload_string_string', ['string', 'string'], 'dyn')),
  hostFn('getImageData', overload('get_image_data_string', ['string'], 'dyn')),
]

/** The host calls about images that a ValidatingPolicy has too. */
const METADATA_FUNCTIONS: readonly FunctionDeclaration[] = [
  hostFn('image.GetMetadata', overload('image_get_metadata_string', ['string'], 'dyn')),
  hostFn('image.getMetadata', overload('image_get_metadata_camel_string', ['string'], 'dyn')),
]

const REQUEST_VARIABLES: Readonly<Record<string, TypeName>> = {
  object: 'dyn',
  oldObject: 'dyn',
  request: 'kubernetes.AdmissionRequest',
  namespaceObject: 'kubernetes.Namespace',
  json: KYVERNO.json,
}

/** Libraries whose functions are host calls. */
const CONTEXT_VARIABLES: Readonly<Record<string, TypeName>> = {
  resource: KYVERNO.resource,
  http: KYVERNO.http,
  yaml: KYVERNO.yaml,
}

/** Host calls unrelated to images, except `resource`, whose overloads depend on the policy kind. */
const CONTEXT_FUNCTIONS: readonly FunctionDeclaration[] = [
  ...KYVERNO_PORTS.http,
  ...KYVERNO_PORTS.yaml,
  ...KYVERNO_PORTS.gzip,
  ...KYVERNO_PORTS.random,
  ...KYVERNO_PORTS.time,
]

const IMAGE_VARIABLES: Readonly<Record<string, TypeName>> = {
  images: 'map(string, list(string))',
  attestors: 'map(string, dyn)',
  attestations: 'map(string, string)',
  exceptions: EXCEPTIONS,
}

const IMAGE_TYPES = {
  ...KYVERNO_TYPES,
  [EXCEPTIONS]: { allowedImages: 'list(string)', allowedValues: 'list(string)' },
}

const FILE_VARIABLES: Readonly<Record<string, TypeName>> = { object: 'dyn', json: KYVERNO.json }

/** Functions that make no host calls. */
export const PURE_FUNCTIONS: readonly FunctionDeclaration[] = [
  ...PARSE_FUNCTIONS,
  ...KYVERNO_FUNCTIONS,
]

/** For exceptions and image extractors: they run before images are known, so they see neither them nor `variables`. */
export const requestEnvironment = once(() =>
  createEnvironment({
    profile: 'kyverno',
    variables: REQUEST_VARIABLES,
    objectTypes: KYVERNO_TYPES,
    declare: PURE_FUNCTIONS,
  }),
)

/** For `matchImageReferences`: `ref` and the reference parsing functions. */
export const referenceEnvironment = once(() =>
  createEnvironment({
    profile: 'kyverno',
    variables: { ref: 'string' },
    declare: PARSE_FUNCTIONS,
  }),
)

const baseEnvironment = once(() => environmentWith(KYVERNO_PORTS.resource))

const namespacedEnvironment = once(() => environmentWith(NAMESPACED_RESOURCE_FUNCTIONS))

function environmentWith(resources: readonly FunctionDeclaration[]): Environment {
  return createEnvironment({
    profile: 'kyverno',
    variables: { ...REQUEST_VARIABLES, ...IMAGE_VARIABLES, ...CONTEXT_VARIABLES },
    objectTypes: IMAGE_TYPES,
    declare: [
      ...PURE_FUNCTIONS,
      ...HOST_FUNCTIONS,
      ...METADATA_FUNCTIONS,
      ...CONTEXT_FUNCTIONS,
      ...resources,
    ],
  })
}

const conditionBase = once(() => conditionEnvironmentWith(KYVERNO_PORTS.resource))

const namespacedConditionBase = once(() => conditionEnvironmentWith(NAMESPACED_RESOURCE_FUNCTIONS))

function conditionEnvironmentWith(resources: readonly FunctionDeclaration[]): Environment {
  return createEnvironment({
    profile: 'kyverno',
    variables: { ...REQUEST_VARIABLES, ...CONTEXT_VARIABLES },
    objectTypes: KYVERNO_TYPES,
    declare: [...PURE_FUNCTIONS, ...METADATA_FUNCTIONS, ...CONTEXT_FUNCTIONS, ...resources],
  })
}

/** For the match conditions of an image policy: they may look something up, but verify nothing. */
export function conditionEnvironment(isNamespaced = false): Environment {
  return isNamespaced ? namespacedConditionBase() : conditionBase()
}

/** For match conditions and image extractors in JSON mode, which has no request. */
export const fileEnvironment = once(() =>
  createEnvironment({
    profile: 'kyverno',
    variables: FILE_VARIABLES,
    objectTypes: KYVERNO_TYPES,
    declare: PURE_FUNCTIONS,
  }),
)

/** For all other expressions in JSON mode. As in Kyverno, `variables` is not declared. */
export const filePolicyEnvironment = once(() =>
  createEnvironment({
    profile: 'kyverno',
    variables: { ...FILE_VARIABLES, ...IMAGE_VARIABLES },
    objectTypes: IMAGE_TYPES,
    declare: [...PURE_FUNCTIONS, ...HOST_FUNCTIONS, ...METADATA_FUNCTIONS],
  }),
)

/**
 * For variables, validations, messages and audit annotations. `variables` are those compiled so
 * far, with their types. In a namespaced policy `resource` has one namespace, the policy's.
 */
export function policyEnvironment(
  variables: ReadonlyMap<string, TypeName>,
  isNamespaced = false,
): Environment {
  const base = isNamespaced ? namespacedEnvironment() : baseEnvironment()
  return addVariables(base, variables)
}

/** The functions without host calls of a ValidatingPolicy, whose `orValue` takes any value. */
const VALIDATING_FUNCTIONS: readonly FunctionDeclaration[] = [
  ...PURE_FUNCTIONS,
  fn('x509.decode', overload('x509_decode_string', ['string'], 'dyn')),
  fn('orValue', member(LENIENT_OR_VALUE, ['dyn', 'dyn'], 'dyn')),
]

/** For the exceptions of a ValidatingPolicy. */
export const validatingExceptionEnvironment = once(() =>
  createEnvironment({
    profile: 'kyverno',
    variables: { ...REQUEST_VARIABLES, exceptions: EXCEPTIONS },
    objectTypes: IMAGE_TYPES,
    declare: VALIDATING_FUNCTIONS,
  }),
)

const validatingBase = once(() => validatingEnvironmentWith(KYVERNO_PORTS.resource))

const namespacedValidatingBase = once(() =>
  validatingEnvironmentWith(NAMESPACED_RESOURCE_FUNCTIONS),
)

const mutatingBase = once(() => validatingEnvironmentWith(KYVERNO_PORTS.resource, true))

const namespacedMutatingBase = once(() =>
  validatingEnvironmentWith(NAMESPACED_RESOURCE_FUNCTIONS, true),
)

function validatingEnvironmentWith(
  resources: readonly FunctionDeclaration[],
  patchTypes = false,
): Environment {
  return createEnvironment({
    patchTypes,
    profile: 'kyverno',
    variables: { ...REQUEST_VARIABLES, ...CONTEXT_VARIABLES, exceptions: EXCEPTIONS },
    objectTypes: IMAGE_TYPES,
    declare: [...VALIDATING_FUNCTIONS, ...METADATA_FUNCTIONS, ...CONTEXT_FUNCTIONS, ...resources],
  })
}

/** For the match conditions of a ValidatingPolicy, which come after its exceptions and before its variables. */
export function validatingConditionEnvironment(isNamespaced = false): Environment {
  return isNamespaced ? namespacedValidatingBase() : validatingBase()
}

/** Like `policyEnvironment`, for a ValidatingPolicy in either evaluation mode: nothing verifies images. */
export function validatingEnvironment(
  variables: ReadonlyMap<string, TypeName>,
  isNamespaced = false,
): Environment {
  const base = validatingConditionEnvironment(isNamespaced)
  return addVariables(base, variables)
}

/** For every expression of a MutatingPolicy: the same, with `Object` and `JSONPatch`. */
export function mutatingEnvironment(
  variables: ReadonlyMap<string, TypeName>,
  isNamespaced = false,
): Environment {
  const base = isNamespaced ? namespacedMutatingBase() : mutatingBase()
  return addVariables(base, variables)
}

/** Policies whose variables have the same names and types get the same environment. */
const addVariables = remember(
  (base: Environment, variables: ReadonlyMap<string, TypeName>) =>
    base.extend({ variables: VARIABLES }, { [VARIABLES]: Object.fromEntries(variables) }),
  (base, variables) => [base, ...[...variables].flat()],
)

/** Memoizes an environment. They are immutable, so all policies share them. */
function once(make: () => Environment): () => Environment {
  let made: Environment | undefined
  return () => {
    made ??= make()
    return made
  }
}

const EARLY =
  "is not available in exceptions, image extractors or matchImageReferences; use it in a policy's match conditions, variables or validations"

/**
 * Kyverno names that are unsupported, or unavailable in some environments, with the reason to
 * report instead of "undeclared reference".
 */
export const UNSUPPORTED_NAMES: ReadonlyMap<string, string> = new Map([
  ['namespaceObject', 'is not available here'],
  ['authorizer', 'is not available in Kyverno policies'],
  [
    'globalContext',
    'is not supported: the cluster is not watched between requests; use resource.list or resource.get',
  ],
  ['x509', 'has only decode, and only in a ValidatingPolicy'],
  [
    'time',
    "has only toCron and truncate here: time.now is for a policy's match conditions, variables and validations",
  ],
  ...['resource', 'http', 'random', 'yaml', 'gzip'].map((name): [string, string] => [name, EARLY]),
])

/**
 * Overloads declared only so that a call is rejected with a reason, keyed by overload id prefix.
 */
export const REFUSED_CALLS: ReadonlyMap<string, string> = new Map([
  ['resource_post_', 'resource.post is not supported: the connection to the cluster is read-only'],
  ['http_put_', 'http.put is not supported: use http.get or http.post'],
])
