import { expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import { restart } from './rollouts-setup.ts'
import { policy, unsigned, useSignedImages, workload, world, write } from './setup.ts'

useSignedImages()

test.each([
  { name: 'leaves the template alone', image: 'tagged', pin: 'pods', isRestart: false },
  { name: 'restarts a digest', image: 'pinned', pin: 'pods', isRestart: true },
  {
    name: 'restarts an old tag under pin: workloads',
    image: 'tagged',
    pin: 'workloads',
    isRestart: true,
  },
] as const)('an update that $name is not denied for an old failure', async (row) => {
  const old = workload('Deployment', unsigned[row.image])
  const sent = row.isRestart ? restart(old) : withMetadata(old, { labels: { a: 'b' } })
  const { said } = await write(await world.engine([policy()]), sent, old, { pin: row.pin })
  expect(said).toBe('admitted')
})
