import { describe, expect, test } from 'vitest'
import { TOKEN } from '#test/contract/deploy.ts'
import { pod, review } from '#test/fakes/review.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  admitBetween,
  aws,
  between,
  clock,
  logged,
  REFRESH_MS,
  startInstance,
  useSecrets,
} from './rotation-setup.ts'
import { createStoredProject, sealingSecret } from './setup.ts'

useSecrets()

test('each phase reads only what it needs, and nothing at its start', async () => {
  const project = await createStoredProject()
  const [mutate, validate] = [startInstance(project), startInstance(project)]
  const unmatched = JSON.stringify(
    review({ operation: 'DELETE', object: null, oldObject: pod('a') }),
  )
  const answer = await validate('validate', `/v1/prod/${TOKEN}/ivpol/validate`, unmatched)
  expect([JSON.parse(answer).response.allowed, aws.reads]).toEqual([true, []])
  expect(await project.admit(between(mutate, validate))).toBe('admitted')
  expect(aws.reads.toSorted()).toEqual(['/registry/password', '/registry/user', 'seal', 'seal'])
  expect(logged).not.toContainEqual(expect.objectContaining({ event: 'start' }))
})

testVariants([
  ['/registry/password', 'variable PASSWORD cannot be read from SSM parameter /registry/password'],
  ['seal', 'variable FIRST cannot be read from Secrets Manager secret seal'],
])('without %s, the Pod is denied as inconclusive', async (name, message) => {
  const project = await createStoredProject()
  aws.values.delete(name)
  expect(await project.admit(startInstance(project))).toContain(message)
  expect(logged).toContainEqual(expect.objectContaining({ verdict: 'deny', cause: 'inconclusive' }))
})

describe('the sealing secrets', () => {
  test('open no seal of a value that is gone, and agree again after a refresh', async () => {
    const { said, again } = await admitBetween('ab', 'cd')
    expect(said).toContain('policy not evaluated')
    clock.now += REFRESH_MS
    expect(await again()).toBe('admitted')
  })

  test('seal nothing with a short value', async () => {
    const project = await createStoredProject()
    aws.values.set('seal', { first: btoa('short'), second: sealingSecret('b') })
    expect(await project.admit(startInstance(project))).toContain(
      'variable FIRST cannot be read from Secrets Manager secret seal: it must be at least 32 bytes',
    )
  })
})
