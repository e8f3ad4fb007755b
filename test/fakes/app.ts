import { mountPhases, type Phases, type Services } from '#functions/app.ts'
import { InFlightReviews } from '#functions/middleware/concurrency.ts'
import type { App } from '#functions/middleware/http.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { createValidateApp } from '#functions/validate.ts'
import { createInstanceState } from '#shared/engine/instance.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'

/** All that the middleware reads of a policy. Without one that denies, it turns a denial into a warning. */
export const DENYING_POLICY = {
  kind: 'ImageValidatingPolicy',
  name: 'signed',
  validationActions: ['Deny'],
  failurePolicy: 'Fail',
  matchConstraints: {},
} as unknown as CompiledPolicy

export interface AppOptions extends Omit<Services, 'instance' | 'inFlight'> {
  /** A webhook is mounted for each of its phases. */
  engine: Partial<Engine>
  inFlight?: InFlightReviews
}

/** The real webhooks and middleware around an engine of the test's choice. */
export function appWithEngine({ engine: { mutate, validate }, ...options }: AppOptions): App {
  const { now, inFlight = new InFlightReviews(now) } = options
  const instance = createInstanceState({
    policies: [],
    live: () => Promise.reject(new Error('the engine of the test is used instead')),
    outcomes: { onMissing: 'deny', lifetimeMs: 0 },
    now,
  })
  const phases: Phases = {
    ...(mutate && { mutate: (services) => createMutateApp(services, mutate) }),
    ...(validate && { validate: (services) => createValidateApp(services, validate) }),
  }
  return mountPhases({ ...options, instance, inFlight }, phases)
}
