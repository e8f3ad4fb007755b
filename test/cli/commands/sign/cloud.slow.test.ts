import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { KMS_CALL_TIMEOUT_MS } from '#shared/limits/kms.ts'
import { KEY_RING } from '#test/fakes/google/kms.ts'
import { USER } from '#test/fakes/google/logins.ts'
import { type FakeGoogle, startGoogle } from '#test/fakes/google/server.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { manifestsPut, newImage, registry, run, useWorld, write } from './world.ts'

// Signing pauses for longer than other work does, so only the calls for keys are held.
useHeldTimers((ms) => ms === KMS_CALL_TIMEOUT_MS)

useWorld()
const loopbackFetch = fetch
let google: FakeGoogle
beforeAll(async () => {
  google = await startGoogle()
})
afterAll(() => google.close())
beforeEach(() => {
  vi.stubGlobal('fetch', (url: string | URL, init: RequestInit) => {
    const { hostname, pathname, search } = new URL(url)
    return loopbackFetch(hostname === '127.0.0.1' ? url : `${google.url}${pathname}${search}`, init)
  })
})

const runWith = (algorithm: string, line: string) =>
  run(`${line} --key gcpkms://${KEY_RING}/cryptoKeys/${algorithm}`, {
    env: { GOOGLE_APPLICATION_CREDENTIALS: write('user.json', USER) },
  })

test.each(['tag', 'bundle'])('a key with PSS signs once in layout %s', async (layout) => {
  const algorithm = 'RSA_SIGN_PSS_2048_SHA256'
  google.kms.addVersion(algorithm, algorithm)
  const image = await newImage()
  const sign = () => runWith(algorithm, `sign ${image} --layout ${layout}`)
  expect(await sign()).toMatchObject({ code: 0 })
  expect(await runWith(algorithm, `verify ${image}`)).toMatchObject({ code: 0 })
  expect(await sign()).toMatchObject({
    code: 0,
    err: expect.stringContaining(`already signed by this key: ${image}`),
  })
})

test.each([
  ['RSA_SIGN_PSS_2048_SHA256', 2, 'RSA keys that sign with PSS'],
  ['RSA_SIGN_PKCS1_4096_SHA512', 1, 'RSA keys that sign with sha512'],
  ['RSA_SIGN_PKCS1_4096_SHA512', 2, 'RSA 4096 keys with sha512'],
])('a key with %s is refused for Rekor v%i', async (algorithm, version, says) => {
  google.kms.addVersion(algorithm, algorithm)
  const log = `--rekor-url ${registry.url} --rekor-version ${version}`
  const ran = await runWith(algorithm, `sign ${await newImage()} ${log}`)
  expect(ran).toMatchObject({ code: 2, err: expect.stringContaining(says) })
  expect(manifestsPut()).toEqual([])
})
