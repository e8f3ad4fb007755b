import { describe, expect, test } from 'vitest'
import { choosing } from './annotation-setup.ts'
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

describe('the annotation countersign.dev/pin', () => {
  test.each([
    { value: 'pods', pin: 'workloads', kind: 'Deployment', stored: 'tagged' },
    { value: 'pods', pin: 'workloads', kind: 'Job', stored: 'tagged' },
    { value: 'pods', pin: 'pods', kind: 'Deployment', stored: 'tagged' },
    { value: 'workloads', pin: 'pods', kind: 'Deployment', stored: 'pinned' },
    { value: 'workloads', pin: 'workloads', kind: 'Deployment', stored: 'pinned' },
    { value: 'workloads', pin: 'nothing', kind: 'Deployment', stored: 'tagged' },
    { value: 'pods', pin: 'workloads', kind: 'Pod', stored: 'pinned' },
    { value: 'pods', pin: 'pods', kind: 'Pod', stored: 'pinned' },
  ] as const)(
    'with the value $value leaves a $kind $stored where the cluster has pin: $pin, and admits no unsigned image',
    async ({ value, pin, kind, stored }) => {
      const engine = await world.engine([policy()])
      const send = (image: string) =>
        write(engine, choosing(value, workload(kind, image)), null, { pin })
      expect(await send(signed.tagged)).toMatchObject({
        spec: workload(kind, signed[stored]).spec,
        said: 'admitted',
        warnings: [],
      })
      expect((await send(unsigned.tagged)).said).toContain(UNSIGNED)
    },
  )
})
