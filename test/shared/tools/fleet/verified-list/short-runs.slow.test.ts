import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { startKms } from '#cli/emulators/kms/server.ts'
import { kmsSigner } from '#cli/emulators/publish/evidence.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createController } from '#functions/controller.ts'
import type { FetchPort } from '#shared/ports.ts'
import { MUST_BE_SIGNED } from '#test/contract/deploy.ts'
import { START } from '#test/fakes/world.ts'
import { testVariants } from '#test/runner/variants.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { type Files, load, passHours, signal, start, useWorld, world } from './refresh-setup.ts'

useWorld()

const COUNT = 20

/** A cluster with signed workloads, whose controller waits by moving the clock. */
async function startMany() {
  const images: Record<string, string> = {}
  for (let at = 0; at < COUNT; at++)
    images[`app-${at}`] = (await world.push(`app-${at}`, ['release'])).pinned
  const cluster = await start(images)
  const wait = async (ms: number, own: AbortSignal) => {
    const until = world.clock.now + ms
    // Requests that are under way arrive first.
    await cluster.platform.fetch(`${world.registry.url}/v2/`, {})
    if (!own.aborted) world.clock.now = Math.max(world.clock.now, until)
  }
  const run = async (more: Partial<Platform>, files?: Files) =>
    createController(await load(files), { ...cluster.platform, wait, ...more })('prod', signal)
  return Object.assign(cluster, { run })
}

/** Lets the registry answer 40 requests, and then refuse all for this long. */
function withQuota(inner: FetchPort, seconds: number, status = 429) {
  const quota = { left: 40, until: 0, refused: 0 }
  const fetch: FetchPort = async (url, init) => {
    if (!url.startsWith(world.registry.url)) return inner(url, init)
    const { now } = world.clock
    if (quota.until > 0 && now >= quota.until) Object.assign(quota, { left: 40, until: 0 })
    if (quota.left-- > 0) return inner(url, init)
    quota.until ||= now + seconds * 1000
    quota.refused++
    return new Response(null, {
      status,
      headers: { 'retry-after': `${(quota.until - now) / 1000}` },
    })
  }
  return Object.assign(quota, { fetch })
}

testVariants<[string, number, object]>(
  [
    ['a refresh waits for a 429', 429, {}],
    ['a refresh waits for a 503', 503, {}],
    ['an audit waits for a 429', 429, { replacements: false, audit: true }],
  ],
  ([, status]) => status === 429,
)('%s, and gets to every workload', async (_, status, controller) => {
  const cluster = await startMany()
  const quota = withQuota(cluster.platform.fetch, 90, status)
  expect(await cluster.run({ fetch: quota.fetch }, { controller })).toMatchObject({
    errors: [],
    ...('audit' in controller
      ? { audit: { pods: COUNT, findings: 0, unknown: 0 } }
      : { warnings: [], replacements: { entries: COUNT } }),
  })
  // Only requests that were under way meet a refusal, which is at most two for each of eight Pods.
  const waits = (world.clock.now - START) / 90_000
  expect(waits).toBeGreaterThan(0)
  expect(quota.refused).toBeLessThanOrEqual(16 * waits)
})

testVariants<[string, (fetch: FetchPort) => Partial<Platform>, RegExp]>(
  [
    [
      'a registry asks for too long a wait',
      (fetch) => ({ fetch: withQuota(fetch, 3600).fetch }),
      /could not be verified, because the refresh ran out of time: 127.* asked for a longer wait/,
    ],
    [
      'a Worker has used its requests',
      () => ({ maxVerifyingRequests: 55 }),
      /could not be verified, because the refresh has used the 55 registry requests/,
    ],
  ],
  (_, at) => at === 1,
)('if %s, each run says so and keeps its work', async (_, limit, why) => {
  const cluster = await startMany()
  const repeat = async (isDone: () => boolean) => {
    for (let runs = 0; runs < 100 && !isDone(); runs++) {
      const { errors, warnings } = await cluster.run(limit(cluster.platform.fetch))
      expect([...errors, ...warnings]).toContainEqual(expect.stringMatching(why))
      expect(errors.join()).not.toMatch(/registries and key services are up/)
    }
    expect(isDone()).toBe(true)
  }
  const count = (end: string) => cluster.listEntries().filter((each) => each.endsWith(end)).length
  await repeat(() => count('02T11') === COUNT)
  passHours(2)
  await repeat(() => count('02T13') === COUNT)
})

test('a repository that always answers 429 keeps no other off the list', async () => {
  const cluster = await startMany()
  const headers = { 'retry-after': '3600' }
  world.registry.failures.add({ kind: 'status', status: 429, headers }, { on: /\/app-0\// })
  expect(await cluster.run({})).toMatchObject({ errors: [], replacements: { entries: COUNT - 1 } })
})

test('the wait of a call whose answer was not needed ends with the run', async () => {
  const cluster = await start({ web: (await world.push('web', ['release'])).pinned })
  const headers = { 'retry-after': '400' }
  world.registry.failures.add({ kind: 'status', status: 429, headers }, { on: /\/referrers\// })
  const waits: AbortSignal[] = []
  // Only the first wait, which is that for the referrers, takes its time.
  const wait = async (_: number, own: AbortSignal) => {
    if (waits.push(own) === 1) await once(own, 'abort')
  }
  const run = createController(await load(), { ...cluster.platform, wait })
  expect(await run('prod', signal)).toMatchObject({ errors: [], replacements: { entries: 1 } })
  expect(waits[0]?.aborted).toBe(true)
})

test('a refresh waits for a key service', async () => {
  const kms = await startKms()
  onTestFinished(kms.close)
  const key = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias: 'alias/a' })
  const credentials = { accessKeyId: 'TEST', secretAccessKey: 'test' }
  const signer = await kmsSigner({
    keyId: key.id,
    region: kms.region,
    endpoint: kms.url,
    credentials,
  })
  const cluster = await startMany()
  const image = await world.push('by-kms', [])
  await signImage(image.target, image, [signer, world.signers.release], 'tag')
  cluster.images = { web: image.pinned }
  const policy = policyDocument(
    {
      matchImageReferences: [{ glob: `${world.registry.host}/*` }],
      attestors: [keyAttestor('a', { kms: `awskms:///${key.arn}` })],
      validations: [MUST_BE_SIGNED],
    },
    'by-kms',
  )
  const files = { documents: [policy] }
  await cluster.deploy(files)
  const fetch: FetchPort = async (url, init) => {
    if (!url.startsWith('https://kms.')) return cluster.platform.fetch(url, init)
    if (world.clock.now > START) return globalThis.fetch(kms.url, init)
    return new Response(null, { status: 429, headers: { 'retry-after': '30' } })
  }
  expect(await cluster.run({ fetch }, files)).toMatchObject({ errors: [], warnings: [] })
  expect([cluster.listEntries(), world.clock.now - START]).toEqual([['by-kms 02T11'], 30_000])
})
