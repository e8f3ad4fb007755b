import { describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import { restart, withTemplateMetadata } from './rollouts-setup.ts'
import {
  policy,
  signed,
  UNSIGNED,
  unsigned,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

const PODS = { pin: 'pods' } as const

describe.each(['verify', 'deny'] as const)(
  'a rollout of the same tag under pin: pods (onMissing: %s)',
  (onMissing) => {
    const createEngine = (text = policy()) =>
      world.engine([text], { outcomes: { onMissing, lifetimeMs: 120_000 } })

    test.each([
      { name: 'is admitted if signed', image: () => signed, isDown: false, says: 'admitted' },
      { name: 'is denied if unsigned', image: () => unsigned, isDown: false, says: UNSIGNED },
      { name: 'is denied in an outage', image: () => signed, isDown: true, says: 'is unavailable' },
    ])('$name', async ({ image, isDown, says }) => {
      if (isDown) world.registry.failures.add({ kind: 'down' })
      const old = workload('Deployment', image().tagged)
      expect(await write(await createEngine(), restart(old), old, PODS)).toMatchObject({
        spec: restart(old).spec,
        said: expect.stringContaining(says),
      })
    })

    test('is pinned if it takes the Pods out of the policy', async () => {
      const metadata = { labels: { verify: 'yes' } }
      const text = policy({ group: '*', resource: 'pods, deployments' }).replace(
        '  matchConstraints:',
        "$&\n    objectSelector: {matchLabels: {verify: 'yes'}}",
      )
      const sent = withMetadata(workload('Deployment', signed.tagged), metadata)
      const engine = await createEngine(text)
      const created = await write(engine, withTemplateMetadata(sent, metadata), null, PODS)
      expect(JSON.stringify(created.spec)).not.toContain(signed.digest)
      expect(await write(engine, sent, created.stored, PODS)).toMatchObject({
        spec: workload('Deployment', signed.pinned).spec,
        said: 'admitted',
      })
    })
  },
)
