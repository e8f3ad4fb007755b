import { describe, expect, test } from 'vitest'
import { objectAt } from '#shared/json/fields.ts'
import { choosing } from './annotation-setup.ts'
import { policy, signed, useSignedImages, workload, world, write } from './setup.ts'

useSignedImages()

describe('the annotation countersign.dev/pin', () => {
  test('admits no tag while the registry is down', async () => {
    world.registry.failures.add({ kind: 'down' })
    const sent = choosing('pods', workload('Deployment', signed.tagged))
    expect((await write(await world.engine([policy()]), sent)).said).toContain('is unavailable')
  })

  test.each([
    { name: 'does not match', text: () => policy({ group: 'apps', resource: 'deployments' }) },
    {
      name: 'may skip',
      text: () =>
        policy({
          spec: `  matchConditions: [{name: people, expression: "!request.userInfo.username.startsWith('system:')"}]`,
        }),
    },
  ])('is overruled, with a warning, by a policy that $name the Pods', async ({ text }) => {
    const sent = choosing('pods', workload('Deployment', signed.tagged))
    expect(await write(await world.engine([text()]), sent)).toMatchObject({
      spec: workload('Deployment', signed.pinned).spec,
      said: 'admitted',
      warnings: [
        `policy signed has pinned ${signed.tagged} despite countersign.dev/pin: pods, because it does not verify that image in every Pod of this object`,
      ],
    })
  })

  test.each([
    { pin: 'workloads', stored: 'pinned' },
    { pin: 'pods', stored: 'tagged' },
  ] as const)(
    'with an unknown value gives a warning, and pin: $pin of the cluster applies',
    async ({ pin, stored }) => {
      const sent = choosing('Pods', workload('Deployment', signed.tagged))
      expect(await write(await world.engine([policy()]), sent, null, { pin })).toMatchObject({
        spec: workload('Deployment', signed[stored]).spec,
        warnings: ['annotation countersign.dev/pin is ignored: set it to "pods" or "workloads"'],
      })
    },
  )

  test.each([
    { name: 'has a typo', own: 'pod', inTemplate: undefined, says: /set it to "pods" or/ },
    { name: 'is in the template', own: undefined, inTemplate: 'pods', says: /own metadata/ },
    { name: 'is in both places', own: 'pods', inTemplate: 'pods', says: /^$/ },
  ])('gets the right warning, if any, from an update if it $name', async (row) => {
    const old = workload('Deployment', signed.tagged)
    const template = objectAt(old, 'spec', 'template')
    const spec = { template: row.inTemplate ? choosing(row.inTemplate, template) : template }
    const sent = { ...(row.own ? choosing(row.own, old) : old), spec }
    const { warnings } = await write(await world.engine([policy()]), sent, old)
    expect(warnings.join()).toMatch(row.says)
  })

  test('pins no template during a trial', async () => {
    const text = policy({ spec: '  validationActions: [Audit]' })
    const sent = choosing('workloads', workload('Deployment', signed.tagged))
    const call = { pin: 'pods' } as const
    expect((await write(await world.engine([text]), sent, null, call)).spec).toEqual(sent.spec)
  })

  test.each([
    { value: 'pods', pin: 'workloads', stored: 'pinned' },
    { value: 'workloads', pin: 'pods', stored: 'tagged' },
  ] as const)(
    'restarts nothing when it is added with the value $value',
    async ({ value, pin, stored }) => {
      const old = workload('Deployment', signed[stored])
      const sent = choosing(value, workload('Deployment', signed.tagged))
      expect(await write(await world.engine([policy()]), sent, old, { pin })).toMatchObject({
        spec: old.spec,
        said: 'admitted',
      })
    },
  )
})
