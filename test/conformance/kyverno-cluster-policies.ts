import path from 'node:path'
import { type Inputs, readInputs, readObjects } from '#cli/commands/test/inputs.ts'
import { toTestRequest } from '#cli/commands/test/requests.ts'
import {
  type ExpectedResult,
  findTests,
  OPERATIONS,
  readTests,
  TEST_FILE,
  type TestDocument,
} from '#cli/common/test-file.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { objectAt, textAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { type SuiteResult, Tally } from './cel.ts'
import type { Recorded } from './chain-play.ts'
import { type ReportedRule, type Translation, translate } from './translation.ts'

/** The share of the rules that has to be translated, in percent. */
const MIN_TRANSLATED = 80

const TRANSLATED = 'translated'
const ignore = () => undefined

/**
 * Migrates the `validate` rules of the ClusterPolicies in Kyverno's tests below a folder, and
 * compares the translation's verdicts with the expected ones. Results of other rules are skipped.
 */
export async function runClusterPolicies(root: string): Promise<SuiteResult> {
  const tally = new Tally(new Map())
  // By the rule's place, because several tests may share a policy.
  const outcomes = new Map<string, string>()
  for (const file of await findTests([root], TEST_FILE)) {
    const id = path.relative(root, path.dirname(path.dirname(file)))
    for (const test of await readTests(file)) {
      const files = listFiles(test, [...test.policies, ...(test.exceptions ?? [])])
      if (!(await readAll(files)).some(hasValidateRule)) continue
      const inputs = await readInputs(test, ignore)
      const translation = await translate(files, inputs.existing)
      for (const error of translation.errors) tally.record(id, 'passes lint', error)
      for (const rule of translation.rules) {
        const outcome = rule.policies.length > 0 ? TRANSLATED : translation.findReason(rule)
        if (outcome === undefined) tally.record(`${id}: ${rule.name}`, 'a reason', 'none')
        outcomes.set(rule.source, outcome ?? 'no reason')
      }
      await compareResults(id, test, inputs, translation, tally)
    }
  }
  const all = [...outcomes.values()]
  const reasons = all.filter((outcome) => outcome !== TRANSLATED)
  const share = Math.floor((100 * (all.length - reasons.length)) / all.length)
  if (share < MIN_TRANSLATED) tally.record('translated', `${MIN_TRANSLATED} %`, `${share} %`)
  const summary = `${all.length - reasons.length} of ${all.length} rules translated (${share} %)`
  return { ...tally.result(), notes: [summary, ...countReasons(reasons)] }
}

const listFiles = ({ file }: TestDocument, names: readonly string[]) =>
  names.map((name) => path.resolve(path.dirname(file), name))

async function readAll(files: readonly string[]): Promise<Recorded[]> {
  return (await Promise.all(files.map((file) => readObjects(file, ignore)))).flat()
}

function hasValidateRule({ apiVersion, spec }: Recorded): boolean {
  return /^kyverno\.io\//.test(apiVersion) && spec?.rules?.some((rule: Recorded) => rule.validate)
}

function countReasons(messages: readonly string[]): string[] {
  // Names and advice would give each rule a reason of its own.
  const reasons = messages.map((message) =>
    message
      .replace(/^rule \S+: | cannot be translated exactly.*/g, '')
      .replace(/entry \S+, with its (\w+),/, 'entry $1'),
  )
  return [...new Set(reasons)]
    .map((reason) => ({ reason, count: reasons.filter((each) => each === reason).length }))
    .sort((a, b) => b.count - a.count)
    .map(({ reason, count }) => `${String(count).padStart(3)} left: ${reason}`)
}

async function compareResults(
  id: string,
  test: TestDocument,
  inputs: Inputs,
  { rules, judge }: Translation,
  tally: Tally,
): Promise<void> {
  const [values = test.values] = await readAll(listFiles(test, [test.variables ?? []].flat()))
  for (const result of test.results ?? []) {
    const rule = rules.find((each) => isAbout(result, each))
    const expected = /pass|skip/.test(result.result ?? result.status ?? '') ? 'admitted' : 'denied'
    for (const name of result.resources ?? []) {
      const objects = inputs.resources.filter((each) => isNamed(each, result.kind, name))
      const row = `${id}: ${result.rule} ${result.kind}/${name}`
      if (rule === undefined || rule.policies.length === 0) tally.skipped++
      else if (objects.length === 0) tally.record(row, expected, 'no such resource')
      else {
        for (const object of objects) {
          const request = toRequest(object, inputs, getValues(values, rule, object))
          // Most of these policies only audit, so the status counts and not the answer.
          const { applied } = await judge(rule, request)
          const denial = applied.find(({ status }) => status === 'fail' || status === 'error')
          const got = denial === undefined ? 'admitted' : 'denied'
          const said = applied.map(({ status, message }) => `${status} ${message}`).join('; ')
          tally.record(row, expected, got === expected ? got : `${got}: ${said || 'not matched'}`)
        }
      }
    }
  }
}

function isAbout({ policy, rule }: ExpectedResult, { name, ...own }: ReportedRule): boolean {
  const names = ['', 'autogen-', 'autogen-cronjob-'].map((prefix) => (prefix + name).slice(0, 63))
  return policy.split('/').at(-1) === own.policy && names.includes(rule ?? '')
}

function isNamed(object: JsonObject, kind: string | undefined, written: string): boolean {
  const name = textAt(object, 'metadata', 'name')
  const namespace = textAt(object, 'metadata', 'namespace') ?? 'default'
  const isKind = !kind || textAt(object, 'kind') === kind.split('/').at(-1)
  return isKind && (written === name || written === `${namespace}/${name}`)
}

/** The variables that a values file sets for one rule and object. */
function getValues(values: Recorded, rule: ReportedRule, object: JsonObject): Recorded {
  const find = (list: Recorded[] | undefined, name: unknown) =>
    list?.find((each) => each.name === name)
  const policy = find(values?.policies, rule.policy)
  return {
    ...values?.globalValues,
    ...find(policy?.resources, textAt(object, 'metadata', 'name'))?.values,
    ...find(policy?.rules, rule.name)?.values,
  }
}

/** The request in which the variables have the test's values. */
function toRequest(object: JsonObject, inputs: Inputs, values: Recorded): AdmissionRequest {
  const operation = OPERATIONS.find((each) => each === values['request.operation']) ?? 'CREATE'
  const metadata = objectAt(object, 'metadata')
  const namespace = values['request.namespace'] ?? textAt(metadata, 'namespace') ?? 'default'
  const user = values.serviceAccountName
    ? { username: `system:serviceaccount:${namespace}:${values.serviceAccountName}` }
    : (inputs.userInfo ?? {})
  const request = toTestRequest(object, operation, user)
  return 'request.namespace' in values ? { ...request, namespace } : request
}
