import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import path from 'node:path'
import { toDiagnostic } from '#cli/config/policy-files.ts'
import { countErrors, readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { listFiles } from '#cli/files/walk.ts'
import type { AdmissionError, Diagnostic } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import {
  type FileError,
  placeOf,
  readDocuments,
  readLookalikes,
  type SourceDocument,
} from '#shared/policy/document/read.ts'
import {
  anything,
  Diagnostics,
  flag,
  formatPath,
  integer,
  listOf,
  mapOf,
  nonBlank,
  type ObjectOf,
  object,
  oneOf,
  optional,
  own,
  refused,
  required,
  type Shape,
  text,
} from '#shared/policy/document/shape.ts'
import { anyCaseObject } from './any-case.ts'
import { CommandError } from './errors.ts'

export const TEST_FILE = 'kyverno-test.yaml'
const SIDE_FILE = 'countersign-test.yaml'

const EXPECTATIONS = ['pass', 'fail', 'skip', 'error', 'warn'] as const
export type ExpectedStatus = (typeof EXPECTATIONS)[number]

export const OPERATIONS = ['CREATE', 'UPDATE', 'DELETE'] as const
export type TestOperation = (typeof OPERATIONS)[number]

const names = listOf(nonBlank)

/** Flags that mark an expected result as belonging to another kind of policy. */
export const OTHER_FLAGS = [
  'isValidatingAdmissionPolicy',
  'isMutatingAdmissionPolicy',
  'isGeneratingPolicy',
  'isDeletingPolicy',
] as const

const otherFlags = Object.fromEntries(OTHER_FLAGS.map((name) => [name, optional(flag)])) as Record<
  (typeof OTHER_FLAGS)[number],
  ReturnType<typeof optional<boolean>>
>

const resourceSpec = anyCaseObject({
  group: optional(text),
  version: optional(text),
  resource: optional(text),
  subresource: optional(text),
  namespace: optional(text),
  name: required(nonBlank),
})

const resultFields = {
  policy: required(nonBlank),
  rule: optional(text),
  ...otherFlags,
  isImageValidatingPolicy: optional(flag),
  isValidatingPolicy: optional(flag),
  isMutatingPolicy: optional(flag),
  operation: optional(oneOf(...OPERATIONS)),
  kind: optional(text),
  resources: optional(names),
  resourceSpecs: optional(listOf(resourceSpec)),
  result: optional(oneOf(...EXPECTATIONS)),
  // Legacy forms of the fields above.
  status: optional(oneOf(...EXPECTATIONS)),
  resource: optional(text),
  namespace: optional(text),
  // Used by mutating and generating policies.
  patchedResource: optional(text),
  patchedResources: optional(text),
  generatedResource: optional(anything),
  generatedResources: optional(anything),
  failOnMissingResources: optional(flag),
  cloneSourceResource: optional(anything),
}

const result = anyCaseObject(resultFields, (fields, at, errors) => {
  if (own(fields, 'result') === undefined && own(fields, 'status') === undefined) {
    errors.add([...at, 'result'], 'Required value')
  }
})

/** An entry of `results`: the status that a policy should give these resources. */
export type ExpectedResult = ObjectOf<typeof resultFields>

const namespaceLabels = anyCaseObject({ name: required(nonBlank), labels: optional(mapOf(text)) })

/** The Kyverno CLI's `Values`. As there, only the namespaces and the operation have an effect. */
export const valuesFields = {
  globalValues: optional(anything),
  policies: optional(anything),
  namespaceSelector: optional(listOf(namespaceLabels)),
  namespaces: optional(listOf(anything)),
  subresources: optional(anything),
  variables: optional(anything),
}

const apiCallResponse = anyCaseObject({
  url: optional(text),
  // Used by ClusterPolicies.
  urlPath: optional(text),
  method: optional(oneOf('GET', 'POST', '')),
  response: required(
    anyCaseObject({ statusCode: optional(integer(100, 599)), body: optional(anything) }),
  ),
})

const testFields = {
  apiVersion: optional(oneOf('cli.kyverno.io/v1alpha1')),
  kind: optional(oneOf('Test')),
  metadata: optional(anything),
  name: optional(text),
  policies: required(names),
  resources: optional(names),
  jsonPayload: optional(nonBlank),
  jsonPayloads: optional(names),
  apiCallResponses: optional(listOf(apiCallResponse)),
  exceptions: optional(names),
  variables: optional(nonBlank),
  values: optional(anyCaseObject(valuesFields)),
  userinfo: optional(nonBlank),
  clusterResources: optional(names),
  context: optional(nonBlank),
  results: optional(listOf(result)),
  checks: optional(refused('checks are not supported: write results')),
  targetResources: optional(anything),
  paramResources: optional(anything),
  // A policy that reads these does not load, and says why.
  globalContextEntries: optional(anything),
  httpPayloads: optional(
    refused('HTTP payloads are not supported: they are for authorization policies'),
  ),
  envoyPayloads: optional(
    refused('Envoy payloads are not supported: they are for authorization policies'),
  ),
}

const testShape = anyCaseObject(testFields)

const sideFields = {
  apiVersion: required(oneOf('countersign.dev/v1')),
  kind: required(oneOf('TestSettings')),
  registry: optional(nonBlank),
  now: optional(nonBlank),
}
const sideShape = object(sideFields)

export interface TestDocument extends ObjectOf<typeof testFields> {
  file: string
  title: string
  /** The folder of OCI layouts that replaces registries, from countersign-test.yaml. */
  registry?: string
  /** The test's fixed clock, epoch milliseconds; the real clock if absent. */
  at?: number
}

/**
 * Finds test files recursively; a path to a file is used as is. Throws `CommandError` if there
 * are none.
 */
export async function findTests(where: readonly string[], name: string): Promise<string[]> {
  const found = (await Promise.all(where.map((each) => testsIn(each, name)))).flat()
  if (found.length > 0) return [...new Set(found)].sort()
  throw new CommandError(`no ${name} in ${where.join(', ')}`)
}

async function testsIn(where: string, name: string): Promise<string[]> {
  const found = await stat(where).catch(() => undefined)
  if (found === undefined) {
    throw new CommandError(`cannot read ${where}: no such file or folder`)
  }
  if (found.isFile()) return [where]
  const files = listFiles(where, {
    skips: ({ name }) => name === 'node_modules',
    links: 'skip loops',
    code: 'CONFIG_INVALID',
  })
  // A test saved as `.YAML` would otherwise never run, and nothing would say so.
  return files.filter((file) => path.basename(file).toLowerCase() === name.toLowerCase())
}

/**
 * Reads the tests of a file, one for each document, and the optional countersign-test.yaml next to
 * it. Throws `CommandError` with `file:line:column` of every error.
 */
export async function readTests(file: string): Promise<TestDocument[]> {
  const tests = await readAllShaped(file, testShape)
  if (tests.length === 0) throw new CommandError(`${file} contains no test`)
  const side = path.join(path.dirname(file), SIDE_FILE)
  const settings = existsSync(side) ? await readShaped(side, sideShape) : undefined
  const at = settings?.now === undefined ? undefined : parseTime(settings.now, side)
  return tests.map((fields) => ({
    ...fields,
    file,
    title: getName(fields.metadata) ?? fields.name ?? path.basename(path.dirname(file)),
    ...(settings?.registry !== undefined && {
      registry: resolveFrom(path.dirname(file), settings.registry),
    }),
    ...(at !== undefined && { at }),
  }))
}

function getName(metadata: unknown): string | undefined {
  const name = isRecord(metadata) ? own(metadata, 'name') : undefined
  return typeof name === 'string' ? name : undefined
}

function parseTime(written: string, file: string): number {
  const at = Date.parse(written)
  if (!Number.isNaN(at)) return at
  const errors = [{ path: file, message: `now: ${JSON.stringify(written)} is not a valid time` }]
  throw new CommandError(`${file}: 1 error`, { errors })
}

export async function readShaped<T>(file: string, shape: Shape<T>): Promise<T> {
  const [value, ...more] = await readAllShaped(file, shape)
  if (value !== undefined && more.length === 0) return value
  throw new CommandError(`${file} must contain exactly one document`)
}

async function readAllShaped<T>(file: string, shape: Shape<T>): Promise<T[]> {
  const { text: content } = await readText(file, 'CONFIG_INVALID')
  const { documents, errors: syntax } = readDocuments(content)
  // A look-alike character, such as a no-break space, is reported instead of the errors it causes.
  const refusal = (errors: readonly Diagnostic[]) => {
    const lookalikes = readLookalikes(content).errors.map(placed)
    return invalid(file, lookalikes.length > 0 ? lookalikes : errors)
  }
  const placed = ({ message, place }: FileError) =>
    toDiagnostic({ code: 'POLICY_INVALID', file, ...place, path: '', message })
  if (syntax.length > 0) throw refusal(syntax.map(placed))
  return documents.map((document) => {
    const errors = new Diagnostics()
    const value = shape(document.value, [], errors)
    if (value !== undefined && errors.count === 0) return value
    throw refusal(locateErrors(file, document, errors))
  })
}

function locateErrors(
  file: string,
  document: SourceDocument,
  { found }: Diagnostics,
): Diagnostic[] {
  return found.map((error) =>
    toDiagnostic({
      code: error.code,
      file,
      ...placeOf(document, error),
      path: formatPath(error.path),
      message: error.message,
    }),
  )
}

function invalid(file: string, errors: readonly Diagnostic[]): AdmissionError {
  return new CommandError(`${file}: ${countErrors(errors)}`, { errors })
}
