// @module-tag full
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import type { JsonObject } from '#shared/json.ts'
import { Random } from '#test/generator/random.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { listSeeds } from '#test/runner/random.ts'
import {
  container,
  deployment,
  playSituation,
  type Situation,
  strategic,
} from '#test/shared/tools/apiserver/examples.ts'
import { OBJECT_EXAMPLES } from '#test/shared/tools/apiserver/kinds/plugins/object-examples.ts'
import { POD_EXAMPLES } from '#test/shared/tools/apiserver/kinds/plugins/pod-examples.ts'
import { RESOURCE_EXAMPLES } from '#test/shared/tools/apiserver/kinds/plugins/resource-examples.ts'
import {
  modes,
  OFFENDERS,
  SECURITY_EXAMPLES,
} from '#test/shared/tools/apiserver/kinds/plugins/security-examples.ts'
import { APPLY_EXAMPLES, GADGETS } from '#test/shared/tools/apiserver/merge/apply-examples.ts'
import { PATCH_EXAMPLES } from '#test/shared/tools/apiserver/merge/patch-examples.ts'
import { startApiServer } from './parts/control-plane.ts'
import { MISSING } from './parts/programs.ts'
import { Situations } from './parts/situations.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { Workspace } from './parts/workspace.ts'

const EXAMPLES = [
  POD_EXAMPLES,
  OBJECT_EXAMPLES,
  RESOURCE_EXAMPLES,
  SECURITY_EXAMPLES,
  PATCH_EXAMPLES,
  APPLY_EXAMPLES,
].flatMap((examples) => Object.entries(examples))

/** From 1.37 on, these need a rule that the chain lacks, and it has to say so. */
const UNDECIDED =
  SERVER_MINOR < 37
    ? []
    : [
        'a resize is checked',
        'a resize is charged the difference',
        'resources of the Pod speak for its containers',
        'BestEffort ignores a Pod outside',
      ]

/** A Deployment drawn from few names and values, so that writers often meet. */
function drawnDeployment(random: Random): JsonObject {
  const some = (names: string) => [
    ...new Set(random.several(names.length, () => random.pick([...names]))),
  ]
  const maybe = (fields: JsonObject) =>
    Object.fromEntries(Object.entries(fields).filter(() => random.chance(0.5)))
  const value = () => random.pick(['1', '2'])
  const containers = [...new Set([...some('xy'), 'app'])].map((name) =>
    container(
      name,
      maybe({
        args: some('ab'),
        env: some('ABCDE').map((variable) => ({ name: variable, ...maybe({ value: value() }) })),
        resources: maybe({ limits: maybe({ cpu: value(), memory: value() }) }),
        securityContext: maybe({
          runAsUser: Number(value()),
          capabilities: maybe({ drop: ['ALL'] }),
        }),
        ...(name === 'app' && {
          ports: some('123').map((port) => ({
            containerPort: 5 * Number(port),
            ...maybe({ name: `p${port}${value()}` }),
          })),
        }),
      }),
    ),
  )
  return deployment(
    { containers, ...maybe({ nodeSelector: maybe({ a: value(), b: value() }) }) },
    maybe({ replicas: Number(value()) }),
    maybe({
      labels: maybe({ a: value(), b: value() }),
      finalizers: some('abcd').map((name) => `a.test/${name}`),
    }),
  )
}

function drawnWrite(random: Random): Situation {
  const body = drawnDeployment(random)
  const fieldManager = random.pick(['one', 'two'])
  if (random.chance(0.15)) return { manifest: body }
  if (random.chance(0.2)) return { patch: strategic(body), options: { fieldManager } }
  return { patch: { type: 'apply', body }, options: { fieldManager, force: random.chance(0.5) } }
}

describe.skipIf(MISSING.length > 0)('the simulated chain answers as the API server does', () => {
  let workspace: Workspace
  let situations: Situations
  beforeAll(async () => {
    workspace = new Workspace()
    const plane = await startApiServer(
      workspace,
      await createDevCertificates({ hosts: ['127.0.0.1'] }),
      ['--allow-privileged'],
    )
    situations = new Situations(plane)
    await situations.define(GADGETS)
    await plane.api('POST', '/api/v1/namespaces/default/serviceaccounts', {
      metadata: { name: 'default' },
    })
  })
  afterEach(() => situations.clear())
  afterAll(() => workspace.close())

  /** Asks until the plugins' caches have caught up. */
  async function expectAgreement(situation: Situation): Promise<void> {
    const arranged = await situations.arrange(situation)
    const simulated = await situations.simulated(arranged)
    await expect.poll(() => situations.real(arranged, true), { interval: 20 }).toEqual(simulated)
  }

  describe.each(EXAMPLES)('%s', (_, examples) => {
    test.each(examples)('$name', async ({ name, ...situation }) => {
      if (!UNDECIDED.includes(name)) return expectAgreement(situation)
      const { verdict } = await playSituation(await situations.arrange(situation), SERVER_MINOR)
      expect(verdict).toBe('undecided')
    })
  })

  test.each(['baseline', 'restricted'])(
    'in every version of the %s level',
    FULL_ONLY,
    async (enforce) => {
      for (let minor = 0; minor <= SERVER_MINOR + 1; minor++) {
        const labels = modes({ enforce, 'enforce-version': `v1.${minor}` })
        for (const object of OFFENDERS) await expectAgreement({ labels, object })
      }
    },
  )

  test.each(listSeeds(5))('when managers take turns at a Deployment, seed %i', async (seed) => {
    const random = new Random(seed)
    await situations.arrange({ stored: deployment() })
    for (let turn = 0; turn < 12; turn++) {
      const situation = { ...drawnWrite(random), stored: await situations.read(deployment()) }
      expect(await situations.real(situation, false), `turn ${turn}`).toEqual(
        await situations.simulated(situation),
      )
    }
  })
})
