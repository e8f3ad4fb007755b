import { describe, expect, test } from 'vitest'
import {
  moveTag,
  policy,
  signed,
  UNSIGNED,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

function exception(spec: object, of = 'signed'): string {
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: of, namespace: 'shop' },
    spec: { policyRefs: [{ name: of, kind: 'ImageValidatingPolicy' }], ...spec },
  })
}

describe('a tag that an exception names', () => {
  test('stays in a template, whose Pods start after it was pushed again', async () => {
    const vendor = await world.push('vendor/db', [])
    const engine = await world.engine([policy(), exception({ images: [vendor.tagged] })])
    const sent = workload('Deployment', vendor.tagged)
    expect(await write(engine, sent)).toMatchObject({ spec: sent.spec, said: 'admitted' })
    await moveTag(vendor)
    expect(await write(engine, workload('Pod', vendor.tagged))).toMatchObject({
      spec: workload('Pod', vendor.tagged).spec,
      said: 'admitted',
    })
    expect((await write(engine, workload('Pod', vendor.pinned))).said).toContain(UNSIGNED)
  })

  const byTag = (of?: string) => exception({ images: [signed.tagged] }, of)
  const elsewhere = `  matchConditions: [{name: ns, expression: "request.namespace == 'other'"}]`

  test.each([
    { name: 'every policy exempts it', texts: () => [policy(), byTag()], isPinned: false },
    {
      name: 'another policy is skipped by an exception',
      texts: () => [policy(), byTag(), policy({ name: 'second' }), exception({}, 'second')],
      isPinned: false,
    },
    {
      name: 'another policy is about other namespaces',
      texts: () => [policy(), byTag(), policy({ name: 'second', spec: elsewhere })],
      isPinned: false,
    },
    {
      name: 'another policy does not exempt it',
      texts: () => [policy(), byTag(), policy({ name: 'second' })],
      isPinned: true,
    },
    {
      name: 'the exception has expired',
      texts: () => [
        policy(),
        exception({ images: [signed.tagged], expiresAt: '2020-01-01T00:00:00Z' }),
      ],
      isPinned: true,
    },
    {
      name: 'the exception names its digest',
      texts: () => [policy(), exception({ images: [signed.pinned] })],
      isPinned: true,
    },
  ])('where $name, is pinned: $isPinned, also over an old pin', async ({ texts, isPinned }) => {
    const engine = await world.engine(texts())
    const sent = workload('Deployment', signed.tagged)
    const { spec } = workload('Deployment', isPinned ? signed.pinned : signed.tagged)
    for (const old of [null, workload('Deployment', signed.pinned)]) {
      expect(await write(engine, sent, old)).toMatchObject({ spec, said: 'admitted' })
    }
  })

  test.each([
    { name: 'in a Pod', kind: 'Pod', text: byTag },
    { name: 'in a Job, whose template cannot change', kind: 'Job', text: byTag },
    { name: 'if the whole policy is skipped', kind: 'Deployment', text: () => exception({}) },
  ] as const)('keeps its old pin $name', async ({ kind, text }) => {
    const old = workload(kind, signed.pinned)
    const engine = await world.engine([policy(), text()])
    expect((await write(engine, workload(kind, signed.tagged), old)).stored).toEqual(old)
  })
})
