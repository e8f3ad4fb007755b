import path from 'node:path'
import type { ExpectedResult, ExpectedStatus } from '#cli/common/test-file.ts'
import type { AppliedPolicy } from '#shared/engine/types.ts'
import { objectAt, textAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { describeDifferences, findExpected, type PatchedFile } from './patched.ts'
import { pluralize } from './requests.ts'

/** The result of each policy that applies to an object. */
export type Verdicts = readonly Pick<
  AppliedPolicy,
  'policy' | 'status' | 'message' | 'mutatesAgain' | 'breaksPin'
>[]

export interface Row {
  policy: string
  /** `kind/name`, or `kind/namespace/name`. */
  resource: string
  expected: ExpectedStatus
  /** `excluded`: the policy does not match the resource. `different`: the mutated object is not the expected one. */
  got: ExpectedStatus | 'different' | 'excluded' | 'missing'
  ok: boolean
  /** The policy's message, or why there is nothing to compare. */
  message: string
}

export interface EvaluatedResource {
  object: JsonObject
  /** The file name, for a JSON payload. */
  name?: string
  verdicts: Verdicts
  /** What the test's MutatingPolicies make of the object. */
  mutated?: JsonObject
}

/** A test's policies and actual results, against which its expectations are compared. */
export interface TestEvaluation {
  /** Keys of the policies that were tested: `name`, `namespace/name`. */
  keys: readonly string[]
  /** The kind of these policies, as messages name it. */
  noun: string
  /** Keys of policies whose failures are only warnings (`policies.kyverno.io/scored: "false"`). */
  unscored: ReadonlySet<string>
  evaluated: readonly EvaluatedResource[]
  /** A resource that the policy does not match satisfies neither `pass` nor `skip`. */
  strict: boolean
  isMutating: boolean
  /** Set if a MutatingPolicy has run, and the result names such a file. */
  patched: PatchedFile | undefined
  warn: (note: string) => void
}

/** Compares one expected result. An unknown name gives a row that fails. */
export function compareResult(result: ExpectedResult, evaluation: TestEvaluation): Row[] {
  const expected = result.result ?? result.status ?? 'pass'
  const nothing = (message: string, resource = '-'): Row => ({
    policy: result.policy,
    resource,
    expected,
    got: 'missing',
    ok: false,
    message,
  })
  const unsupported = (['patchedResource', 'patchedResources', 'generatedResource'] as const).find(
    (field) => result[field] && (field === 'generatedResource' || !evaluation.isMutating),
  )
  if (unsupported !== undefined)
    return [nothing(`${unsupported} is not supported: the policy changes no resource`)]
  const keys = keysNamed(result, evaluation.keys)
  if (keys.length === 0) {
    return [
      nothing(
        `the test has no ${evaluation.noun} named ${result.policy}; it has ${evaluation.keys.join(', ') || 'none'}`,
      ),
    ]
  }
  const selectors = getSelectors(result)
  return selectors.flatMap(({ text, matches }) => {
    const found = evaluation.evaluated.filter(matches)
    if (found.length === 0) return [nothing(`the test has no resource ${text}`, text)]
    return keys.flatMap((key) =>
      found.flatMap((each) =>
        comparePatched(toRow(key, each, expected, evaluation), each, result, evaluation),
      ),
    )
  })
}

/** Kyverno's CLI passes over a resource that the patched file lacks, and published tests rely on that. */
function comparePatched(
  row: Row,
  { object, mutated = object }: EvaluatedResource,
  { failOnMissingResources }: ExpectedResult,
  { patched, strict, warn }: TestEvaluation,
): Row[] {
  if (patched === undefined || row.got === 'error' || row.got === 'excluded') return [row]
  const expected = findExpected(patched, mutated)
  if (expected === undefined) {
    const message = `${patched.file} has no ${row.resource}`
    if (strict || failOnMissingResources) return [{ ...row, got: 'missing', ok: false, message }]
    warn(`${message}, so its result for ${row.policy} is not checked; add the object to that file`)
    return []
  }
  const differences = describeDifferences(expected, mutated)
  if (differences === undefined) return [row]
  const message = row.got === 'pass' ? differences : `${row.message}: ${differences}`
  return [{ ...row, got: 'different', ok: false, message }]
}

function toRow(
  key: string,
  evaluated: EvaluatedResource,
  expected: ExpectedStatus,
  { strict, unscored }: TestEvaluation,
): Row {
  const about = { policy: key, resource: getName(evaluated), expected }
  const verdict = evaluated.verdicts.find(({ policy }) => policy === key)
  if (verdict === undefined) {
    const ok = !strict && (expected === 'pass' || expected === 'skip')
    return { ...about, got: 'excluded', ok, message: 'the policy does not match this resource' }
  }
  const got = verdict.status === 'fail' && unscored.has(key) ? 'warn' : verdict.status
  return { ...about, got, ok: got === expected, message: verdict.message }
}

/** Policies that a result names: by key, or by name alone. */
export function keysNamed(
  { policy, namespace }: ExpectedResult,
  keys: readonly string[],
): string[] {
  const key = namespace === undefined ? policy : `${namespace}/${policy}`
  if (keys.includes(key)) return [key]
  return keys.filter((each) => each === policy || each.endsWith(`/${policy}`))
}

interface Selector {
  text: string
  matches: (evaluated: EvaluatedResource) => boolean
}

/** Selects an expected result's resources: those it lists, or else all of its kind. */
function getSelectors(result: ExpectedResult): Selector[] {
  const { kind, resources = [], resourceSpecs = [], resource } = result
  const isKind = ({ object, name }: EvaluatedResource) =>
    kind === undefined || kind === '' || name !== undefined || textAt(object, 'kind') === kind
  const named = [...resources, ...(resource === undefined ? [] : [resource])].map(
    (text): Selector => ({
      text: kind === undefined ? text : `${kind}/${text}`,
      matches: (evaluated) => isKind(evaluated) && isNamed(evaluated, text),
    }),
  )
  const specified = resourceSpecs.map(
    (spec): Selector => ({
      text: `${spec.resource ?? kind ?? 'resource'}/${spec.name}`,
      matches: (evaluated) => isKind(evaluated) && fits(evaluated.object, spec),
    }),
  )
  const all = [...named, ...specified]
  return all.length > 0 ? all : [{ text: kind ?? 'resource', matches: isKind }]
}

function isNamed({ object, name: file }: EvaluatedResource, text: string): boolean {
  const metadata = objectAt(object, 'metadata')
  const name = textAt(metadata, 'name') ?? textAt(metadata, 'generateName')
  const namespace = textAt(metadata, 'namespace') ?? 'default'
  if (file !== undefined && path.basename(file) === text) return true
  return text === file || text === name || text === `${namespace}/${name}`
}

function fits(
  object: JsonObject,
  spec: NonNullable<ExpectedResult['resourceSpecs']>[number],
): boolean {
  const [version = '', group = ''] = (textAt(object, 'apiVersion') ?? '').split('/').reverse()
  const metadata = objectAt(object, 'metadata')
  return (
    textAt(metadata, 'name') === spec.name &&
    (spec.namespace === undefined ||
      (textAt(metadata, 'namespace') ?? 'default') === spec.namespace) &&
    (spec.group === undefined || spec.group === group) &&
    (spec.version === undefined || spec.version === version) &&
    (spec.resource === undefined || spec.resource === pluralize(textAt(object, 'kind') ?? ''))
  )
}

function getName({ object, name: file }: EvaluatedResource): string {
  if (file !== undefined) return path.basename(file)
  const metadata = objectAt(object, 'metadata')
  const name = textAt(metadata, 'name') ?? textAt(metadata, 'generateName') ?? '-'
  const namespace = textAt(metadata, 'namespace')
  return [
    textAt(object, 'kind') ?? '-',
    ...(namespace === undefined ? [] : [namespace]),
    name,
  ].join('/')
}
