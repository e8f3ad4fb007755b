import { describe, expect, test } from 'vitest'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { DIGEST_MANAGERS_ANNOTATION } from '#shared/seal/annotation.ts'
import { testVariants } from '#test/runner/variants.ts'
import { annotationsOf, editByHand, type Scene } from './hand-edits-setup.ts'
import {
  nextNumber,
  policy,
  releaseAgain,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('a digest that was set by hand', () => {
  testVariants<Scene & { name: string; by?: string }>([
    { name: 'under pin: pods' },
    { name: 'of a client that names no field manager', by: '' },
    { name: 'in a ReplicaSet', kind: 'ReplicaSet' },
    { name: 'in audit mode', call: { pin: 'nothing', hasPinWorkloads: false } },
    { name: 'on trial', spec: '  validationActions: [Audit]' },
    {
      name: 'with the annotation pods',
      call: { pin: 'workloads' },
      annotations: { [PIN_ANNOTATION]: 'pods' },
    },
  ])('goes with the next apply $name, and a second apply changes nothing', async (row) => {
    const { by = 'flux', kind = 'Deployment' } = row
    const { old, edited, send } = await editByHand(row)
    const { spec, said, stored, warnings } = await send(by, old.tagged, edited)
    expect([spec, said]).toEqual([workload(kind, old.tagged).spec, 'admitted'])
    expect(annotationsOf(stored)).not.toHaveProperty([DIGEST_MANAGERS_ANNOTATION])
    expect([...new Set(warnings)]).toEqual([
      `this update names only the tag, so it removes the digest that kubectl-set has set; to keep it, write ${old.pinned} into the workload's manifest`,
    ])
    const again = await send(by, old.tagged, stored)
    expect([again.stored, again.warnings]).toEqual([stored, []])
  })

  testVariants<Scene & { name: string }>([
    { name: 'under pin: workloads', call: { pin: 'workloads' } },
    { name: 'with the annotation workloads', annotations: { [PIN_ANNOTATION]: 'workloads' } },
    { name: 'in a Pod', kind: 'Pod' },
    { name: 'in a Job', kind: 'Job' },
    { name: 'if the edit has named the field manager countersign', editor: 'countersign' },
    { name: 'if nothing records who has set it', editor: '' },
  ])('stays $name', async (row) => {
    const { old, edited, send } = await editByHand(row)
    const { stored } = await send('flux', old.tagged, edited)
    expect((await send('flux', old.tagged, stored)).spec).toEqual(edited.spec)
    expect(JSON.stringify(edited.spec)).toContain(old.pinned)
  })

  test('outlasts a change of replicas, and still goes afterwards', async () => {
    const { old, edited, send } = await editByHand()
    const scaled = await send('kubectl-edit', old.pinned, edited, { replicas: 3 })
    expect(scaled.spec).toEqual(workload('Deployment', old.pinned, { replicas: 3 }).spec)
    const { spec } = await send('flux', old.tagged, scaled.stored)
    expect(spec).toEqual(workload('Deployment', old.tagged).spec)
  })

  test('goes without a warning if the same field manager removes it', async () => {
    const { old, edited, send } = await editByHand()
    const { spec, warnings } = await send('kubectl-set', old.tagged, edited)
    expect([spec, warnings]).toEqual([workload('Deployment', old.tagged).spec, []])
  })
})

test('a digest of Countersign outlasts the switch to pin: pods, and the advice names the manifest', async () => {
  const image = await world.push(`shop/api-${nextNumber()}`, ['release'])
  const engine = await world.engine([policy()])
  const manifest = workload('Deployment', image.tagged)
  const { stored } = await write(engine, manifest, null, { by: 'flux' })
  const next = await releaseAgain(image)
  const call = { by: 'flux', pin: 'pods' } as const
  const { spec, warnings } = await write(engine, manifest, stored, call)
  expect(spec).toEqual(stored.spec)
  expect(warnings).toEqual([
    expect.stringContaining(`set the image to ${next.pinned} in the workload's manifest`),
  ])
})
