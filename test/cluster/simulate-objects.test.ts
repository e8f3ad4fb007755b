// @module-tag full
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import {
  type Edits,
  edited,
  OVENS,
  SAMPLES,
  sample,
  spoilings,
} from '#test/shared/tools/apiserver/kinds/objects/samples.ts'
import { TABLES } from '#test/shared/tools/apiserver/kinds/objects/tables.ts'
import { startApiServer } from './parts/control-plane.ts'
import { MISSING } from './parts/programs.ts'
import { twins } from './parts/twins.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { Workspace } from './parts/workspace.ts'

/** The paths where the API server has a rule or a warning that the chain does not model, by sample. */
const UNMODELLED: Record<string, Record<string, RegExp>> = {
  fullPod: {
    'a warning about preferred label values': /preference.*values\.0$/,
    'a key that is merged into a selector twice': /matchLabelKeys$/,
    'warnings about overlapping and empty projections':
      /(secret|downwardAPI)\.items$|sources\.\d(\.\w+)?$/,
    'the name of the claim of an ephemeral volume': /volumes\.7\.name$/,
  },
  loadBalancer: { 'the message names a drawn node port': /^spec\.ports$/ },
  definition: {
    'further errors about versions and schemas': /^spec\.versions($|.*\.(name|type|rule)$)/,
  },
  signingRequest: { 'the spec is not validated': /^spec/ },
}

/** The rows that the API server answers the other way from this version on. */
const REVERSED_SINCE: Record<string, number> = {
  'fields of disabled features are dropped': 35,
  'the name of a Service starts with a letter': 36,
  'an int32 may overflow': 36,
  'a float may overflow': 36,
  'an integer may have a fractional minimum': 36,
}

/** The rows that the chain leaves undecided from this version on. */
const UNDECIDED_SINCE: Record<string, number> = {
  'a resize leaves init containers alone': 36,
  'a suspended Job can be placed': 36,
  'resize takes only resources': 37,
  'a resize keeps the class': 37,
  'a resize keeps limits': 37,
  'a resize is for CPU and memory': 37,
  'a Pod requests at least what its containers do': 37,
}

const isReached = (since = Infinity) => SERVER_MINOR >= since

const withNodePort = (name: string) =>
  edited(sample('service', name), { 'spec.type': 'NodePort', 'spec.ports.0.nodePort': 30_080 })

describe.skipIf(MISSING.length > 0)('objects in the chain and the API server', () => {
  let workspace: Workspace
  let both: Awaited<ReturnType<typeof twins>>
  let count = 0

  beforeAll(async () => {
    workspace = new Workspace()
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const { send } = await startApiServer(workspace, tls, ['--allow-privileged'])
    both = await twins(send, [OVENS, withNodePort('holder')])
    await both.store(OVENS)
    await vi.waitFor(() => both.store(sample('oven', 'first')), { timeout: 60_000 })
    await both.store(sample('serviceAccount', 'default'))
  })
  afterAll(() => workspace.close())

  describe.each(TABLES)('$topic', ({ rows }) => {
    test.each(rows)('$name', async (row) => {
      const base = sample(row.of, `row-${count++}`)
      const object = edited(base, row.with)
      if (row.update) await both.store(object)
      const { real, simulated, isUndecided } = await (row.update
        ? both.update({ ...object, apiVersion: base.apiVersion! }, row.update, row.via)
        : both.create(object))
      expect(isUndecided).toBe(isReached(UNDECIDED_SINCE[row.name]))
      if (isUndecided) return
      expect(simulated).toEqual(real)
      expect(real.code >= 300).toBe(
        (row.refused !== undefined) !== isReached(REVERSED_SINCE[row.name]),
      )
    })
  })

  test.each([
    ['an integer', { 'spec.grains': 2 }, SERVER_MINOR < 36],
    ['a whole number', { 'spec.dust': 2 }, true],
    ['a fraction', { 'spec.dust': 2.5 }, false],
  ])(
    '%s under a maximum that overflows an int64 is undecided only if the processor decides',
    async (_, edits, dependsOnProcessor) => {
      const { real, simulated, isUndecided } = await both.create(
        edited(sample('oven', 'large'), edits),
      )
      expect(isUndecided).toBe(dependsOnProcessor)
      if (isUndecided) expect(real.code).toBe(process.arch === 'x64' ? 422 : 201)
      else expect(simulated).toEqual(real)
    },
  )

  test('a node port that another Service holds is refused', async () => {
    await both.store(withNodePort('holder'))
    const { real, simulated } = await both.create(withNodePort('second'))
    expect([real.code, simulated]).toEqual([422, real])
    const checked = edited(sample('loadBalancer', 'third'), { 'spec.healthCheckNodePort': 30_080 })
    const health = await both.create(checked)
    expect([health.real.code, health.simulated]).toEqual([500, health.real])
  })

  test.each(Object.keys(SAMPLES))(
    'every value of %s is spoiled, on creation and on update',
    FULL_ONLY,
    async (key) => {
      const object = sample(key, `spoiled-${count++}`)
      const gaps = Object.values(UNMODELLED[key] ?? {})
      const compare = async (send: (edits: Edits) => ReturnType<typeof both.create>) => {
        for (const edits of [{} as Edits, ...spoilings(object)]) {
          // The API server drops the connection over a success policy without completions.
          if (key === 'ruledJob' && edits['spec.completions'] === null) continue
          const { real, simulated, isUndecided } = await send(edits)
          // The chain has every rule of the version that its types are from.
          if (isUndecided && SERVER_MINOR > TYPES_MINOR) continue
          const label = JSON.stringify(edits)
          if (!gaps.some((gap) => gap.test(Object.keys(edits).join())))
            expect.soft(simulated, label).toEqual(real)
          // Even there, nothing may be refused that the API server takes.
          else if (real.code < 300) expect.soft(simulated.object, label).toEqual(real.object)
        }
      }
      await compare((edits) => both.create(edited(object, edits)))
      await both.store(object)
      await compare((edits) => both.update(object, edits))
    },
  )
})
