import { joinField } from '#cli/common/output/print.ts'
import {
  type ExpectedResult,
  OTHER_FLAGS,
  readTests,
  type TestDocument,
  type TestOperation,
} from '#cli/common/test-file.ts'
import { toDiagnostic } from '#cli/config/policy-files.ts'
import { countErrors } from '#cli/files/read.ts'
import { describeRepeats } from '#shared/engine/messages/repeats.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { isPolicyKind, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, own } from '#shared/policy/document/shape.ts'
import {
  type CompiledPolicy,
  getClusterScope,
  isMutatingKind,
  policyKeys,
} from '#shared/policy/types.ts'
import { compareResult, type EvaluatedResource, keysNamed, type Row } from './compare.ts'
import { evaluateAll, type PinSettings, type TestEngineOptions } from './evaluate.ts'
import { type Inputs, readInputs } from './inputs.ts'
import { readPatched } from './patched.ts'
import { withRecordedAnswers } from './recorded.ts'

export interface TestRun {
  file: string
  title: string
  rows: readonly Row[]
  /** Number of expected results ignored because they refer to other kinds of policies. */
  others: number
  /** Why it could not be run at all. */
  error?: string
  /** The name is that of the member in `-o json`. */
  faults?: readonly Diagnostic[]
}

export interface RunOptions {
  /** Policy loader options from the config: keys, logins and trusted roots. */
  load: LoadOptions
  engine: (test: TestDocument, inputs: Inputs) => Promise<TestEngineOptions>
  /** If this is set, images are pinned first, as the mutating webhook does it. */
  pinning: PinSettings | undefined
  strict: boolean
  signal: AbortSignal
  /** Gets each note, such as on a file or result that is left out, or on a mutation that repeats. */
  warn: (note: string) => void
}

/** Runs one test file. Errors in it or its inputs are returned in `error`, not thrown. */
export async function runTest(file: string, options: RunOptions): Promise<TestRun> {
  let title = file
  try {
    const tests = await readTests(file)
    title = tests.map((test) => test.title).join(', ')
    const run: TestRun = { file, title, rows: [], others: 0 }
    for (const test of tests) {
      const { rows, others, error } = await evaluateTest(test, options)
      run.rows = [...run.rows, ...rows]
      run.others += others
      if (error !== undefined) run.error ??= error
    }
    return run
  } catch (thrown) {
    const { message, errors } = toAdmissionError(thrown, 'running the test')
    return {
      file,
      title,
      rows: [],
      others: 0,
      error: message,
      ...(errors.length > 0 && { faults: errors.map(joinField) }),
    }
  }
}

/** The kinds of policy that a test runs. They may share a name, so each is evaluated alone. */
const FAMILIES = [
  { flag: 'isImageValidatingPolicy', noun: 'image policy', scope: 'ivpol' },
  { flag: 'isValidatingPolicy', noun: 'ValidatingPolicy', scope: 'vpol' },
  { flag: 'isMutatingPolicy', noun: 'MutatingPolicy', scope: 'mpol' },
] as const

async function evaluateTest(
  test: TestDocument,
  { load, engine, pinning, strict, signal, warn }: RunOptions,
): Promise<Pick<TestRun, 'rows' | 'others' | 'error'>> {
  const inputs = await readInputs(test, warn, load)
  const found = classifyPolicies(inputs)
  const options = withRecordedAnswers(await engine(test, inputs), test, inputs)
  const all = await loadTestPolicies(inputs, { ...load, now: options.now() })
  const families = FAMILIES.map((family) => {
    const policies = all.filter((each) => getClusterScope(each) === family.scope)
    const keys = policyKeys(policies)
    const evaluated = new Map<TestOperation, EvaluatedResource[]>()
    return { ...family, policies, keys, evaluated }
  })
  const mutating = all.filter(({ kind }) => isMutatingKind(kind))
  const rows: Row[] = []
  let others = 0
  for (const result of test.results ?? []) {
    const meant = selectFamilies(result, families, found.others)
    if (meant.length === 0) others++
    for (const { policies, keys, noun, scope, evaluated: known } of meant) {
      const operation =
        result.operation ?? (scope === 'ivpol' ? undefined : inputs.operation) ?? 'CREATE'
      const how = { operation, scope, mutating, options, pinning, signal }
      const evaluated = known.get(operation) ?? (await evaluateAll(policies, inputs, how))
      known.set(operation, evaluated)
      const unscored = found.unscored[scope === 'ivpol' ? 'image' : 'validating']
      const isMutating = scope === 'mpol'
      // Kyverno's CLI does not look for the file of a policy that matches nothing.
      const hasRun = evaluated.some(({ verdicts }) => verdicts.length > 0)
      const patched = isMutating && hasRun ? await readPatched(result, test, warn) : undefined
      rows.push(
        ...compareResult(result, {
          keys,
          noun,
          unscored,
          evaluated,
          strict,
          isMutating,
          patched,
          warn,
        }),
      )
    }
  }
  const resources = families.flatMap(({ evaluated }) => [...evaluated.values()].flat())
  for (const note of describeRepeats(resources.flatMap(({ verdicts }) => verdicts))) warn(note)
  if (rows.length > 0 || (others > 0 && all.length === 0)) return { rows, others }
  const error = 'the test has no expected result for its policies, so it could never fail'
  return { rows, others, error }
}

/** The families that a result is about, by its flag or else by its policy's name. */
function selectFamilies<F extends (typeof FAMILIES)[number] & { keys: readonly string[] }>(
  result: ExpectedResult,
  families: readonly F[],
  others: ReadonlySet<string>,
): F[] {
  if (OTHER_FLAGS.some((flag) => result[flag] === true)) return []
  const flagged = families.filter(({ flag }) => result[flag] === true)
  if (flagged.length > 0) return flagged
  const named = families.filter(({ keys }) => keysNamed(result, keys).length > 0)
  if (named.length > 0 || others.has(result.policy)) return named
  // The name is unknown, and one family has to report that.
  const present = families.filter(({ keys }) => keys.length > 0)
  return (present.length > 0 ? present : families).slice(0, 1)
}

/** Loads the test's policies; an error in any of them fails the test. */
async function loadTestPolicies(
  inputs: Inputs,
  load: LoadOptions,
): Promise<readonly CompiledPolicy[]> {
  const { policies, errors } = await loadPolicies(inputs.policies, {
    ...load,
    ignoreOtherKinds: true,
    jsonMode: true,
    // The Kyverno CLI also puts a namespaced policy without a namespace into `default`.
    defaultNamespace: load.defaultNamespace ?? 'default',
  })
  if (errors.length === 0) return policies
  const message = `${countErrors(errors)} in its policies`
  throw new AdmissionError('POLICY_INVALID', message, { errors: errors.map(toDiagnostic) })
}

/** Keys of unscored policies and of those of other kinds, which compiled policies do not record. */
function classifyPolicies({ policies }: Inputs) {
  const unscored = { image: new Set<string>(), validating: new Set<string>() }
  const others = new Set<string>()
  for (const { text } of policies) {
    for (const document of readDocuments(text).documents) {
      for (const { value } of listObjects(document, new Diagnostics())) {
        const key = getKey(value)
        if (key === undefined) continue
        const isImage = String(own(value, 'kind')).endsWith('ImageValidatingPolicy')
        const isMutating = isMutatingKind(String(own(value, 'kind')))
        if (!isOurs(value)) others.add(key)
        else if (!isMutating && !isScored(value))
          unscored[isImage ? 'image' : 'validating'].add(key)
      }
    }
  }
  return { unscored, others }
}

function isOurs(value: Record<string, unknown>): boolean {
  const kind = own(value, 'kind')
  const isGroup = String(own(value, 'apiVersion')).startsWith(`${POLICY_GROUP}/`)
  return isGroup && typeof kind === 'string' && isPolicyKind(kind)
}

function isScored(value: Record<string, unknown>): boolean {
  const metadata = own(value, 'metadata')
  const annotations = isRecord(metadata) ? own(metadata, 'annotations') : undefined
  return !isRecord(annotations) || own(annotations, 'policies.kyverno.io/scored') !== 'false'
}

function getKey(value: Record<string, unknown>): string | undefined {
  const metadata = own(value, 'metadata')
  const name = isRecord(metadata) ? own(metadata, 'name') : undefined
  if (!isRecord(metadata) || typeof name !== 'string') return undefined
  if (!isOurs(value) || !String(own(value, 'kind')).startsWith('Namespaced')) return name
  const namespace = own(metadata, 'namespace')
  return `${typeof namespace === 'string' ? namespace : 'default'}/${name}`
}
