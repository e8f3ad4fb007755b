import type { StepOutcome } from '../trace.ts'
import type { Simulation } from '../types.ts'

/**
 * Picks the requests that a webhook or policy acted on, else those that matched one, else the
 * submitted ones.
 */
export function pickMostRelevant(simulations: readonly Simulation[]): Simulation[] {
  const beyond = (...quiet: StepOutcome[]) =>
    simulations.filter(({ result }) =>
      result.steps.some(
        ({ stage, outcome }) => /webhook|policy/.test(stage) && !quiet.includes(outcome),
      ),
    )
  const telling =
    [beyond('skipped', 'passed'), beyond('skipped')].find(({ length }) => length > 0) ??
    simulations.filter(({ owner }) => !owner)
  // The ReplicaSet between a Deployment and its Pod adds no information.
  const owners = new Set(telling.map(({ owner }) => owner))
  return telling.filter(({ title, owner }) => !owner || !owners.has(title))
}
