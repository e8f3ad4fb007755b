import path from 'node:path'
import { anyCaseObject } from '#cli/common/any-case.ts'
import { CommandError } from '#cli/common/errors.ts'
import { selectPolicyFiles } from '#cli/common/policy-folder/load.ts'
import type { FolderOptions } from '#cli/common/policy-folder/select.ts'
import {
  OPERATIONS,
  readShaped,
  type TestDocument,
  type TestOperation,
  valuesFields,
} from '#cli/common/test-file.ts'
import { formatNote, readPolicyFiles } from '#cli/config/policy-files.ts'
import { readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import type { UserInfo } from '#shared/admission/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { getOwn, isJsonObject, isRecord, type JsonObject, type JsonValue } from '#shared/json.ts'
import { anything, listOf, mapOf, optional, required, text } from '#shared/policy/document/shape.ts'
import { parseJsonOrYaml } from '#shared/yaml.ts'

export interface Inputs {
  policies: readonly { name: string; text: string }[]
  /** Objects to be created, lists expanded. */
  resources: readonly JsonObject[]
  /** The payloads for JSON-mode policies, each named as in the test. */
  payloads: readonly Payload[]
  /** What `image.GetMetadata` gives, by image. Absent if the test leaves that to registries. */
  imageData?: ReadonlyMap<string, JsonObject>
  /** The global value `request.operation`, which ValidatingPolicies see by default. */
  operation?: TestOperation
  /** Objects that already exist in the cluster. */
  existing: readonly JsonObject[]
  userInfo?: UserInfo
}

interface Payload {
  name: string
  value: JsonObject
}

type Warn = (note: string) => void

const meta = { apiVersion: optional(text), kind: optional(text), metadata: optional(anything) }
/** Kyverno has the fields beside `metadata`. They are also read under `spec`. */
const valuesFile = anyCaseObject({
  ...meta,
  ...valuesFields,
  spec: optional(anyCaseObject(valuesFields)),
})
const userInfoFile = anyCaseObject({
  ...meta,
  roles: optional(listOf(text)),
  clusterRoles: optional(listOf(text)),
  userInfo: required(
    anyCaseObject({
      username: optional(text),
      uid: optional(text),
      groups: optional(listOf(text)),
      extra: optional(mapOf(listOf(text))),
    }),
  ),
})
const imageData = anyCaseObject({
  image: required(text),
  resolvedImage: optional(text),
  registry: optional(text),
  repository: optional(text),
  tag: optional(text),
  digest: optional(text),
  imageIndex: optional(anything),
  manifest: optional(anything),
  config: optional(anything),
})
const clusterFile = anyCaseObject({
  ...meta,
  spec: required(
    anyCaseObject({
      resources: optional(listOf(anything)),
      crds: optional(anything),
      images: optional(listOf(imageData)),
    }),
  ),
})

/** Reads all files that a test refers to. Errors carry the file and position. */
export async function readInputs(
  test: TestDocument,
  warn: Warn,
  load: FolderOptions = {},
): Promise<Inputs> {
  const folder = path.dirname(test.file)
  const at = (name: string) => resolveFrom(folder, name)
  const select = (name: string, options: FolderOptions) =>
    selectPolicyFiles(at(name), { ...options, ignoreOtherKinds: true }, (note) =>
      warn(formatNote(note)),
    )
  const texts = await Promise.all([
    ...test.policies.map((name) => select(name, load)),
    // The test asks for these exceptions, whether or not a cluster gets them.
    ...(test.exceptions ?? []).map((name) => select(name, { ...load, isOutsideProject: false })),
  ])
  const resources = await Promise.all(
    (test.resources ?? []).map((name) => readObjects(at(name), warn)),
  )
  const clusters = await Promise.all(
    [...(test.clusterResources ?? []), ...(test.context === undefined ? [] : [test.context])].map(
      async (name) => (await readShaped(at(name), clusterFile)).spec,
    ),
  )
  const fromFile =
    test.variables === undefined ? undefined : await readShaped(at(test.variables), valuesFile)
  const values = [test.values, fromFile, fromFile?.spec].filter((each) => each !== undefined)
  const user =
    test.userinfo === undefined ? undefined : await readShaped(at(test.userinfo), userInfoFile)
  const payloads = await Promise.all(
    [...new Set([test.jsonPayload ?? [], test.jsonPayloads ?? []].flat())].map(async (name) => ({
      name,
      value: await readPayload(at(name)),
    })),
  )
  const images = clusters.flatMap((each) => each.images ?? [])
  const operation = values.map(getOperation).find((each) => each !== undefined)
  return {
    policies: texts.flat().map((each) => ({ name: each.file, text: each.text })),
    resources: resources.flat(),
    existing: [
      ...clusters.flatMap((each) => each.resources ?? []),
      ...values.flatMap(getNamespaces),
    ].map(asObject),
    payloads,
    ...(images.length > 0 && {
      imageData: new Map(images.map((each) => [each.image, asObject(each)])),
    }),
    ...(operation !== undefined && { operation }),
    ...(user !== undefined && { userInfo: user.userInfo as UserInfo }),
  }
}

function getOperation({ globalValues }: NonNullable<TestDocument['values']>) {
  const written = isRecord(globalValues) ? globalValues['request.operation'] : undefined
  const operation = OPERATIONS.find((each) => each === written)
  if (operation !== undefined || written === undefined || written === '') return operation
  throw new CommandError(
    `globalValues: request.operation is ${JSON.stringify(written)}; use ${OPERATIONS.join(', ')}`,
  )
}

/** The objects of a file or of the files of a folder. */
export async function readObjects(where: string, warn: Warn): Promise<JsonObject[]> {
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

async function readPayload(file: string): Promise<JsonObject> {
  const { text: content } = await readText(file, 'CONFIG_INVALID')
  const [value, ...more] = parseDocuments(file, content)
  if (isJsonObject(value) && more.length === 0) return value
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
