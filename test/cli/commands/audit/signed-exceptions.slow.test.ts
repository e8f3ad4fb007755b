import { beforeEach, expect, test } from 'vitest'
import { parse } from 'yaml'
import { attest } from '#cli/emulators/publish/sign.ts'
import { runningPod } from '#test/fakes/running.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { createDocuments } from '#test/functions/default-deny/setup.ts'
import { runs, type Setup, startAudits } from './setup.ts'

const { world, run } = await startAudits()
const { signer, shopWith, blockList, defaultDeny } = createDocuments(world)
beforeEach(() => world.reset())

const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'
const DATE = new Date(Date.now() + 30 * 24 * 60 * 60 * 1000).toISOString().slice(0, 10)

async function pushAttested(name: string, predicateType: string) {
  const image = await world.push(name, [])
  await attest(image.target, image, world.signers.other, {
    predicateType,
    predicate: {},
    layout: 'dsse',
  })
  return image
}

const signed = await world.push('globex/exporter', ['other'])
const built = await pushAttested('globex/built', PROVENANCE)
const scanned = await pushAttested('globex/scanned', SCAN)

const vendor = signer('vendor', 'other')
const requiring = (type: string) =>
  shopWith(['verifyAttestationSignatures(i, attestations.a, [attestors.other]) > 0'], {
    attestations: [{ name: 'a', intoto: { type } }],
  })

/** Prints the exceptions, and expects one for each image, whatever is said about it. */
async function print(images: readonly PushedImage[], policy: object | string, setup: Setup = {}) {
  const pods = images.map((image, at) => runningPod(`web-${at}`, [runs(image)]))
  const policies = [policy, defaultDeny()]
  const result = await run(pods, { policies, ...setup }, '--print-exceptions', '--expires', DATE)
  expect([result.code, parse(result.out)?.spec.images], result.err).toEqual([
    0,
    images.map(({ tagged }) => tagged).sort(),
  ])
  return result
}

test.each([
  ['a signature', signed, vendor, /is signed by a signer whom policy vendor trusts .* --add-to /],
  [
    'provenance',
    built,
    {
      ...requiring(PROVENANCE),
      metadata: { name: 'shop', annotations: { 'countersign.dev/signer': 'a' } },
    },
    /is attested by a signer whom policy shop trusts .* --add-to /,
  ],
  [
    'provenance in place of a signature',
    built,
    vendor,
    /policy vendor trusts .* another form.* --print-policies/,
  ],
])(
  '%s by a trusted signer is named in the messages and in the file',
  async (_, image, policy, text) => {
    const { out, err } = await print([image], policy)
    expect(out).toMatch(text)
    expect(err).toMatch(text)
  },
)

test.each<[string, PushedImage, object, Setup?]>([
  ["a stranger's signature", signed, signer('shop', 'release')],
  [
    'the key of a block list',
    signed,
    blockList('other', { matchImageReferences: vendor.spec.matchImageReferences }),
  ],
  ['provenance that its policy does not count as a signer', built, requiring(PROVENANCE)],
  ['the key of a scanner', scanned, requiring(SCAN)],
  ['a scan by a trusted signer', scanned, vendor],
  [
    "a tenant's key",
    signed,
    {
      ...vendor,
      kind: 'NamespacedImageValidatingPolicy',
      metadata: { name: 'team', namespace: 'lab' },
    },
  ],
  ['a policy that the cluster lacks', signed, vendor, { cluster: { policies: ['default-deny'] } }],
])('nothing is said of %s', async (_, image, policy, setup) => {
  const { out, err } = await print([image], policy, setup)
  expect(out + err).not.toContain('signer')
})

test('a registry that fails is named, and changes neither the exceptions nor the exit code', async () => {
  world.registry.failures.add({ kind: 'status', status: 400 }, { on: /\.sig$|referrers/ })
  const { out, err } = await print([signed], vendor)
  for (const text of [out, err])
    expect(text).toContain(`could not tell whether a trusted signer has signed ${signed.tagged}`)
})

test('a registry that stalls is not asked about every image', async () => {
  const images = await Promise.all([...'abcdefghij'].map((name) => world.push(`tools/${name}`, [])))
  world.registry.failures.add({ kind: 'stall' }, { on: /\.sig$/ })
  const { err } = await print(images, vendor)
  expect(err).toMatch(/tools\/j:1.0: another image of registry \S+ got no answer in time/)
})

test('the policy that is advised for another form passes the image', async () => {
  const [pods, policies] = [[runningPod('web', [runs(built)])], [vendor, defaultDeny()]]
  const { out } = await run(pods, { policies }, '--print-policies', '--default-deny')
  const { code } = await run(pods, { policies: [...policies, out.replace('[Audit]', '[Deny]')] })
  expect(code).toBe(0)
})
