import { afterAll, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { by, createDocuments, exception, forEvery, PINNING, start } from './setup.ts'

const world = await createWorld()
const { signer, byName, defaultDeny } = createDocuments(world)
const TYPO = 'registry.exmaple.com/shop/api:1'
const DIGEST = `sha256:${'a'.repeat(64)}`
const IS_OURS = "i.startsWith('registry.example.com/')"
const SIGNED = `${by('release')} > 0`
const ofEveryImage = signer('signed', 'release', { matchImageReferences: [{ glob: '*' }] })
const UNPINNED = {
  validationConfigurations: { required: false, mutateDigest: false, verifyDigest: false },
}

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

async function deny(documents: object[], image: string) {
  const { admit, lines } = await start(world, documents)
  const template = withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), {
    namespace: 'shop',
  })
  const results = []
  for (const object of [podWith([image]), template]) {
    const { status, denial } = await admit(object)
    results.push({ code: status.code, denial, cause: lines.at(-1)?.cause })
  }
  return results
}

testVariants<[string, object[], string, string]>(
  [
    [
      'a default-deny policy',
      [signer('shop', 'release'), defaultDeny()],
      TYPO,
      'no policy names a signer',
    ],
    [
      'a default-deny policy that pins',
      [signer('shop', 'release'), defaultDeny(PINNING)],
      TYPO,
      `no policy names a signer for image ${TYPO} (`,
    ],
    ['a list of registries', [byName(IS_OURS)], TYPO, `failed at index 0 (image ${TYPO})`],
    [
      'a list of registries after a signature',
      [byName('', forEvery(SIGNED, IS_OURS))],
      TYPO,
      'failed at index 1',
    ],
    [
      'the same, for an image with a digest',
      [byName('', forEvery(SIGNED, IS_OURS))],
      `${TYPO}@${DIGEST}`,
      'failed at index 1',
    ],
    [
      'a list of registries beside a signer for every image',
      [byName(IS_OURS), ofEveryImage],
      TYPO,
      'Policy by-name failed',
    ],
    [
      'the same, if the list pins nothing',
      [byName(IS_OURS, UNPINNED), ofEveryImage],
      TYPO,
      'Policy by-name failed',
    ],
    [
      "a list of registries, beside an exception for another image's digest",
      [byName(IS_OURS), exception(['by-name'], { images: [`example.com/tool@${DIGEST}`] })],
      TYPO,
      'Policy by-name failed',
    ],
    [
      'a list of registries that names the image',
      [
        byName('', {
          validations: [
            {
              ...forEvery(IS_OURS).validations[0],
              messageExpression: "'not ours: ' + images.containers.join(',') + '.'",
            },
          ],
        }),
      ],
      TYPO,
      `not ours: ${TYPO}.`,
    ],
  ],
  oneIn(3),
)(
  '%s denies a mistyped registry with 403, and raises no alarm',
  async (_, documents, image, text) => {
    const rejected = { code: 403, denial: expect.stringContaining(text), cause: 'rejected' }
    const results = await deny(documents, image)
    expect(results).toEqual([rejected, rejected])
    expect(JSON.stringify(results)).not.toContain('try again')
  },
)

test.each<[string, object[]]>([
  ['a signature', [ofEveryImage]],
  ['a signature, beside a default-deny policy', [ofEveryImage, defaultDeny()]],
  ['a signature, beside a default-deny policy that pins', [ofEveryImage, defaultDeny(PINNING)]],
  ['a name or else a signature', [byName(`${IS_OURS} || ${SIGNED}`)]],
  ['a list of digests', [byName(`i.endsWith('@${DIGEST}')`)]],
  [
    'an exception for a digest',
    [
      byName(IS_OURS),
      exception(['by-name'], { images: [`registry.exmaple.com/shop/api@${DIGEST}`] }),
    ],
  ],
  [
    "a signer's glob with a digest",
    [
      signer('one', 'release', { matchImageReferences: [{ glob: `*/api:1@${DIGEST}` }] }),
      defaultDeny(PINNING),
    ],
  ],
])('a verdict that depends on %s stays inconclusive', async (_, documents) => {
  const open = {
    code: 503,
    denial: expect.stringContaining('try again later'),
    cause: 'inconclusive',
  }
  expect(await deny(documents, TYPO)).toEqual([open, open])
})
