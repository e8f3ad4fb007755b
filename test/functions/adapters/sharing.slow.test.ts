import { createHmac, generateKeyPairSync } from 'node:crypto'
import { describe, expect, test, vi } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { kmsKeysFrom } from '#functions/adapters/kms/keys.ts'
import {
  createKms,
  createLazyVault,
  loadKeyRing,
  type Platform,
} from '#functions/adapters/ports.ts'
import { createRegistryCredentials } from '#functions/adapters/registry-credentials/credentials.ts'
import { readVariable, withSecrets } from '#functions/adapters/variables.ts'
import type { FetchPort } from '#shared/ports.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { allowTimeout, useHeldTimers } from '#test/fakes/timers.ts'

useHeldTimers()

const ECR = '111122223333.dkr.ecr.eu-central-1.amazonaws.com'
const VAULT = { address: 'https://vault.test', mount: 'transit' }
const HOUR_MS = 3_600_000
const PATIENCE_MS = 500
const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })

const config = parseConfig({
  ...minimal,
  outcomes: { key: { kms: 'awskms:///alias/seal' } },
  kms: { region: 'eu-central-1' },
  registries: {
    credentials: [{ provider: 'amazon' }, { host: 'a.test', usernameEnv: 'A', passwordEnv: 'B' }],
  },
  secrets: {
    variables: { A: { secretsManager: 'a', key: 'a' }, B: { secretsManager: 'a', key: 'b' } },
  },
})

/** The members that any of the services answers with. */
const ANSWER = {
  Mac: createHmac('sha256', 'key').digest('base64'),
  KeyId: 'arn:aws:kms:eu-central-1:111122223333:key/release',
  KeySpec: 'ECC_NIST_P256',
  KeyUsage: 'SIGN_VERIFY',
  SigningAlgorithms: ['ECDSA_SHA_256'],
  PublicKey: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
  authorizationData: [{ authorizationToken: btoa('AWS:password'), expiresAt: 2 ** 32 }],
  SecretString: JSON.stringify({ a: 'robot', b: 'password' }),
  auth: { client_token: 'token', lease_duration: 900 },
  data: { type: 'ecdsa-p256', latest_version: 1, keys: { 1: { public_key: 'pem' } } },
}

type Need = (signal: AbortSignal) => Promise<unknown>

const NEEDS: Record<string, (platform: Platform) => Need> = {
  'the sealing key'(platform) {
    const ring = loadKeyRing(config, platform, createKms(platform))
    return (signal) => ring.current(HOUR_MS, signal)
  },
  "last hour's sealing key"(platform) {
    const ring = loadKeyRing(config, platform, createKms(platform))
    return (signal) => ring.find('h0', HOUR_MS, signal)
  },
  'a public key'(platform) {
    const keys = kmsKeysFrom(config, platform, createKms(platform))
    return (signal) => keys.publicKey('awskms:///alias/release', signal)
  },
  "a registry's login"(platform) {
    const { credentials } = createRegistryCredentials(config.registries, platform)
    return (signal) => credentials(ECR, 'app', signal)
  },
  "Vault's login"(platform) {
    const vault = createLazyVault(platform, { ...VAULT, aws: { role: 'role', mount: 'aws' } })
    return (signal) => vault.getPublicKey({ ...VAULT, name: 'release' }, signal)
  },
  'a stored secret': (platform) => (signal) => readVariable(platform, 'B', signal),
}

/** Starts 50 reviews. The first one's call is under way, and the service holds it until `answerFirst`. */
async function startReviews(create: (platform: Platform) => Need, sharesQuestions = true) {
  const service = { calls: 0, isRefusing: false, answerFirst() {} }
  let onFirstCall = () => {}
  const fetch: FetchPort = async (url, { signal }) => {
    // Only the login is counted for Vault.
    if (!url.includes('/transit/') && ++service.calls === 1) {
      await new Promise<void>((resolve, reject) => {
        service.answerFirst = resolve
        signal?.addEventListener('abort', () => reject(signal.reason))
        onFirstCall()
      })
    }
    if (!service.isRefusing) return Response.json(ANSWER)
    return Response.json({ __type: 'AccessDeniedException', errors: ['denied'] }, { status: 403 })
  }
  const env = {
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_REGION: 'eu-central-1',
  }
  const platform = { env, fetch, sharesQuestions, hash: nodeHash, maxBodyBytes: 0, log() {} }
  const need = create(withSecrets<Platform>(config, platform))
  const start = () => {
    const review = new AbortController()
    const outcome = need(review.signal).then(
      (value) => (value ? 'has it' : 'has nothing'),
      () => 'fails',
    )
    return { outcome, end: () => review.abort() }
  }
  const first = start()
  await new Promise<void>((resolve) => {
    onFirstCall = resolve
  })
  const others = Array.from({ length: 49 }, start)
  await vi.dynamicImportSettled()
  const ofOthers = async () => [...new Set(await Promise.all(others.map((each) => each.outcome)))]
  return { service, first, others, ofOthers }
}

describe.each(Object.entries(NEEDS))('50 reviews that need %s', (_, create) => {
  test('make one call on a server', async () => {
    const { service, ofOthers } = await startReviews(create)
    service.answerFirst()
    expect([await ofOthers(), service.calls]).toEqual([['has it'], 1])
  })

  test('do not wait for one another in a function', async () => {
    expect(await (await startReviews(create, false)).ofOthers()).toEqual(['has it'])
  })

  test('get it although the first one has run out of time', async () => {
    const { first, ofOthers } = await startReviews(create)
    first.end()
    expect([await first.outcome, await ofOthers()]).toEqual(['fails', ['has it']])
  })

  test('end with their own deadlines, which leave the first one alone', async () => {
    const { service, first, others, ofOthers } = await startReviews(create)
    for (const { end } of others) end()
    expect(await ofOthers()).toEqual(['fails'])
    service.answerFirst()
    expect(await first.outcome).toBe('has it')
  })

  test('all fail if the service refuses', async () => {
    const { service, first, ofOthers } = await startReviews(create)
    service.isRefusing = true
    service.answerFirst()
    expect([await first.outcome, await ofOthers()]).toEqual(['fails', ['fails']])
  })
})

test('a call that hangs holds up the other reviews of a server for half a second', async () => {
  allowTimeout(PATIENCE_MS)
  expect(await (await startReviews(NEEDS['the sealing key']!)).ofOthers()).toEqual(['has it'])
})
