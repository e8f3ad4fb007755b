// @module-tag full
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { HookCall } from '#shared/tools/apiserver/webhook-client.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { SCENARIOS } from '#test/shared/tools/apiserver/scenarios/all.ts'
import {
  AGAIN,
  adds,
  appliesLabel,
  callsIn,
  type HookSetup,
  IDLE,
  IGNORE,
  KITE,
  labels,
  MAP,
  POD,
  playScenario,
  removes,
  type Scenario,
  selects,
  when,
} from '#test/shared/tools/apiserver/scenarios/scenario.ts'
import { MISSING } from './parts/programs.ts'
import { startScenarioServer } from './parts/scenarios.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { Workspace } from './parts/workspace.ts'

/** Without what is new in every run, and without managed fields, which are not simulated. */
function comparable(value: object) {
  const ignored = ['managedFields', 'resourceVersion']
  const text = JSON.stringify(value, (key, member) => (ignored.includes(key) ? undefined : member))
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, 'uid')
    .replace(/\d{4}-\d\d-\d\dT[\d:]{8}Z/g, 'time')
    .replace(/(it|access)-[b-z2-9]{5}\b/g, '$1-suffix')
    // Two timers of the API server's client end a call at the same moment.
    .replace(
      /: (context deadline exceeded|net.http: request canceled) \(Client\.Timeout [^)]*\)/,
      ': context deadline exceeded',
    )
    .replace(/x{1000,}/g, 'x…')
  return JSON.parse(text)
}

const onTheWire = (calls: HookCall[]) => calls.map(({ url, review }) => ({ url, review }))

/** Up to six mutating webhooks and a policy that read and write the same two labels. */
function generated(seed: number): Scenario {
  const random = new Random(seed)
  const key = () => random.pick(['p', 'q'])
  const answer = () => {
    const harmless = [{ says: {} }, IDLE, labels(key(), key()), labels(key(), key())]
    const odd = [
      removes(`/metadata/labels/${key()}`),
      adds('/metadata/annotations', {}),
      adds('/spec/tolerations', []),
      { says: { code: 500 } },
      { says: { allowed: false, warnings: [key()] } },
    ]
    return random.pick(random.chance(0.85) ? harmless : odd).says
  }
  const hook = (): HookSetup => ({
    ...(random.chance(0.6) && AGAIN),
    ...(random.chance(0.6) && IGNORE),
    ...(random.chance(0.3) && selects(key(), random.pick(['Exists', 'DoesNotExist']))),
    ...(random.chance(0.1) && when(`object.metadata.labels.${key()} == '${key()}'`)),
    says: [answer(), answer()],
  })
  const mutating = [...'abcdef'.slice(random.below(5))].map((name) => [name, hook()])
  const hooks = { ...Object.fromEntries(mutating), v: {} }
  const object = random.pick([MAP, POD, KITE])
  const policy = random.chance(0.2) && {
    policy: {
      ...appliesLabel(key(), key()),
      ...(random.chance(0.6) && AGAIN),
      ...(random.chance(0.3) && when(`!has(object.metadata.labels.${key()})`)),
    },
  }
  if (random.chance(0.6)) return { hooks, object, ...policy }
  const body = { metadata: { labels: { tier: random.pick(['web', 'db']) } } }
  return { hooks, existing: [object], patch: { type: 'merge', body }, ...policy }
}

/**
 * The scenarios in which Kubernetes 1.37 differs from the model, with the code of its refusal. The
 * run on 1.34 compares them with the model, and the manual names the one whose verdict differs.
 */
const REFUSED_OTHERWISE: ReadonlyMap<string, number> = new Map([
  ['a label that is a number costs a custom resource all labels', 422],
  ['an operation has to be an object', 500],
  ['an unknown kind cannot be decoded', 500],
  ['the options of a DELETE have types', 400],
])

describe.skipIf(MISSING.length > 0)('the chain calls webhooks as a real API server does', () => {
  let workspace: Workspace
  let submit: Awaited<ReturnType<typeof startScenarioServer>>
  beforeAll(async () => {
    workspace = new Workspace()
    submit = await startScenarioServer(workspace)
  })
  afterAll(() => workspace.close())

  async function expectAgreement(scenario: Scenario): Promise<void> {
    const { code, text, warnings, calls, site } = await submit(scenario)
    const ours = await playScenario(scenario, site, SERVER_MINOR)
    const body = JSON.parse(text)
    const { reason = '', message = '' } = code < 300 ? {} : body
    // A refusal, an eviction and a deletion that leaves nothing do not show a stored object.
    const isShown =
      body.kind !== 'Status' && (scenario.operation !== 'DELETE' || ours.object !== null)
    const { details: _, ...status } = ours.status
    expect(
      comparable({
        status,
        warnings: ours.warnings,
        object: isShown && ours.object,
        calls: onTheWire(callsIn(ours)),
      }),
    ).toEqual(
      comparable({
        status: { code, reason, message },
        warnings,
        object: isShown && body,
        calls: onTheWire(calls),
      }),
    )
  }

  it.for(Object.values(SCENARIOS).flat())('%s', async ([name, scenario]) => {
    const refusal = SERVER_MINOR >= 37 ? REFUSED_OTHERWISE.get(name) : undefined
    if (refusal === undefined) await expectAgreement(scenario)
    else expect((await submit(scenario)).code).toBe(refusal)
  })

  it.for(listSeeds(30))('generated chain %i ends the same way', (seed) =>
    expectAgreement(generated(seed)),
  )
})
