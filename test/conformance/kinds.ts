import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fieldAt, getName, objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import { type JsonObject, type JsonValue, parseJson, stringifyJson } from '#shared/json.ts'
import { findChanges } from '#shared/tools/apiserver/changes.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { play } from '#test/shared/tools/apiserver/play.ts'
import { type SuiteResult, Tally } from './cel.ts'
import { FIELD_DEVIATIONS } from './kinds-deviations.ts'

type CelAnswer = boolean | string | { error: string }

/** A record of either file. */
interface Recorded {
  kind: string
  name: string
  given?: JsonObject[]
  manifest?: JsonObject
  text?: string
  fieldValidation?: string
  seen?: JsonObject
  from?: 'answer'
  cel?: Record<string, CelAnswer>
  warnings?: string[]
  refused?: { code: number; message: string }
  code?: number
  message?: string
}

const ADMISSION = 'admissionregistration.k8s.io/v1'
const EVERYTHING = [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*'] }]
const FAILED =
  "Validation failed for ValidatingAdmissionPolicy 'questions' with binding 'questions': "
const RECORDER = { username: 'recorder', groups: ['system:masters', 'system:authenticated'] }

/** Is shown the object at the point where the recording took it. */
const WITNESS = {
  apiVersion: ADMISSION,
  kind: 'ValidatingWebhookConfiguration',
  metadata: { name: 'witness' },
  webhooks: [
    {
      name: 'witness.example.com',
      clientConfig: { url: 'https://webhook.test/' },
      rules: EVERYTHING,
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    },
  ],
}

/** Manifests of built-in kinds, and the objects that validating admission sees. */
export function runDefaults(casesDir: string): Promise<SuiteResult> {
  return runRecords(read(casesDir, 'defaults.json'), [], new Map())
}

/** What becomes of single fields, and what CEL says about them. */
export function runFields(casesDir: string): Promise<SuiteResult> {
  // The file does not hold the definitions of its custom kinds, but the cases beside it do.
  const definitions = read(casesDir, 'cases.jsonl')
    .trim()
    .split('\n')
    .flatMap((line) => objectsAt(parseJson(line), 'given', 'customResourceDefinitions'))
  return runRecords(read(casesDir, 'fields.json'), definitions, FIELD_DEVIATIONS)
}

function read(casesDir: string, file: string): string {
  return readFileSync(join(casesDir, 'vap/live', file), 'utf8')
}

async function runRecords(
  text: string,
  definitions: JsonObject[],
  deviations: ReadonlyMap<string, string>,
): Promise<SuiteResult> {
  const tally = new Tally(deviations)
  // The cases folder documents the format.
  for (const record of parseJson(text) as unknown as Recorded[]) {
    const definition = definitions.find(
      (each) => stringAt(each, 'spec', 'names', 'kind') === record.kind,
    )
    const got = await observed(record, definition ? [definition] : []).catch((error) => ({
      error: `${error}`,
    }))
    const changes = findChanges(expected(record), got)
    const side = (key: 'before' | 'after') =>
      changes
        .map(
          ({ path, [key]: value }) => `${path}=${value === undefined ? '' : stringifyJson(value)}`,
        )
        .join(' ')
    tally.record(`${record.kind}: ${record.name}`, side('before'), side('after'))
  }
  return tally.result()
}

function expected(record: Recorded): JsonObject {
  const { code = 201, message = '' } = record.refused ?? record
  const { seen = null, warnings = [], cel = {} } = record
  const answers = Object.entries(cel).map(([text, answer]) => [
    text,
    typeof answer === 'object' ? answer.error : 'true',
  ])
  return { code, message, warnings, seen, cel: Object.fromEntries(answers) }
}

async function observed(record: Recorded, definitions: JsonObject[]): Promise<JsonObject> {
  const { given = [], fieldValidation, cel = {} } = record
  const object = record.manifest ?? manifestIn(record.text ?? '')
  const questions = Object.entries(cel).map(([text, answer]) => assertionOf(text, answer))
  const result = await play(
    [WITNESS, ...policyOf(questions), ...definitions, ...namespaceOf(object, given), ...given],
    { object, user: RECORDER, dryRun: true, options: fieldValidation ? { fieldValidation } : {} },
    { isComplete: true, answers: { '*': {} } },
  )
  const traces = result.steps.flatMap((step) => step.expressions ?? [])
  const answers = Object.keys(cel).map((text, index) => {
    const trace = traces.find(({ expression }) => expression === questions[index])
    // Only the warning has an error in the API server's words.
    const start = `${FAILED}expression '${questions[index]}' resulted in error: `
    const error = result.warnings.find((each) => each.startsWith(start))?.slice(start.length)
    return [text, error ?? trace?.value ?? null]
  })
  return {
    code: result.status.code,
    message: result.status.message,
    warnings: result.warnings.filter((each) => !each.startsWith(FAILED)),
    seen: masked(record.from === 'answer' ? result.object : witnessed(result), object),
    cel: Object.fromEntries(answers),
  }
}

function manifestIn(text: string): JsonObject {
  const { objects, errors } = readObjects('manifest', text)
  if (errors[0]) throw new Error(errors[0].message)
  return objectAt(objects[0]?.object)
}

/** The object's namespace and its default service account, unless that is given. */
export function namespaceOf(object: JsonObject, given: JsonObject[]): JsonObject[] {
  const namespace = stringAt(object, 'metadata', 'namespace') || 'default'
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default', namespace } },
  ].filter((own) => !given.some((each) => each.kind === own.kind && getName(each) === getName(own)))
}

/** An expression that is true if `text` has the recorded value, and fails where `text` does. */
function assertionOf(text: string, answer: CelAnswer): string {
  if (typeof answer === 'object') return `dyn(${text}) == null`
  if (typeof answer === 'boolean') return `(${text}) == ${answer}`
  if (text.startsWith('type(')) return `${text} == ${answer === 'null' ? 'null_type' : answer}`
  // Recorded texts have their control characters escaped already.
  return `${text} == '''${answer}'''`
}

function policyOf(expressions: string[]): JsonObject[] {
  if (expressions.length === 0) return []
  const common = { apiVersion: ADMISSION, metadata: { name: 'questions' } }
  const validations = expressions.map((expression) => ({ expression }))
  return [
    {
      ...common,
      kind: 'ValidatingAdmissionPolicy',
      spec: { matchConstraints: { resourceRules: EVERYTHING }, validations },
    },
    {
      ...common,
      kind: 'ValidatingAdmissionPolicyBinding',
      spec: { policyName: 'questions', validationActions: ['Warn'] },
    },
  ]
}

function witnessed({ steps }: ChainResult): JsonValue {
  const review = steps.find((step) => step.call)?.call?.exchanges[0]?.call.review
  return fieldAt(review, 'request', 'object') ?? null
}

const MASKS: readonly [RegExp, string][] = [
  [/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '00000000-0000-0000-0000-000000000000'],
  [/-[bcdfghjklmnpqrstvwxz2456789]{5}"/g, '-xxxxx"'],
  [/odePort":\d+/g, 'odePort":30000'],
  [/"10\.\d+\.\d+\.\d+"/g, '"10.0.0.10"'],
]

/** Puts the recording's placeholders where the server made a value up. */
export function masked(value: JsonValue, manifest: JsonObject): JsonValue {
  const written = stringifyJson(manifest)
  let text = stringifyJson(value)
  for (const [pattern, mask] of MASKS) {
    text = text.replace(pattern, (found) => (written.includes(found) ? found : mask))
  }
  return parseJson(text)
}
