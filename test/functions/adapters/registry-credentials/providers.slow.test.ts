import { describe, expect, test } from 'vitest'
import { hideAwsCredentials } from '#test/fakes/aws-machine.ts'
import { ECR, REGISTRIES } from './logins-setup.ts'
import { AMAZON, AZURE_ENTRY, ENV, pull, startInternet } from './setup.ts'

describe('a provider', () => {
  test.each(REGISTRIES)('logs in to $name', async ({ host, entry, asks, auth }) => {
    const internet = await startInternet()
    await internet.registry(host, auth(internet.clouds.logins))
    expect(await pull(internet.client({ credentials: [entry] }), host)).toBe('ok')
    expect(internet.clouds.requests.map(({ url }) => url)).toEqual(asks)
  })

  test('may hold an AWS key without a session', async () => {
    const internet = await startInternet()
    const { AWS_SESSION_TOKEN: _, ...env } = ENV
    await internet.registry(ECR, { kind: 'basic', username: 'AWS', password: 'x' })
    const told = await pull(internet.client({ credentials: [AMAZON] }, { env }), ECR)
    // The emulator's account has a session: what is tested is that none was sent.
    expect(told).toMatch(/answered 400 UnrecognizedClientException$/)
    expect(internet.clouds.requests[0]?.headers).not.toHaveProperty('x-amz-security-token')
  })

  test('says how to get AWS credentials where there are none', async () => {
    hideAwsCredentials()
    const internet = await startInternet()
    const { AWS_ACCESS_KEY_ID: _, ...env } = ENV
    await internet.registry(ECR)
    expect(await pull(internet.client({ credentials: [AMAZON] }, { env }), ECR)).toBe(
      'CONFIG_INVALID: ECR GetAuthorizationToken in eu-central-1: no AWS credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or role',
    )
  })

  test('asks once for all accounts of a region, and for each region', async () => {
    const internet = await startInternet()
    const hosts = [ECR, ECR.replace('1111', '4444'), ECR.replace('eu-central-1', 'us-east-1')]
    for (const host of hosts) {
      const password = internet.clouds.logins.ecr
      await internet.registry(host, { kind: 'basic', username: 'AWS', password })
    }
    const client = internet.client({ credentials: [AMAZON] })
    for (const host of hosts) expect(await pull(client, host)).toBe('ok')
    expect(internet.clouds.requests).toHaveLength(2)
  })

  test('asks the directory once for all registries of Azure', async () => {
    const internet = await startInternet()
    const client = internet.client({ credentials: [AZURE_ENTRY] })
    const signal = new AbortController().signal
    await Promise.all(
      ['one.azurecr.io', 'two.azurecr.io'].map(async (host) => {
        await internet.registry(host, {
          kind: 'bearer',
          username: 'x',
          password: 'x',
          identityToken: internet.clouds.logins.acr,
        })
        expect(await pull(client, host, { signal })).toBe('ok')
      }),
    )
    expect(internet.clouds.requests.map(({ url }) => url.split('/')[0]).toSorted()).toEqual([
      'login.microsoftonline.com',
      'one.azurecr.io',
      'two.azurecr.io',
    ])
  })
})
