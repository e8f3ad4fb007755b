import { gunzipSync, gzipSync } from 'node:zlib'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { VOLUME_LIST } from '#shared/admission/workloads.ts'
import { fromBase64, fromUtf8, toBase64, utf8 } from '#shared/bytes.ts'
import { ADMISSION_VARIABLES } from '#shared/cel/compile/declare/admission.ts'
import {
  type FunctionDeclaration,
  fn,
  member,
  overload,
} from '#shared/cel/compile/declare/declaration.ts'
import { KYVERNO_PORTS, KYVERNO_TYPES } from '#shared/cel/compile/declare/kyverno.ts'
import { createEnvironment, type Environment } from '#shared/cel/compile/environment.ts'
import { withDoubles } from '#shared/cel/doubles.ts'
import { kubernetesLibrary, kyvernoLibrary } from '#shared/cel/library/extended.ts'
import { kyvernoFunctions } from '#shared/cel/library/kyverno.ts'
import { KYVERNO } from '#shared/cel/library/kyverno-context.ts'
import { kyvernoHostFunctions } from '#shared/cel/library/kyverno-host.ts'
import { specLibrary } from '#shared/cel/library/spec.ts'
import type { Library } from '#shared/cel/run/implementation.ts'
import type {
  Host,
  HostAnswer,
  HostCall,
  Profile,
  RegexEngine,
  TypeName,
} from '#shared/cel/types.ts'
import { CelError, type CelResult } from '#shared/cel/values.ts'
import { AdmissionError } from '#shared/errors.ts'
import { extractImages, listImageVolumes } from '#shared/image/extract.ts'
import { stringAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { CEL_MAX_UNPACKED_BYTES } from '#shared/limits/cel.ts'
import { PURE_FUNCTIONS } from '#shared/policy/compile/environment.ts'
import { IMAGE_LIBRARY } from '#shared/policy/image-library.ts'
import { parseYaml } from '#shared/yaml.ts'
import type { Input, SpecFunction, SpecRequest } from './request.ts'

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
    declare: functions.map(toDeclaration),
  })
}

function toDeclaration({ name, overloads }: SpecFunction): FunctionDeclaration {
  return fn(
    name,
    ...overloads.map(({ id, params, result, method }) =>
      (method ? member : overload)(id, params, result),
    ),
  )
}

type Answer = (argument: JsonValue | undefined, now: () => number) => JsonValue

/** Kyverno's host functions that can be evaluated locally. */
const ANSWERS: Readonly<Record<string, Answer>> = {
  // Go reads YAML into an `any` by way of JSON.
  'yaml.parse': (text) => withDoubles(parseYaml(String(text))[0] ?? null),
  'gzip.compress': (text) => toBase64(gzipSync(utf8(String(text)))),
  'gzip.decompress': (data) => unpacked(String(data)),
  'time.now': (_, now) => new Date(now()).toISOString(),
}

/** A synchronous host that does no I/O. */
export function createLocalHost(now: () => number): Host {
  return ({ name, args }: HostCall): HostAnswer => {
    const answer = Object.hasOwn(ANSWERS, name) ? ANSWERS[name] : undefined
    if (answer === undefined)
      return { kind: 'error', message: `${name}: not available in countersign cel` }
    try {
      return { kind: 'value', value: answer(args[0], now) }
    } catch (thrown) {
      // Malformed input becomes a CEL error value, and evaluation continues.
      return { kind: 'error', message: `${name}: ${describeError(thrown)}` }
    }
  }
}

function describeError(thrown: unknown): string {
  return thrown instanceof AdmissionError || thrown instanceof Error
    ? thrown.message
    : String(thrown)
}

function unpacked(data: string): string {
  const bytes = fromBase64(data)
  if (bytes === undefined) throw new TypeError('not base64')
  return fromUtf8(gunzipSync(bytes, { maxOutputLength: CEL_MAX_UNPACKED_BYTES }))
}

/** The CEL variable `images`: the Pod template's images, from `object` or else `oldObject`. */
export function findImages({ object, oldObject }: Input): CelResult {
  try {
    const request = requestAbout(toObject(object), toObject(oldObject))
    const { map } = extractImages(request)
    const all = 'containers' in map ? { ...map, [VOLUME_LIST]: listImageVolumes(request) } : map
    return Object.fromEntries(Object.entries(all).map(([name, images]) => [name, [...images]]))
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return new CelError(thrown.message)
    throw thrown
  }
}

function toObject(value: JsonValue | undefined): JsonObject | null {
  return isJsonObject(value) ? value : null
}

/** A minimal AdmissionRequest for image extraction, with the kind taken from the object. */
function requestAbout(object: JsonObject | null, oldObject: JsonObject | null): AdmissionRequest {
  const either = object ?? oldObject ?? {}
  const [version = '', group = ''] = stringAt(either, 'apiVersion').split('/').reverse()
  return {
    uid: '',
    kind: { group, version, kind: stringAt(either, 'kind') },
    resource: { group, version, resource: '' },
    operation: object === null ? 'DELETE' : 'CREATE',
    userInfo: {},
    object,
    oldObject,
    options: null,
  }
}
