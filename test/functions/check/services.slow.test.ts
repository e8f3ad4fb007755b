import { describe, expect, onTestFinished, test } from 'vitest'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import type { FetchPort } from '#shared/ports.ts'
import { GOOGLE_KEY } from '#test/fakes/cloud-keys.ts'
import { mint, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { startSecrets } from '#test/fakes/secrets.ts'
import { podWith, START } from '#test/fakes/world.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { PODS } from '../stale-webhooks-setup.ts'
import { images, inKms, pods, refuse, signed, UUID, useImages, world } from './fixtures.ts'
import { running, startFunctions } from './setup.ts'

useImages()

describe('checks of each kind of signer, key service and registry', () => {
  const sigstore = new LocalSigstore(START / 1000 - 60)
  const keyless = (subject: string) => ({
    cosign: {
      keyless: { identities: [{ issuer: ISSUER, subject }] },
      trustedRoot: { value: JSON.stringify(sigstore.trustedRoot()) },
    },
  })
  const root = mintRoot({ subject: NOTARY_NAME('root') })
  const otherRoot = mintRoot({ subject: NOTARY_NAME('other'), keyName: 'other' })
  test.each([
    ['the keyless signer', keyless(SUBJECT), []],
    ['another keyless signer', keyless('https://other.example'), ['fail policy-rejects']],
    ["the Notary signer's root", { notary: { certs: { value: pemOf(root) } } }, []],
    ['another root', { notary: { certs: { value: pemOf(otherRoot) } } }, ['fail policy-rejects']],
  ])('a policy that trusts %s', async (_, attestor, expected) => {
    const image = await world.push('notary' in attestor ? 'notary' : 'keyless', [])
    const chain = [mint({ issuer: root, subject: NOTARY_NAME('leaf') }), root]
    if ('notary' in attestor) await signNotary(image.target, image.descriptor, chain)
    else await signImage(image.target, image, [keylessSigner(sigstore, {})], 'tag')
    const policy = policyDocument({
      matchConstraints: PODS,
      attestors: [{ name: 'a', ...attestor }],
      validations: [
        { expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)' },
      ],
    })
    const { check } = await startFunctions(world, { policies: [policy] })
    expect((await check([running('a', image)])).said).toEqual(expected)
  })

  test.each([
    ['stands in for a registry that refuses', '/v2/shop', []],
    ['refuses, while the registry does not', '/v2/copy', []],
    ['refuses, and so does the registry', '/v2/', ['fail registry-fails']],
  ])('a mirror that %s', async (_, refused, expected) => {
    const { host } = world.registry
    const mirrors = [{ origin: `${host}/shop`, endpoints: ['mirror.example.com/copy'] }]
    const toCopy: FetchPort = async (url, init) =>
      url.includes(refused)
        ? refuse(refused)(url, init)
        : fetch(
            url
              .replace('https://mirror.example.com', `http://${host}`)
              .replace('/v2/copy', '/v2/shop'),
            init,
          )
    const { check } = await startFunctions(world, {
      policies: [signed()],
      config: { registries: { plainHttp: [host], mirrors } },
      platform: { fetch: toCopy },
    })
    expect((await check(pods('signed'))).said).toEqual(expected)
  })

  test.each([
    [
      'the functions',
      {},
      '"VALIDATE_ROLE_ARN"]},"Action":["ecr:BatchGetImage","ecr:GetDownloadUrlForLayer"]',
    ],
    [
      'the controller too',
      { controller: { server: 'https://prod.test', tokenFile: '/run/token', audit: true } },
      '"CONTROLLER_ROLE_ARN"]},"Action":["ecr:BatchGetImage","ecr:GetDownloadUrlForLayer","ecr:ListImages"]',
    ],
  ])('ECR that refuses gets a statement for %s', async (_, cluster, statement) => {
    const host = '444455556666.dkr.ecr.eu-west-1.amazonaws.com'
    const login = { authorizationData: [{ authorizationToken: btoa('AWS:x'), expiresAt: 2e9 }] }
    const { check } = await startFunctions(world, {
      policies: [signed().replace(world.registry.host, host)],
      config: { registries: { credentials: [{ provider: 'amazon' }] } },
      cluster,
      platform: {
        env: { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
        fetch: async (url) =>
          url.includes(host)
            ? Response.json({ errors: [{ code: 'DENIED' }] }, { status: 403 })
            : Response.json(login),
      },
    })
    const { problems } = await check([
      running('a', { pinned: `${host}/shop/api@${images.old.digest}` }),
    ])
    expect(problems).toMatchObject([
      {
        level: 'fail',
        fix: expect.stringMatching(
          /444455556666.*repository policy of shop\/api.*ecr:BatchGetImage/,
        ),
      },
    ])
    expect(problems[0]?.fix).toContain(statement)
  })

  test('a stored secret is read anew, and its variable is in no warning', async () => {
    const secrets = await startSecrets()
    onTestFinished(() => secrets.close())
    secrets.values.set('seal', btoa('s'.repeat(32)))
    const { check, send } = await startFunctions(world, {
      policies: [signed()],
      config: {
        secrets: { variables: { SEAL: { secretsManager: 'seal' } }, region: 'eu-central-1' },
      },
      platform: { env: secrets.env },
    })
    await send(podWith([images.signed.pinned]))
    expect((await check([])).said).toEqual([])
    secrets.values.clear()
    const warnings: string[] = []
    const watched: typeof send = async (pod) => {
      const reply = await send(pod)
      warnings.push(reply.warnings)
      return reply
    }
    const { problems } = await check([], { send: watched })
    expect(problems.map(({ message }) => message)).toContain(
      'the functions cannot read the stored variable SEAL',
    )
    expect(warnings.join()).not.toContain('SEAL ')
  })

  test.each([
    [
      'hashivault://release',
      { vault: { address: 'https://vault.example.com', tokenEnv: 'SECRET' } },
      /Vault policy/,
    ],
    [
      'azurekms://shop.vault.azure.net/release',
      { azure: { tenantEnv: 'ID', clientIdEnv: 'ID', clientSecretEnv: 'SECRET' } },
      /Crypto User/,
    ],
    [GOOGLE_KEY, { google: { metadataServer: true } }, /cloudkms\.viewer/],
  ])('%s that refuses is named with its right', async (reference, kms, fix) => {
    const token = { access_token: 'token', token_type: 'Bearer', expires_in: 3600 }
    const denial = {
      errors: ['permission denied'],
      error:
        reference === GOOGLE_KEY
          ? { code: 403, status: 'PERMISSION_DENIED' }
          : { code: 'Forbidden' },
    }
    const headers = { 'metadata-flavor': 'Google' }
    const { check } = await startFunctions(world, {
      policies: [inKms(reference)],
      config: { kms },
      platform: {
        env: { SECRET: 'secret', ID: UUID },
        fetch: async (url) =>
          url.includes('/token')
            ? Response.json(token, { headers })
            : Response.json(denial, { status: 403 }),
      },
    })
    expect((await check([])).problems).toMatchObject([
      { level: 'fail', type: 'key-fails', fix: expect.stringMatching(fix) },
    ])
  })

  test('the token that Vault has issued for a check is given back', async () => {
    const paths: string[] = []
    const auth = { client_token: 'issued', lease_duration: 3600 }
    const { check } = await startFunctions(world, {
      policies: [inKms('hashivault://release')],
      config: { kms: { vault: { address: 'https://vault.example.com', aws: { role: 'own' } } } },
      platform: {
        env: { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
        async fetch(url) {
          paths.push(url.split('/').at(-1)!)
          return url.endsWith('/login')
            ? Response.json({ auth })
            : Response.json({}, { status: 404 })
        },
      },
    })
    await check([])
    expect(paths.toSorted().join()).toBe('login,login,release,release,revoke-self,revoke-self')
  })
})
