import { describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import {
  model,
  policy,
  signed,
  UNSIGNED,
  unsigned,
  useSignedImages,
  world,
  write,
} from './setup.ts'
import { deployment, keysOf, PODS } from './unsealed-workloads-setup.ts'

useSignedImages()

describe('a workload under pin: pods', () => {
  test.each([
    { name: 'under Deny', spec: '', call: PODS },
    {
      name: 'on trial',
      spec: '  validationActions: [Audit]',
      call: PODS,
    },
    { name: 'in audit mode', spec: '', call: { pin: 'nothing', hasPinWorkloads: false } },
  ] as const)('is stored exactly as it was sent $name', async ({ spec, call }) => {
    const engine = await world.engine([policy({ spec })])
    const [first, second] = [deployment(signed.tagged), deployment(model.tagged)]
    const created = await write(engine, first, null, { ...call, by: 'helm' })
    const updated = await write(engine, second, first, { ...call, by: 'helm' })
    expect([created.stored, updated.stored]).toEqual([first, second])
    expect([created.said, updated.said]).toEqual(['admitted', 'admitted'])
  })

  test('loses forged outcomes, and is denied all the same', async () => {
    const annotations = { [OUTCOMES_ANNOTATION]: '{"signed":{"status":"pass"}}' }
    const sent = withMetadata(deployment(unsigned.tagged), { annotations })
    const { stored, said } = await write(await world.engine([policy()]), sent, null, PODS)
    expect([keysOf(stored), said]).toEqual([[], expect.stringContaining(UNSIGNED)])
  })

  test('is sealed under onMissing: deny', async () => {
    const outcomes = { onMissing: 'deny', lifetimeMs: 120_000 } as const
    const engine = await world.engine([policy()], { outcomes })
    const { stored, said } = await write(engine, deployment(signed.tagged), null, PODS)
    expect([keysOf(stored), said]).toEqual([[OUTCOMES_ANNOTATION, SEAL_ANNOTATION], 'admitted'])
  })
})
