import type { Profile } from '../types.ts'
import { ADMISSION_TYPES, KYVERNO_ADMISSION_TYPES, type ObjectTypes } from './declare/admission.ts'
import type { FunctionDeclaration } from './declare/declaration.ts'
import {
  COMPREHENSION_FUNCTIONS,
  ENCODER_FUNCTIONS,
  KUBERNETES_REGEX_FUNCTIONS,
  kubernetesListFunctions,
  LIST_EXTENSION_FUNCTIONS,
  MATH_FUNCTIONS,
  OPTIONAL_FUNCTIONS,
  REGEX_EXTENSION_FUNCTIONS,
  SET_FUNCTIONS,
  stringFunctions,
} from './declare/extensions.ts'
import {
  AUTHORIZER_FUNCTIONS,
  AUTHORIZER_SELECTOR_FUNCTIONS,
  AUTHORIZER_TYPES,
  CIDR_FUNCTIONS,
  CIDR_MASK_FUNCTIONS,
  CIDR_TYPE,
  FORMAT_TYPE,
  IP_FUNCTIONS,
  IP_TYPE,
  NAMED_FORMAT_FUNCTIONS,
  QUANTITY_FUNCTIONS,
  QUANTITY_TYPE,
  SEMVER_FUNCTIONS,
  SEMVER_TYPE,
  URL_FUNCTIONS,
  URL_TYPE,
} from './declare/kubernetes.ts'
import { standardFunctions } from './declare/standard.ts'
import {
  BIND_MACROS,
  MATH_MACROS,
  type Macro,
  OPTIONAL_MACROS,
  SORT_BY_MACROS,
  STANDARD_MACROS,
  TWO_VARIABLE_MACROS,
} from './parse/macros.ts'

/** The range of Kubernetes minor versions an environment can emulate. */
export const NEWEST_MINOR = 38
export const OLDEST_MINOR = 30
/**
 * The version whose libraries image policies get, and the default for `minor`. It deliberately does
 * not follow `NEWEST_MINOR`.
 */
export const BASELINE_MINOR = 37

/**
 * The AST validators that run after type checking:
 * - `literals`: constant durations, timestamps and patterns are valid
 * - `homogeneous`: list and map literals have one element type
 * - `format`: format strings match their arguments
 * - `format-mixed`: the same for the newer formatter, whose numeric clauses take any number
 * - `network`: constant IP addresses and CIDRs are valid
 * - `plain-fields`: no field name is back-quoted (checked on the tokens instead)
 */
export type Validator =
  'literals' | 'homogeneous' | 'format' | 'format-mixed' | 'network' | 'plain-fields'

/** The base declarations of a profile, which `EnvironmentOptions` adds to. */
export interface ProfileDeclarations {
  functions: readonly FunctionDeclaration[]
  macros: readonly Macro[]
  objectTypes: ObjectTypes
  /** Opaque types an expression can name, as in `type(x) == net.IP`. */
  opaqueTypes: readonly string[]
  /** Object types that have no selectable fields. */
  structTypes: readonly string[]
  validators: readonly Validator[]
}

const NETWORK_TYPES = [IP_TYPE, CIDR_TYPE]

/** The declarations of a profile; `minor` is the version the `kubernetes` profile emulates. */
export function getDeclarations(
  profile: Profile,
  minor: number = BASELINE_MINOR,
): ProfileDeclarations {
  if (profile === 'spec') return SPEC
  return profile === 'kyverno' ? KYVERNO : kubernetes(minor)
}

/**
 * The API server's base environment at a minor version. `minor` can be 29, for new expressions on
 * 1.30.
 */
function kubernetes(minor: number): ProfileDeclarations {
  const since = <T>(introduced: number, items: readonly T[]): readonly T[] =>
    minor >= introduced ? items : []
  return {
    functions: [
      ...standardFunctions(true),
      ...OPTIONAL_FUNCTIONS,
      ...stringFunctions(2),
      ...URL_FUNCTIONS,
      ...KUBERNETES_REGEX_FUNCTIONS,
      ...kubernetesListFunctions(minor >= 37 ? 1 : 0),
      ...QUANTITY_FUNCTIONS,
      ...SET_FUNCTIONS,
      ...since(30, IP_FUNCTIONS),
      ...since(30, CIDR_FUNCTIONS),
      ...AUTHORIZER_FUNCTIONS,
      ...since(31, NAMED_FORMAT_FUNCTIONS),
      ...since(31, AUTHORIZER_SELECTOR_FUNCTIONS),
      ...since(32, COMPREHENSION_FUNCTIONS),
      ...since(33, SEMVER_FUNCTIONS),
      ...since(34, LIST_EXTENSION_FUNCTIONS),
      ...since(38, CIDR_MASK_FUNCTIONS),
    ],
    macros: [
      ...STANDARD_MACROS,
      ...OPTIONAL_MACROS,
      ...since(32, TWO_VARIABLE_MACROS),
      ...since(34, SORT_BY_MACROS),
    ],
    objectTypes: ADMISSION_TYPES,
    opaqueTypes: since(30, NETWORK_TYPES),
    structTypes: [URL_TYPE, QUANTITY_TYPE, SEMVER_TYPE, FORMAT_TYPE, ...AUTHORIZER_TYPES],
    validators: ['literals', 'homogeneous', 'format'],
  }
}

/** Kyverno's base environment: the API server's libraries plus cel-go's own extensions. */
const KYVERNO: ProfileDeclarations = {
  ...kubernetes(BASELINE_MINOR),
  functions: [
    ...kubernetes(BASELINE_MINOR).functions,
    ...MATH_FUNCTIONS,
    ...ENCODER_FUNCTIONS,
    ...REGEX_EXTENSION_FUNCTIONS,
  ],
  macros: [...kubernetes(BASELINE_MINOR).macros, ...BIND_MACROS, ...MATH_MACROS],
  objectTypes: KYVERNO_ADMISSION_TYPES,
}

/** cel-go itself with every extension library at its newest version. */
const SPEC: ProfileDeclarations = {
  functions: [
    ...standardFunctions(true),
    ...OPTIONAL_FUNCTIONS,
    ...stringFunctions(4),
    ...LIST_EXTENSION_FUNCTIONS,
    ...SET_FUNCTIONS,
    ...COMPREHENSION_FUNCTIONS,
    ...MATH_FUNCTIONS,
    ...ENCODER_FUNCTIONS,
    ...IP_FUNCTIONS,
    ...CIDR_FUNCTIONS,
    ...CIDR_MASK_FUNCTIONS,
  ],
  macros: [
    ...STANDARD_MACROS,
    ...OPTIONAL_MACROS,
    ...TWO_VARIABLE_MACROS,
    ...SORT_BY_MACROS,
    ...BIND_MACROS,
    ...MATH_MACROS,
  ],
  objectTypes: {},
  opaqueTypes: NETWORK_TYPES,
  structTypes: [],
  validators: ['format-mixed', 'network'],
}
