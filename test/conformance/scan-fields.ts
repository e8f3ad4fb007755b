import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type JsonObject, parseJson } from '#shared/json.ts'
import { getPrograms, type PolicyPrograms } from '#shared/tools/apiserver/policies/compile.ts'
import { findFailingFields } from '#shared/tools/scan/attribution/fields.ts'
import { toWrittenFields } from '#shared/tools/scan/attribution/written.ts'
import { formatField } from '#shared/tools/scan/names.ts'
import {
  creationOf,
  describeFailingField,
  holds,
  MINOR,
  programsFor,
  withFixes,
} from '#test/shared/tools/scan/attribution/attributed.ts'
import { type SuiteResult, Tally } from './cel.ts'
import type { Recorded } from './chain-play.ts'
import { FIELD_DEVIATIONS } from './scan-fields-deviations.ts'

type Outcome = [id: string, expected: string[], got: string[]]

/** Kubescape's plans come without an object. This one fails them all. */
const FAULTY_POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'shop' },
  spec: {
    hostNetwork: true,
    hostPID: true,
    hostIPC: true,
    containers: [{ name: 'bad', ports: [{ hostPort: 80 }] }],
    initContainers: [],
  },
}

/** The fields at fault and their fixes, against Kubescape's remediation paths. */
export async function runScanFields(casesDir: string): Promise<SuiteResult> {
  const read = (file: string): Recorded =>
    parseJson(readFileSync(join(casesDir, 'vap', file), 'utf8'))
  const [library, unit] = [read('library.json'), read('unit.json')]
  const outcomes: Outcome[] = [
    ...library.cases.map((each: Recorded) => libraryCase(each, library)),
    ...unit.pathPlan.map(planCase),
    ...unit.pathResolve.map((each: Recorded) => resolveCase(each, library)),
    ...unit.resolveDirectGroups.flatMap(groupCases),
    ...unit.remediation.map(mergeCase),
  ]
  const textOf = (fields: string[]) => fields.toSorted().join(' ')
  // A deviation covers one answer, not whatever else the case may come to give.
  const known = outcomes.flatMap(([id, expected, got]): [string, string][] => {
    const [answer, reason = ''] = FIELD_DEVIATIONS[id] ?? []
    return reason && [answer, textOf(expected)].includes(textOf(got)) ? [[id, reason]] : []
  })
  const tally = new Tally(new Map(known))
  for (const [id, expected, got] of outcomes) tally.record(id, textOf(expected), textOf(got))
  return tally.result()
}

/**
 * Kubescape names all that a check reads, failing or not. So our fields must lie within its paths,
 * reach each list item that it names, and have each of its fixes that changes something.
 */
function libraryCase({ id, object, policy, params, paths }: Recorded, library: Recorded): Outcome {
  const programs = getPrograms(library.policies[policy], MINOR)
  const creation = (manifest: JsonObject) => creationOf(manifest, library.params[params])
  const input = creation(object)
  const errors: string[] = []
  const fields = programs.validations.flatMap((_, index) => {
    const own = toWrittenFields(
      findFailingFields({ programs, index, input }),
      input.request.object!,
      object,
    )
    if (own.length > 0 && holds(programs, index, input)) errors.push('blames-a-pass')
    const isFixed = own.length > 0 && own.every(({ fix }) => fix)
    if (isFixed && !holds(programs, index, creation(withFixes(object, own))))
      errors.push('fails-after-fix')
    return own
  })
  const { fix = [], review = [] } = paths ?? {}
  const theirs: string[] = [...fix.map(({ path }: Recorded) => path), ...review]
  const ours = fields.map(({ path }) => formatField(path))
  if (theirs.length === 0) return [id, [], errors]
  if (ours.length === 0) errors.push('no-field')
  errors.push(...ours.filter((path) => !theirs.some((each) => isWithin(path, each))))
  for (const item of theirs.flatMap((path) => /^.*\]/.exec(path) ?? [])) {
    if (!ours.some((path) => isWithin(path, item))) errors.push(`misses:${item}`)
  }
  for (const hint of fix) {
    const value = hint.path
      .split(/[.[\]]+/)
      .reduce((at: Recorded, key: string) => at?.[key], object)
    const isGiven = fields.map(describeFailingField).includes(hintText(hint))
    if (!isGiven && `${value}` !== hint.value) errors.push(`misses:${hintText(hint)}`)
  }
  return [id, [], errors]
}

function isWithin(path: string, parent: string): boolean {
  return path === parent || path.startsWith(`${parent}.`) || path.startsWith(`${parent}[`)
}

function hintText({ path, value }: Recorded): string {
  return value ? `${path}=${value}` : path
}

/** The unit cases' objects are not valid for their kinds, so they are taken as they are. */
function rawFields(programs: PolicyPrograms, object: JsonObject): string[] {
  const blank = creationOf({}, { settings: { minReplicas: 2 } })
  const input = { ...blank, request: { ...blank.request, object } }
  return programs.validations
    .flatMap((_, index) => findFailingFields({ programs, index, input }))
    .map(describeFailingField)
}

function planCase({
  id,
  expr,
  variables,
  direct = [],
  fields = [],
  groups = [],
}: Recorded): Outcome {
  const expected = [
    ...[...direct, ...groups.map(([forPods]: Recorded) => forPods)].map(hintText),
    ...fields.map((hint: Recorded) => `spec.containers[0].${hintText(hint)}`),
  ]
  return [id, expected, rawFields(programsFor(expr, variables), FAULTY_POD)]
}

function resolveCase(
  { id, expr, variables, policyControl, object, hints }: Recorded,
  library: Recorded,
): Outcome {
  const policy = Object.values<Recorded>(library.policies).find(
    ({ metadata }) => metadata.labels?.controlId === policyControl,
  )
  const programs = expr ? programsFor(expr, variables) : getPrograms(policy, MINOR)
  return [id, hints.map(hintText), rawFields(programs, object)]
}

/** A group stands for an expression that chooses among its arms by kind. */
function groupCases({ cases, bases, object, selected }: Recorded): Outcome[] {
  const pathsOf = (choice: string, manifest: JsonObject) =>
    rawFields(programsFor(`has((${choice}).hostNetwork)`), manifest)
  if (cases === undefined) {
    const choice = `object.kind == 'Pod' ? object.${bases[0]} : object.${bases[1]}`
    return [['group-without-base', selected, pathsOf(choice, { ...object, kind: 'Pod' })]]
  }
  const choice = `object.kind == 'Pod' ? object.spec
    : object.kind == 'CronJob' ? object.spec.jobTemplate.spec.template.spec : object.spec.template.spec`
  return cases.map((each: Recorded) => [
    `group-${each.kind}`,
    [each.selected],
    pathsOf(choice, each.object),
  ])
}

/** Each hint becomes a conjunct that gives it. */
function mergeCase({ hints, fixPaths, reviewPaths }: Recorded, index: number): Outcome {
  const terms = hints.map(({ path, value }: Recorded) =>
    value ? `object.${path} == ${value}` : `has(object.${path})`,
  )
  const got = rawFields(programsFor(terms.join(' && ')), { spec: { containers: [{}] } })
  return [`merge-${index}`, [...fixPaths.map(hintText), ...reviewPaths], got]
}
