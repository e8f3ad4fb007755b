import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { readPolicyFiles } from '#cli/config/policy-files.ts'
import { readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import type { UserInfo } from '#shared/admission/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { getOwn, isJsonObject, isRecord, type JsonObject, type JsonValue } from '#shared/json.ts'
import {
  anything,
  listOf,
  mapOf,
  object,
  optional,
  required,
  type Shape,
  text,
} from '#shared/policy/document/shape.ts'
import { parseJsonOrYaml } from '#shared/yaml.ts'
import { readShaped, type TestDocument, valuesFields } from './document.ts'

export interface Inputs {
  policies: readonly { name: string; text: string }[]
  /** Objects to be created, lists expanded. */
  resources: readonly JsonObject[]
  /** The payload for JSON-mode policies, and its file name. */
  payload?: { name: string; value: JsonObject }
  /** Objects that already exist in the cluster. */
  existing: readonly JsonObject[]
  userInfo?: UserInfo
}

type Warn = (note: string) => void

const meta = { apiVersion: optional(text), kind: optional(text), metadata: optional(anything) }
/** Kyverno has the fields beside `metadata`. They are also read under `spec`. */
const valuesFile = object({ ...meta, ...valuesFields, spec: optional(object(valuesFields)) })
const userInfoFile = object({
  ...meta,
  roles: optional(listOf(text)),
  clusterRoles: optional(listOf(text)),
  userInfo: required(
    object({
      username: optional(text),
      uid: optional(text),
      groups: optional(listOf(text)),
      extra: optional(mapOf(listOf(text))),
    }),
  ),
})
const clusterFile = object({
  ...meta,
  spec: required(
    object({
      resources: optional(listOf(anything)),
      crds: optional(anything),
      images: optional(
        unsupported('recorded image data is not supported: images come from registries'),
      ),
    }),
  ),
})

function unsupported(message: string): Shape<never> {
  return (_, at, errors) => errors.add(at, message, 'POLICY_UNSUPPORTED')
}

/** Reads all files that a test refers to. Errors carry the file and position. */
export async function readInputs(test: TestDocument, warn: Warn): Promise<Inputs> {
  const folder = path.dirname(test.file)
  const at = (name: string) => resolveFrom(folder, name)
  const texts = await Promise.all(
    [...test.policies, ...(test.exceptions ?? [])].map((name) =>
      readPolicyFiles(at(name), ({ file, message }) => warn(`${file} ${message}`)),
    ),
  )
  const resources = await Promise.all(
    (test.resources ?? []).map((name) => readObjects(at(name), warn)),
  )
  const clusters = await Promise.all(
    [...(test.clusterResources ?? []), ...(test.context === undefined ? [] : [test.context])].map(
      async (name) => (await readShaped(at(name), clusterFile)).spec.resources ?? [],
    ),
  )
  const fromFile =
    test.variables === undefined ? undefined : await readShaped(at(test.variables), valuesFile)
  const values = [test.values, fromFile, fromFile?.spec].filter((each) => each !== undefined)
  const user =
    test.userinfo === undefined ? undefined : await readShaped(at(test.userinfo), userInfoFile)
  const payload =
    test.jsonPayload === undefined ? undefined : await readPayload(at(test.jsonPayload))
  return {
    policies: texts.flat().map((each) => ({ name: each.file, text: each.text })),
    resources: resources.flat(),
    existing: [...clusters.flat(), ...values.flatMap(getNamespaces)].map(asObject),
    ...(payload !== undefined && { payload }),
    ...(user !== undefined && { userInfo: user.userInfo as UserInfo }),
  }
}

/** The objects of a file or of the files of a folder. */
async function readObjects(where: string, warn: Warn): Promise<JsonObject[]> {
  const files = await readPolicyFiles(where, ({ file }) =>
    warn(`${file} has no resources: it is empty, or its name does not end in .yaml, .yml or .json`),
  )
  return files.flatMap(({ file, text: content }) =>
    parseDocuments(file, content).flatMap((value) => {
      const items =
        isJsonObject(value) && getOwn(value, 'kind') === 'List' ? getOwn(value, 'items') : undefined
      return (Array.isArray(items) ? items : [value]).map((each) => {
        if (isJsonObject(each)) return each
        throw new CommandError(`${file} contains a document that is not an object`)
      })
    }),
  )
}

async function readPayload(file: string): Promise<{ name: string; value: JsonObject }> {
  const { text: content } = await readText(file, 'CONFIG_INVALID')
  const [value, ...more] = parseDocuments(file, content)
  if (isJsonObject(value) && more.length === 0) return { name: path.basename(file), value }
  throw new CommandError(`${file} must contain exactly one JSON object`)
}

function parseDocuments(file: string, content: string): JsonValue[] {
  try {
    return parseJsonOrYaml(content)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    const errors = thrown.errors.map((error) => ({ ...error, path: `${file}:${error.path}` }))
    throw new CommandError(`${file}: ${thrown.message}`, { errors })
  }
}

/** Namespace objects from `namespaces` and from the labels in `namespaceSelector`. */
function getNamespaces({
  namespaceSelector = [],
  namespaces = [],
}: NonNullable<TestDocument['values']>): unknown[] {
  const labelled = namespaceSelector.map(({ name, labels }) => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels: { 'kubernetes.io/metadata.name': name, ...labels } },
  }))
  // Kyverno reads these into a typed list, so they need no `apiVersion` or `kind`.
  const whole = namespaces.map((each) =>
    isRecord(each) ? { apiVersion: 'v1', kind: 'Namespace', ...each } : each,
  )
  return [...whole, ...labelled]
}

function asObject(value: unknown): JsonObject {
  // Read from YAML or made above, so it is JSON.
  if (isJsonObject(value as JsonValue)) return value as JsonObject
  throw new CommandError('every cluster resource must be an object')
}
