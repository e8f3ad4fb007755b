import { expect } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { testVariants } from '#test/runner/variants.ts'
import type { Workload } from './fleet/cluster.ts'
import type { Files } from './fleet/files.ts'
import { openFleet } from './fleet/fleet.ts'
import { digests, locked, useRegistries } from './fleet/registries.ts'

useRegistries()

const FILES: Files = {
  spec: `  images: [{name: volumes, expression: ${JSON.stringify(IMAGE_VOLUMES)}}]`,
  validations:
    '    - expression: images.map(name, images[name]).flatten().all(i, verifyImageSignatures(i, [attestors.release]) > 0)',
}

const asVolume = (reference: string) => ({ volumes: [{ name: 'data', image: { reference } }] })
const asInitContainer = (image: string) => ({ initContainers: [{ name: 'init', image }] })

// No Pod of these workloads is in the sample, so only the comparison of workloads can find the fault.
testVariants<[string, (image: string) => JsonObject, Partial<Workload>]>(
  [
    ['an image volume', asVolume, { kind: 'at zero' }],
    ['an image volume that is rolling out', asVolume, { isRollingOut: true }],
    ['an init container', asInitContainer, { kind: 'at zero' }],
  ],
  (_, at) => at < 2,
)('deploy tries a repository that only %s uses', async (_, toSpec, more) => {
  const spec = toSpec(`${locked.host}/shop/old@${digests.get('old')}`)
  const east: Workload[] = [
    { name: 'a', image: 'both', kind: 'at zero' },
    { name: 'b', image: 'both', spec, ...more },
  ]
  const fleet = await openFleet(FILES, { east })
  await fleet.edit({ ...FILES, keys: ['release'], env: { PASSWORD: 'wrong' } })
  expect(await fleet.deploy({ hasPassword: true })).toEqual({
    code: 1,
    hasMoved: false,
    said: expect.stringContaining('Deployment shop/b'),
  })
})
