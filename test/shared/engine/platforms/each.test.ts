import { expect, test } from 'vitest'
import { admit, podWith, said } from '#test/fakes/world.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { useWorld, world } from '../attestations/setup.ts'
import { decide as decideByConfig, FAILS_ON_ARM, push, ROOT_ON_ARM } from './config-setup.ts'
import { BUILDKIT, type Entry, failOn, GOOD, perPlatform, pushIndex } from './setup.ts'

useWorld()

async function decide({ pinned }: { pinned: string }) {
  return said((await admit(await world.engine([perPlatform()]), podWith([pinned]))).validated)
}

test.each<[string, Entry[], Entry, RegExp]>([
  ['admits an index whose platforms are all attested', [GOOD, GOOD], {}, /^admitted$/],
  [
    'denies an attested index whose second platform is not',
    [GOOD, {}],
    GOOD,
    /failed: no provenance \(platform "linux.arm64"\)/,
  ],
  ['denies an index in which no entry can run', [BUILDKIT], GOOD, /failed: .*lists no platform/],
  ['denies a nested index', [{ ...GOOD, isNested: true }], {}, /failed: .*lists another index/],
  ['denies a second list', [GOOD], { members: { Manifests: [] } }, /failed: .*unknown member/],
])('a policy with countersign.dev/platforms %s', async (_, entries, own, expected) => {
  expect(await decide(await pushIndex(entries, own))).toMatch(expected)
})

test("it cannot tell while the registry withholds one platform's attestation", async () => {
  const index = await pushIndex([GOOD, GOOD], GOOD)
  failOn(index.digests[1])
  expect(await decide(index)).toContain(ADMISSION_SAYS.couldNotVerify)
})

test("a rule about an image's config fails an index by its second platform", async () => {
  const { pinned } = await push(ROOT_ON_ARM)
  expect(await decideByConfig([pinned])).toMatch(FAILS_ON_ARM)
})

test("such a rule cannot tell while the registry withholds one platform's manifest", async () => {
  const { pinned, digests } = await push(['linux/amd64', 'linux/arm64'])
  failOn(digests[1])
  expect(await decideByConfig([pinned])).toContain(ADMISSION_SAYS.couldNotVerify)
})
