import { createHmac } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Phases } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { answerDirectly } from '#functions/runtimes/lambda/direct.ts'
import { renewOnRequests } from '#functions/vault-renewal.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { FetchPort, KmsPort } from '#shared/ports.ts'
import { GOOGLE_KEY } from '#test/fakes/cloud-keys.ts'
import { startSecrets } from '#test/fakes/secrets.ts'
import { allowTimeout } from '#test/fakes/timers.ts'
import { startVault } from '#test/fakes/vault/server.ts'
import { podWith, START } from '#test/fakes/world.ts'
import {
  createKms,
  images,
  inKms,
  KMS,
  signed,
  UUID,
  useImages,
  world,
} from '../../check/fixtures.ts'
import { type Setup, startFunctions } from '../../check/setup.ts'
import { denied, instance, store, useStore } from '../../policy-bundle/refresher-setup.ts'

useImages()
useStore()

const MINUTE = 60_000
const ECR = '444455556666.dkr.ecr.eu-west-1.amazonaws.com'
const PING = { countersign: 'ping' }
const NO_FAILURES = { failures: [] }

type State = 'up' | 'down' | 'refusing' | 'hanging'
type Call = 'GetPublicKey' | 'GenerateMac' | 'GetAuthorizationToken'

async function start(setup: Setup, phase: keyof Phases = 'mutate') {
  const started = await startFunctions(world, setup)
  const { app, platform } = started
  const { deployment } = started.subject
  const renewing = renewOnRequests(app, deployment.config, platform)
  const pinged = { app, renewing, deployment, platform, phases: { [phase]: ALL_PHASES[phase] } }
  return { ...started, ping: (context = {}) => answerDirectly(pinged, PING, context) }
}

/** Starts functions whose two keys are in KMS and whose images are in ECR. */
async function startOnAws(setup: Partial<Setup> = {}, phase?: keyof Phases) {
  const calls: Call[] = []
  const states: Partial<Record<Call, State>> = {}
  const reach = async (call: Call) => {
    calls.push(call)
    if (states[call] === 'hanging') await new Promise(() => undefined)
    if (states[call] === 'down') throw new AdmissionError('KMS_UNAVAILABLE', `${call} is down`)
    if (states[call] === 'refusing') throw new AdmissionError('KMS_REFUSED', `${call} is refused`)
  }
  const real = createKms({ read: true })
  const kms: KmsPort = {
    ...real,
    getPublicKey: (...call) => reach('GetPublicKey').then(() => real.getPublicKey(...call)),
    generateMac: (_, message) =>
      reach('GenerateMac').then(
        () => new Uint8Array(createHmac('sha256', 'key').update(message).digest()),
      ),
  }
  const login = { authorizationData: [{ authorizationToken: btoa('AWS:x'), expiresAt: 2e9 }] }
  const toAws: FetchPort = async (url, init) => {
    if (!url.includes(ECR)) {
      return reach('GetAuthorizationToken').then(
        () => Response.json(login),
        () => Response.json({ __type: 'AccessDeniedException' }, { status: 400 }),
      )
    }
    if (!new Headers(init.headers).has('authorization'))
      return new Response(null, { status: 401, headers: { 'www-authenticate': 'Basic realm="r"' } })
    return fetch(url.replace(`https://${ECR}`, world.registry.url), init)
  }
  const started = await start(
    {
      policies: [inKms().replace(world.registry.host, ECR)],
      ...setup,
      config: {
        ...KMS,
        outcomes: { key: { kms: 'awskms:///alias/seal' } },
        registries: { credentials: [{ provider: 'amazon', hosts: [ECR] }] },
        ...setup.config,
      },
      platform: {
        kms,
        fetch: toAws,
        env: { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
      },
    },
    phase,
  )
  const admit = async () => {
    const image = images.signed.pinned.replace(world.registry.host, ECR)
    return (await started.send(podWith([image]))).allowed
  }
  return { ...started, admit, states, takeCalls: () => calls.splice(0).toSorted() }
}

function moveTo(minutes: number): void {
  world.clock.now = START + minutes * MINUTE
}

const EVERY_CALL: Call[] = ['GenerateMac', 'GetAuthorizationToken', 'GetPublicKey']

describe('a ping', () => {
  test.each([0, 2, 4.5])(
    'every five minutes from minute %d spares a later Pod every call for a key or login',
    async (first) => {
      const { ping, admit, takeCalls } = await startOnAws()
      for (let minute = first; minute < 130; minute += 5) {
        moveTo(minute)
        expect(await ping()).toEqual(NO_FAILURES)
        takeCalls()
        moveTo(minute + 4.9)
        expect([minute, await admit(), takeCalls()]).toEqual([minute, true, []])
      }
    },
  )

  test('reads only the signing key while nothing else is due, and logs nothing', async () => {
    const { ping, takeCalls, logs } = await startOnAws()
    await ping()
    expect(takeCalls()).toEqual(EVERY_CALL)
    moveTo(5)
    await ping()
    expect([takeCalls(), logs, world.registry.requests]).toEqual([['GetPublicKey'], [], []])
  })

  const onlySeals = { outcomes: { key: { kms: 'awskms:///alias/seal' }, onMissing: 'deny' } }
  const anyEcr = { registries: { credentials: [{ provider: 'amazon' }] } }
  test.each<[string, keyof Phases, Partial<Setup>, Call[]]>([
    ['validate reads what it verifies with', 'validate', {}, EVERY_CALL],
    ['a validate that never verifies', 'validate', { config: onlySeals }, ['GenerateMac']],
    ['a login without hosts follows the globs', 'mutate', { config: anyEcr }, EVERY_CALL],
    ['image-review that no cluster uses reads nothing', 'image-review', {}, []],
    [
      'image-review reads no sealing key',
      'image-review',
      { cluster: { imageReview: {} } },
      ['GetAuthorizationToken', 'GetPublicKey'],
    ],
  ])('stays within what the function needs: %s', async (_, phase, setup, expected) => {
    const { ping, takeCalls } = await startOnAws(setup, phase)
    expect([await ping(), takeCalls()]).toEqual([NO_FAILURES, expected])
  })

  test('does not read the key of a policy that no cluster applies', async () => {
    const policies = [inKms(), signed().replace('name: signed', 'name: other')]
    const { ping, takeCalls } = await startOnAws({ policies, cluster: { policies: ['other'] } })
    await ping()
    expect(takeCalls()).not.toContain('GetPublicKey')
  })

  test.each<[Call, State]>([
    ['GetPublicKey', 'down'],
    ['GetPublicKey', 'refusing'],
    ['GetPublicKey', 'hanging'],
    ['GenerateMac', 'refusing'],
    ['GetAuthorizationToken', 'refusing'],
  ])('that finds %s %s logs one warning, and the next Pod asks again', async (call, state) => {
    const { ping, admit, states, takeCalls, logs } = await startOnAws()
    states[call] = state
    if (state === 'hanging') allowTimeout(2000)
    const failures = [expect.stringContaining(state === 'hanging' ? '2000 ms' : call)]
    expect([await ping(), takeCalls()]).toEqual([{ failures }, EVERY_CALL])
    expect(logs).toEqual([{ level: 'warn', event: 'ping-failed', failures }])
    states[call] = 'up'
    expect([await admit(), new Set(takeCalls())]).toEqual([true, new Set([call])])
  })

  test.each<[Call, State]>([
    ['GetPublicKey', 'down'],
    ['GenerateMac', 'down'],
    ['GetAuthorizationToken', 'refusing'],
  ])('that finds %s %s leaves what is not yet due', async (call, state) => {
    const { ping, admit, states, takeCalls } = await startOnAws()
    await ping()
    moveTo(55)
    states[call] = call === 'GetPublicKey' ? 'up' : state
    await ping()
    moveTo(57)
    states[call] = state
    expect(await ping()).not.toEqual(NO_FAILURES)
    takeCalls()
    expect([await admit(), takeCalls()]).toEqual([true, []])
  })

  test.each<[string, State[], number]>([
    ['is refused', ['refusing', 'refusing'], 5],
    ['is refused, and KMS then goes down', ['refusing', 'down'], 5],
    ['cannot be read, and is then refused', ['down', 'refusing'], 5],
    ['has not been readable for fifteen minutes', ['down', 'down'], 15],
  ])('does not keep a signing key in use that %s', async (_, [atPing, atPod], minute) => {
    const { ping, admit, states } = await startOnAws()
    await ping()
    moveTo(minute)
    states.GetPublicKey = atPing!
    await ping()
    states.GetPublicKey = atPod!
    expect(await admit()).toBe(false)
  })

  test("keeps the next hour's sealing key only until the next ping", async () => {
    const { ping, admit, takeCalls } = await startOnAws()
    moveTo(57)
    await ping()
    moveTo(63)
    takeCalls()
    await admit()
    expect(takeCalls()).toContain('GenerateMac')
  })

  test("drops the next hour's sealing key when KMS refuses it to the next ping", async () => {
    const { ping, admit, states, takeCalls } = await startOnAws()
    moveTo(59)
    await ping()
    states.GenerateMac = 'refusing'
    moveTo(64)
    await ping()
    takeCalls()
    await admit()
    expect(takeCalls()).toContain('GenerateMac')
  })

  test('reads a stored secret ahead, and a failure raises no alarm', async () => {
    const secrets = await startSecrets()
    onTestFinished(() => secrets.close())
    secrets.values.set('seal', btoa('s'.repeat(32)))
    const { ping, send, logs } = await start({
      policies: [signed()],
      config: { secrets: { variables: { SEAL: { secretsManager: 'seal' } }, region: 'eu-west-1' } },
      platform: { env: secrets.env },
    })
    const countReads = async (minute: number, work: () => Promise<unknown>) => {
      moveTo(minute)
      await work()
      return secrets.reads.splice(0).length
    }
    const admit = () => send(podWith([images.signed.pinned]))
    const reads = [await countReads(0, ping), await countReads(4, ping), await countReads(8, admit)]
    secrets.failure = { status: 400, type: 'AccessDeniedException' }
    reads.push(await countReads(8.5, ping))
    expect(logs.filter(({ level }) => level !== 'info')).toMatchObject([
      { event: 'ping-failed', failures: [expect.stringContaining('variable SEAL cannot be read')] },
    ])
    secrets.failure = undefined
    expect([...reads, await countReads(9, admit)]).toEqual([1, 1, 0, 1, 1])
  })

  test.each([
    [
      'hashivault://release',
      { vault: { address: 'https://vault.example.com', aws: { role: 'a' } } },
    ],
    [
      'azurekms://shop.vault.azure.net/release',
      { azure: { tenantEnv: 'ID', clientIdEnv: 'ID', clientSecretEnv: 'SECRET' } },
    ],
    [GOOGLE_KEY, { google: { metadataServer: true } }],
  ])('whose login for %s is refused does not keep a Pod from logging in', async (key, kms) => {
    const urls: string[] = []
    const refusal = { error: 'invalid_client', errors: ['permission denied'] }
    const { ping, send } = await start({
      policies: [inKms(key)],
      config: { kms },
      platform: {
        env: { SECRET: 's', ID: UUID, AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
        async fetch(url, init) {
          if (url.startsWith(world.registry.url)) return fetch(url, init)
          urls.push(url)
          return Response.json(refusal, { status: 403, headers: { 'metadata-flavor': 'Google' } })
        },
      },
    })
    expect(await ping()).not.toEqual(NO_FAILURES)
    const asked = urls.splice(0)
    await send(podWith([images.signed.pinned]))
    expect([asked.length, new Set(urls)]).toEqual([1, new Set(asked)])
  })

  test('ends before a function with a short timeout is stopped', async () => {
    const { ping, states } = await startOnAws()
    states.GetPublicKey = 'hanging'
    allowTimeout(750)
    const failures = [expect.stringContaining('750 ms')]
    expect(await ping({ getRemainingTimeInMillis: () => 1000 })).toEqual({ failures })
  })

  test("reads a key in Vault, and renews Vault's stored token", async () => {
    const vault = await startVault()
    onTestFinished(() => vault.close())
    await vault.createKey('release', 'ecdsa-p256')
    const { ping, send } = await start({
      policies: [inKms('hashivault://release')],
      config: { kms: { vault: { address: vault.url, tokenEnv: 'TOKEN' } } },
      platform: { env: { TOKEN: vault.token } },
    })
    expect(await ping()).toEqual(NO_FAILURES)
    await send(podWith([images.signed.pinned]))
    const asked = vault.requests.map(({ path }) => path.split('/').at(-1))
    expect(asked).toEqual(['renew-self', 'lookup-self', 'release'])
  })
})

describe('a ping of functions that follow a policy bundle', () => {
  async function follow() {
    const followed = await instance({ refreshSeconds: 600, onUnavailable: 'embedded' })
    const { app, deployment, platform } = followed
    const phases = { validate: ALL_PHASES.validate! }
    const pinged = { app, renewing: app, deployment, platform, phases }
    return { ...followed, ping: () => answerDirectly(pinged, PING, {}) }
  }

  test('fetches it before it is due, so that the Pod does not', async () => {
    const { ping, put, said, clock, settled } = await follow()
    await put('first')
    await ping()
    await put('second', { sequence: 2 })
    clock.now += 5 * MINUTE
    await ping()
    const asked = store.requests.length
    clock.now += 5 * MINUTE
    expect(await said('second')).toEqual(denied('second'))
    await settled()
    expect(store.requests).toHaveLength(asked)
  })

  test('counts no fault if it is missing, and the first Pod still waits for it', async () => {
    const { ping, put, said, lines } = await follow()
    await ping()
    expect(lines.map(({ event }) => event)).toEqual(['ping-failed'])
    await put('first')
    expect(await said('first')).toEqual(denied('first'))
  })
})
