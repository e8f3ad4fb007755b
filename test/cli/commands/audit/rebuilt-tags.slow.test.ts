import { expect, onTestFinished, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { JsonObject } from '#shared/json.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { recordsOf } from '#test/fakes/served.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { createDocuments, exception } from '#test/functions/default-deny/setup.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, run, audit } = await startAudits(WIDE_EXCEPTIONS)
const { signer, defaultDeny, byName } = createDocuments(world)

/** An image whose tag has since moved to an unsigned build. */
async function pushRebuilt(name: string, keys: 'release'[] = []) {
  const image = await world.push(name, keys)
  const { digest: next } = await pushImage(image.target, { text: 'rebuilt', tag: '1.0' })
  return { ...image, next }
}
const cache = await pushRebuilt('tools/cache')
const legacy = await pushRebuilt('shop/legacy')
const api = await pushRebuilt('shop/api', ['release'])
const stranger = await world.push('tools/stranger', [])
const good = await world.push('shop/good', ['release'])

const soon = new Date(Date.now() + 3 * 24 * 60 * 60 * 1000).toISOString()
const exempting = (images: string[], more: object[] = [], spec = {}): Setup => ({
  policies: [
    signer('shop', 'release'),
    defaultDeny(),
    exception(['default-deny', 'shop'], { images, ...spec }),
    ...more,
  ],
})
const SETUP = exempting([cache.tagged, legacy.tagged])
const pod = (...images: PushedImage[]) => runningPod('web', images.map(runs))
const DELETED = `${cache.reference}@sha256:${'0'.repeat(64)}`

/** A Pod that mutate has pinned. */
function pinned(owner: readonly [string, string, string]): JsonObject {
  const annotations = { 'kyverno.io/image-verification-outcomes': '{}' }
  const metadata = { ...storedMetadata('web-0', { owner }), annotations }
  return { ...runningPod('web-0', [[`${legacy.tagged}@${legacy.digest}`, '']]), metadata }
}
const statefulSet = (image: string) => ({
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: storedMetadata('web'),
  spec: { template: { spec: { containers: [{ name: 'c0', image }] } } },
})
const OF_SET = pinned(['apps/v1', 'StatefulSet', 'web'])

function debugged(own: PushedImage, debug: PushedImage): JsonObject {
  const { spec, status, ...rest } = pod(own)
  const [image, imageID] = runs(debug)
  return {
    ...rest,
    spec: { ...Object(spec), ephemeralContainers: [{ name: 'debug', image }] },
    status: { ...Object(status), ephemeralContainerStatuses: [{ name: 'debug', imageID }] },
  }
}

// biome-ignore format: a table
test.each<[string, object[], Setup, number, string[]]>([
  ['is a warning under default deny', [pod(cache)], SETUP, 0, ['rebuilt-tag']],
  ["is a warning under a signer's policy", [pod(legacy, good)], SETUP, 0, ['rebuilt-tag']],
  ['is a warning if the registry has deleted it', [runningPod('web', [[cache.tagged, DELETED]])], SETUP, 0, ['rebuilt-tag']],
  ['is a warning in a pinned Pod whose template has the tag', [OF_SET, statefulSet(legacy.tagged)], SETUP, 0, ['rebuilt-tag']],
  ['is a warning beside a debug container', [debugged(cache, good)], SETUP, 0, ['rebuilt-tag']],
  ['is a warning in a debug container', [debugged(good, cache)], SETUP, 0, ['rebuilt-tag']],
  ["does not hide the exception's end", [pod(cache)], exempting([cache.tagged], [], { expiresAt: soon }), 0, ['exception-ends', 'rebuilt-tag']],
  ['needs no warning if its repository is exempt', [pod(cache)], exempting([`${cache.reference}*`]), 0, []],
  ['fails if its digest is blocked', [pod(cache)], exempting([cache.tagged], [printedBlock([cache.digest], [cache.reference])]), 1, []],
  ['fails if the new build is blocked', [pod(cache)], exempting([cache.tagged], [printedBlock([cache.next], [cache.reference])]), 1, []],
  ['fails if another policy denies its digest', [pod(cache)], exempting([cache.tagged], [byName(`!i.endsWith("${cache.digest}")`)]), 1, ['rebuilt-tag']],
  ['fails if another image keeps the next Pod out', [pod(cache, stranger)], SETUP, 1, []],
  ['fails if the tag of another image has moved to an unsigned build', [pod(cache, api)], SETUP, 1, []],
  ['fails if its template names the digest', [OF_SET, statefulSet(`${legacy.tagged}@${legacy.digest}`)], SETUP, 1, ['untagged-digest']],
  ['fails if an operator may ask for the digest', [pinned(['db.test/v1', 'Database', 'web'])], SETUP, 1, ['untagged-digest']],
  ['fails if the exception has expired', [pod(cache)], exempting([cache.tagged], [], { expiresAt: '2020-01-01T00:00:00Z' }), 1, []],
  ['fails if the exception is for another tag', [pod(cache)], exempting([`${cache.reference}:2.0`]), 1, []],
  ['fails if the tag is gone', [runningPod('web', [[`${cache.reference}:gone`, cache.pinned]])], exempting([`${cache.reference}:gone`]), 1, []],
])('an earlier build of an exempt tag %s', async (_, objects, setup, code, warnings) => {
  const { report, workloads } = await audit(objects, setup)
  const types = workloads.flatMap((each) => each.warnings ?? []).map(({ type }) => type)
  expect([report.exitCode, types.sort()]).toEqual([code, warnings])
})

test('an earlier build is unknown if its tag cannot be read', async () => {
  world.registry.failures.add({ kind: 'status', status: 403 })
  onTestFinished(() => world.registry.failures.clear())
  const { report, workloads } = await audit([pod(cache)], SETUP)
  expect([report.exitCode, workloads[0]?.warnings]).toEqual([2, undefined])
})

test('the warning names both digests, and the Pod counts as exempt', async () => {
  const { workloads, report } = await audit([pod(cache)], SETUP)
  const images = [{ image: cache.tagged, digest: cache.digest }]
  expect(workloads).toMatchObject([
    {
      findings: [{ type: 'skip', images, exceptions: ['shop/let-in'] }],
      warnings: [{ message: expect.stringContaining(cache.digest), images, tagDigest: cache.next }],
    },
  ])
  expect(report.clusters[0]?.coverage).toMatchObject({ images: 1, exempt: 1 })
})

test("the inventory logs it as exempt, and marks that the digest is not the tag's", async () => {
  const { out } = await run([pod(cache, good)], SETUP, '-o', 'inventory')
  const [first, second] = recordsOf(out)
  expect(first).toMatchObject({ digest: cache.digest, state: 'exempt', isTagMoved: true })
  expect(second).not.toHaveProperty('isTagMoved')
})
