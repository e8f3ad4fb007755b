import { ADMISSION_VARIABLES } from '#shared/cel/compile/declare/admission.ts'
import {
  type FunctionDeclaration,
  fn,
  member,
  overload,
} from '#shared/cel/compile/declare/declaration.ts'
import { KYVERNO_PORTS, KYVERNO_TYPES } from '#shared/cel/compile/declare/kyverno.ts'
import { createEnvironment, type Environment } from '#shared/cel/compile/environment.ts'
import { kubernetesLibrary, kyvernoLibrary } from '#shared/cel/library/extended.ts'
import { kyvernoFunctions } from '#shared/cel/library/kyverno.ts'
import { KYVERNO } from '#shared/cel/library/kyverno-context.ts'
import { kyvernoHostFunctions } from '#shared/cel/library/kyverno-host.ts'
import { specLibrary } from '#shared/cel/library/spec.ts'
import type { Library } from '#shared/cel/run/implementation.ts'
import type { Profile, RegexEngine, TypeName } from '#shared/cel/types.ts'
import { PURE_FUNCTIONS } from '#shared/policy/compile/environment.ts'
import { IMAGE_LIBRARY } from '#shared/policy/image-library.ts'
import type { SpecFunction, SpecRequest } from './request.ts'

/** Everything the expressions of a profile may call. */
export const LIBRARIES: Readonly<Record<Profile, Library>> = {
  kubernetes: kubernetesLibrary,
  kyverno: { ...kyvernoLibrary, ...kyvernoFunctions, ...kyvernoHostFunctions, ...IMAGE_LIBRARY },
  spec: specLibrary,
}

/** The environment of a ValidatingAdmissionPolicy validation with params, for this version. */
export function kubernetesEnvironment(minor: number | undefined, regex: RegexEngine): Environment {
  return createEnvironment({
    profile: 'kubernetes',
    variables: { ...ADMISSION_VARIABLES, params: 'dyn' },
    regex,
    ...(minor === undefined ? {} : { minor }),
  })
}

const KYVERNO_VARIABLES: Readonly<Record<string, TypeName>> = {
  object: 'dyn',
  oldObject: 'dyn',
  request: 'kubernetes.AdmissionRequest',
  namespaceObject: 'kubernetes.Namespace',
  images: 'map(string, list(string))',
  json: KYVERNO.json,
  yaml: KYVERNO.yaml,
}

/** The environment of an image policy's validations, minus cluster, registry and network calls. */
export function kyvernoEnvironment(regex: RegexEngine): Environment {
  return createEnvironment({
    profile: 'kyverno',
    variables: KYVERNO_VARIABLES,
    objectTypes: KYVERNO_TYPES,
    declare: [
      ...PURE_FUNCTIONS,
      ...KYVERNO_PORTS.yaml,
      ...KYVERNO_PORTS.gzip,
      ...KYVERNO_PORTS.time,
    ],
    regex,
  })
}

/** A plain cel-go environment with this container and these functions; callers add variables. */
export function specEnvironment({
  container,
  functions,
}: Pick<SpecRequest, 'container' | 'functions'>): Environment {
  return createEnvironment({
    profile: 'spec',
    container,
    variables: {},
    declare: functions.map(declarationOf),
  })
}

function declarationOf({ name, overloads }: SpecFunction): FunctionDeclaration {
  return fn(
    name,
    ...overloads.map(({ id, params, result, method }) =>
      (method ? member : overload)(id, params, result),
    ),
  )
}
