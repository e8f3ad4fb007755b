import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { when } from '../validating/setup.ts'
import {
  annotated,
  CACHED,
  count,
  DENIED,
  exempting,
  forAll,
  inNamespaces,
  ORIGIN,
  POD,
  REWRITE,
  SCANNED,
  SPEC,
  verifying,
  withCache,
  withScan,
} from './rewrites-setup.ts'
import { about, inContainers, mutate, mutating, running } from './setup.ts'

describe('a rewrite that takes an image out of its denying policy', () => {
  test.each([
    ['where no policy has the new name', [REWRITE, ORIGIN]],
    [
      'although its failurePolicy is Ignore',
      [{ ...REWRITE, spec: { ...REWRITE.spec, failurePolicy: 'Ignore' } }, ORIGIN],
    ],
    ['if the annotation says false', [annotated('false'), ORIGIN]],
    ['where the new name is only audited', withCache({ validationActions: ['Audit'] })],
    ['where the new name only gives a warning', withCache({ validationActions: ['Warn'] })],
    ['where the new name is only on a block list', withCache(forAll(`${count()} == 0`))],
    ['where the new name only has to be scanned', withCache(withScan(SCANNED))],
    ['where a scan can replace the signature', withCache(withScan(`${count()} > 0 || ${SCANNED}`))],
    ['where the new policy passes without a signature', withCache(forAll(`${count()} >= 0`))],
    [
      'where the new policy verifies other containers',
      withCache(forAll(`${count()} > 0`, 'initContainers')),
    ],
    ['where the new policy skips the namespace', withCache(when("request.namespace == 'a'"))],
    ['where the labels that the new policy selects are not known', withCache(inNamespaces('a'))],
    [
      'where the labels that the old policy selects are not known',
      [REWRITE, verifying(['origin'], inNamespaces('a'))],
    ],
    [
      'where the other policy applied before too',
      [REWRITE, ORIGIN, verifying(['cache', 'origin'])],
    ],
    [
      'where the old policy is a block list',
      [REWRITE, verifying(['origin'], forAll(`${count()} == 0`))],
    ],
    [
      'although the old name has an exception',
      [REWRITE, ORIGIN, exempting('origin', { images: ['origin.test/shop/*'] })],
    ],
  ])('is denied %s', async (_, documents) => {
    const { status, patch } = await mutate(documents, about(POD))
    expect([status?.message, patch]).toEqual([DENIED, []])
  })

  test('is denied where the old policy selects a name that is yet to be generated', async () => {
    const byName = verifying(['origin'], when("request.name.startsWith('web-')"))
    const pod = running('Pod', SPEC, { name: '', generateName: 'web-' })
    const { status } = await mutate([REWRITE, byName], { ...about(pod), name: '' })
    expect(status?.message).toBe(DENIED)
  })

  const labelled = (kind: string, spec: JsonObject) => running(kind, spec, { labels: { a: 'b' } })
  const older = { containers: [{ name: 'app', image: 'cache.test/shop/app:0' }] }

  test.each([
    { name: 'leaves an older Pod as it runs', kind: 'Pod', stored: SPEC, says: /not changed/ },
    {
      name: 'leaves the image as it is stored',
      kind: 'Deployment',
      stored: CACHED,
      says: /already failing/,
    },
    { name: 'brings in another image', kind: 'Deployment', stored: older, isDenied: true },
  ])('in an update that $name', async ({ kind, stored, says, isDenied = false }) => {
    const changes = about(labelled(kind, SPEC), running(kind, stored))
    const { status, warnings } = await mutate([REWRITE, ORIGIN], changes)
    expect([status?.message, warnings]).toEqual(
      isDenied ? [DENIED, []] : [undefined, [expect.stringMatching(says!)]],
    )
  })

  test('a mutation that changes no image is no rewrite', async () => {
    const documents = [mutating('a', [inContainers("workingDir: '/'")]), ORIGIN]
    expect(await mutate(documents, about(POD))).toMatchObject({ allowed: true, warnings: [] })
  })
})
