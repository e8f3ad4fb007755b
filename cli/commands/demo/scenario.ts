import type { ChainStage } from '#cli/emulators/apiserver/calls.ts'
import type { JsonObject } from '#shared/json.ts'
import { type DemoAdmission, type Environment, type Route, VALIDATING } from './environment.ts'
import type { DemoImage } from './images.ts'
import { listImages } from './pod.ts'

/** One or more objects to submit to the API server. No scenario depends on another. */
export interface Scenario {
  /** The value for `--scenario`. */
  name: string
  title: string
  /** Yields each step. The generator resumes after the step's object was submitted. */
  steps(env: Environment): AsyncIterable<Step>
}

export interface Step extends Route {
  /** Describes the object to the reader. */
  sent: string
  object: JsonObject
  expect: readonly Check[]
}

/** Tests an admission. `--output json` prints the result as it is. */
export type Check = (admission: DemoAdmission) => { what: string; holds: boolean }

export interface StepResult {
  sent: string
  admission: DemoAdmission
  checks: readonly ReturnType<Check>[]
}

export interface ScenarioResult {
  name: string
  title: string
  /** True if every check of every step passed. */
  ok: boolean
  steps: readonly StepResult[]
  ms: number
}

export async function runScenario(scenario: Scenario, env: Environment): Promise<ScenarioResult> {
  const started = performance.now()
  const steps: StepResult[] = []
  for await (const { sent, object, expect, ...route } of scenario.steps(env)) {
    const admission = await env.submit(object, route)
    steps.push({ sent, admission, checks: expect.map((each) => each(admission)) })
  }
  const ok = steps.every(({ checks }) => checks.every(({ holds }) => holds))
  return { name: scenario.name, title: scenario.title, ok, steps, ms: performance.now() - started }
}

export function check(what: string, test: (admission: DemoAdmission) => boolean): Check {
  return (admission) => ({ what, holds: test(admission) })
}

/** Returns the first webhook call of a phase. */
export function findCall(admission: DemoAdmission, phase: ChainStage) {
  return admission.calls.find((call) => call.phase === phase)
}

export const admitted = check('admitted', ({ allowed }) => allowed)

export function pinned(image: DemoImage): Check {
  return check('pinned to the digest', ({ object }) => listImages(object)[0] === image.pinned)
}

/** Checks for a denial that starts with this reason after `prefix`, by default from the validating webhook. */
export function denied(
  reason: string | RegExp,
  prefix = `admission webhook "${VALIDATING}" denied the request: `,
): Check {
  return ({ allowed, message }) => {
    const actual = message.slice(prefix.length)
    const matches = typeof reason === 'string' ? actual.startsWith(reason) : reason.test(actual)
    const holds = !allowed && message.startsWith(prefix) && matches
    return { what: holds ? 'denied as expected' : `expected a denial with ${reason}`, holds }
  }
}

export function deniedAsUnsigned(image: DemoImage, policy = 'signed-images'): Check {
  return denied(`Policy ${policy} failed: not signed by the release key: ${image.pinned}`)
}

export const sealAccepted = check(
  'seal accepted',
  (admission) => admission.seal === 'open' && findCall(admission, 'validate')?.used.registry === 0,
)

export const sealRejected = check(
  'seal rejected',
  ({ seal }) => seal?.startsWith('refused: ') ?? false,
)

/** Checks that validate queried the registry, which means that no seal covered the image. */
export const verifiedAgain = check(
  'validate verified the image itself',
  (admission) => (findCall(admission, 'validate')?.used.registry ?? 0) > 0,
)
