import { expect, test } from 'vitest'
import { admit, podWith, said } from '#test/fakes/world.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { only, useWorld, world } from '../attestations/setup.ts'
import {
  aboutConfig,
  decide as decideByConfig,
  FAILS_ON_ARM,
  push,
  ROOT_ON_ARM,
  RULE,
} from './config-setup.ts'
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

const SPEC = [
  {
    name: 'spec',
    expression: 'getImageData(images.containers[0]).tag == "" ? oldObject.spec : object.spec',
  },
]

// biome-ignore format: one row a line
test.each<[string, object]>([
  ['reads nothing else', {}],
  ["reads the Pod's os in a loop", only(`[object.spec].all(s, !has(s.os)) && ${RULE}`)],
  ["reads the Pod's os from a variable", { variables: SPEC, ...only(`!has(variables.spec.os) && ${RULE}`) }],
  ['reads a label that is named os', only(`images.containers.all(i, !has(getImageData(i).config.config.Labels.os)) && ${RULE}`)],
])("a rule about an image's config that %s fails an index by its second platform", async (_, spec) => {
  const { pinned } = await push(ROOT_ON_ARM)
  expect(await decideByConfig([pinned], {}, [aboutConfig(spec)])).toMatch(FAILS_ON_ARM)
})

test("such a rule cannot tell while the registry withholds one platform's manifest", async () => {
  const { pinned, digests } = await push(['linux/amd64', 'linux/arm64'])
  failOn(digests[1])
  expect(await decideByConfig([pinned])).toContain(ADMISSION_SAYS.couldNotVerify)
})
