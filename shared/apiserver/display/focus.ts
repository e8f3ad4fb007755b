import type { StepOutcome } from '../trace.ts'
import type { Simulation } from '../types.ts'

/** The requests that a webhook or policy acted on; else those that met one; else those submitted. */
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
  // Between a Deployment and its Pod, the ReplicaSet has nothing to add.
  const owners = new Set(telling.map(({ owner }) => owner))
  return telling.filter(({ title, owner }) => !owner || !owners.has(title))
}
