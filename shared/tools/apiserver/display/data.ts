import { JsonDouble } from '../../../json.ts'
import { admittedAs } from '../input/request.ts'
import type { StepOutcome, TraceStep } from '../trace.ts'
import type { ChainResult, Simulation } from '../types.ts'

/** How text and pages name each verdict. JSON and YAML keep the released value `refused`. */
export const VERDICT_WORDS = {
  admitted: 'admitted',
  refused: 'denied',
  undecided: 'undecided',
} as const

/** The worst verdict of all requests. */
export function getOverallVerdict(simulations: readonly Simulation[]): ChainResult['verdict'] {
  const verdicts = simulations.map(({ result }) => result.verdict)
  return (['refused', 'undecided'] as const).find((each) => verdicts.includes(each)) ?? 'admitted'
}

/** What `--output json` and `--output yaml` print. */
export function toSimulationData(simulations: readonly Simulation[], notes: readonly string[]) {
  const requests = simulations.map(({ title, owner, request, result }) => {
    const { resource, subresource, namespace, user, dryRun } = request
    return {
      title,
      owner,
      operation: admittedAs(request),
      resource,
      subresource,
      namespace,
      user,
      dryRun,
      ...result,
      steps: result.steps.map(stepData),
    }
  })
  return { verdict: getOverallVerdict(simulations), requests, notes }
}

function stepData({
  call,
  fault: _fault,
  mismatch: _mismatch,
  policies: _policies,
  ...step
}: TraceStep) {
  if (call === undefined) return step
  const { exchanges, ...settings } = call
  return { ...step, ...settings, answeredBy: exchanges.at(-1)?.reply.by }
}

/** A copy of plain data with each scalar replaced. Undefined members are left out. */
export function mapScalars(value: unknown, replace: (scalar: unknown) => unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof JsonDouble)
    return replace(value)
  if (Array.isArray(value)) return value.map((item) => mapScalars(item, replace))
  const members = Object.entries(value).filter(([, member]) => member !== undefined)
  return Object.fromEntries(members.map(([key, member]) => [key, mapScalars(member, replace)]))
}

/**
 * Picks the requests that a webhook or policy acted on, or that are on the verified list. If there
 * are none, picks those that matched a webhook or policy, and failing that the submitted ones.
 */
export function pickMostRelevant(simulations: readonly Simulation[]): Simulation[] {
  const beyond = (...quiet: StepOutcome[]) =>
    simulations.filter(({ result }) =>
      result.steps.some(
        ({ stage, outcome, mismatch }) =>
          mismatch?.kind === 'listed' || (/webhook|policy/.test(stage) && !quiet.includes(outcome)),
      ),
    )
  const telling =
    [beyond('skipped', 'passed'), beyond('skipped')].find(({ length }) => length > 0) ??
    simulations.filter(({ owner }) => !owner)
  // The ReplicaSet between a Deployment and its Pod adds no information.
  const owners = new Set(telling.map(({ owner }) => owner))
  return telling.filter(({ title, owner }) => !owner || !owners.has(title))
}
