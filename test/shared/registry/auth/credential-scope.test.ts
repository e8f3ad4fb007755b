import { describe, expect, test } from 'vitest'
import type { RegistryAuth } from '#cli/emulators/registry/auth.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { FetchPort, RegistryCredential } from '#shared/ports.ts'
import { createRegistryClient, type RegistryClientOptions } from '#shared/registry/client.ts'
import { app, client, codeOf, never, start } from '../setup.ts'
import {
  authorizations,
  basic,
  basicHeader,
  challenging,
  login,
  only,
  pull,
  registryWith,
} from './setup.ts'

describe('credentials', () => {
  test('of one registry never reach another', async () => {
    const ours = await registryWith({ kind: 'basic', ...login })
    const theirs = await challenging('Basic realm="registry"')
    const pulling = client([ours, theirs], { credentials: only(ours, basic) })
    expect(await pull(pulling, ours)).toBe('no error')
    expect(await pull(pulling, theirs)).toBe('REGISTRY_UNAUTHORIZED')
    expect(authorizations(theirs)).toEqual([undefined])
  })

  test.each<RegistryAuth>([
    { kind: 'basic', ...login },
    { kind: 'bearer', ...login },
  ])('of kind $kind stay behind at a redirect, also when it leads back', async (auth) => {
    const registry = await registryWith(auth)
    const storage = await start()
    const pulling = client([registry, storage], { credentials: only(registry, basic) })
    await pull(pulling, registry)
    registry.requests.length = 0
    registry.failures.add({ kind: 'redirect', to: `${storage.url}/away` }, { times: 1 })
    storage.failures.add({ kind: 'redirect', to: `${registry.url}/v2/app/manifests/v1` })
    expect(await pull(pulling, registry)).not.toBe('REGISTRY_FORBIDDEN_ADDRESS')
    expect(authorizations(storage)).toEqual([undefined])
    expect(authorizations(registry).slice(0, 2)).toEqual([expect.any(String), undefined])
  })

  test('are not asked for by what a redirect leads to', async () => {
    const registry = await start()
    const evil = await challenging('Basic realm="registry"')
    registry.failures.add({ kind: 'redirect', to: `${evil.url}/v2/` })
    const pulling = client([registry, evil], { credentials: async () => basic })
    expect(await pull(pulling, registry)).toBe('REGISTRY_UNAUTHORIZED')
    expect([...authorizations(registry), ...authorizations(evil)]).toEqual([undefined, undefined])
  })

  const elsewhere = (realm: LocalRegistry) => `Bearer realm="${realm.url}/token",service="s"`
  test.each<RegistryCredential>([basic, { kind: 'identity', token: 'id' }])(
    'of kind $kind do not go to a realm elsewhere',
    async (credential) => {
      const evil = await start()
      const registry = await challenging(elsewhere(evil))
      const credentials = only(registry, credential)
      expect(await pull(client([registry, evil], { credentials }), registry)).toBe(
        'REGISTRY_UNAUTHORIZED',
      )
      expect(evil.requests).toEqual([])
    },
  )

  test('go to a realm elsewhere that is named for this registry', async () => {
    const tokens = await start({ auth: { kind: 'bearer', ...login } })
    const registry = await challenging(elsewhere(tokens))
    const options = { credentials: only(registry, basic) }
    const named = { ...options, tokenHosts: { [registry.host]: [tokens.host] } }
    await pull(client([registry, tokens], named), registry)
    expect(authorizations(tokens)).toEqual([basicHeader])
    const forAnother = { ...options, tokenHosts: { 'other.example': [tokens.host] } }
    await pull(client([registry, tokens], forAnother), registry)
    expect(authorizations(tokens)).toEqual([basicHeader])
  })

  test('that do not exist are not missed by a realm elsewhere', async () => {
    const tokens = await start({ auth: { kind: 'bearer', anonymousPull: true } })
    const registry = await challenging(elsewhere(tokens))
    await pull(client([registry, tokens]), registry)
    expect(authorizations(tokens)).toEqual([undefined])
    expect(authorizations(registry)).toEqual([undefined, expect.stringMatching(/^Bearer /)])
  })

  test.each([
    'http://169.254.169.254/token',
    'https://169.254.169.254/token',
    'https://metadata.google.internal/token',
    'https://localhost/token',
    'https://vault/token',
    'http://auth.example/token',
    'https://user:secret@auth.example/token',
    'file:///token',
  ])('or not, nothing goes to a realm at %s', async (realm) => {
    const registry = await challenging(`Bearer realm="${realm}"`)
    const session = client([registry]).session(never())
    expect(await codeOf(session.manifest(app(registry), 'v1'))).toBe('REGISTRY_FORBIDDEN_ADDRESS')
    expect(session.calls).toBe(1)
  })

  /** Which of the URLs asked for carried a login, at a registry of the public internet. */
  async function loginsAt(host: string, realm: string): Promise<string[]> {
    const asked: string[] = []
    const fetch: FetchPort = async (url, init) => {
      const { authorization } = init.headers as Record<string, string>
      if (authorization?.startsWith('Basic')) asked.push(new URL(url).host)
      const headers = { 'www-authenticate': `Bearer realm="${realm}"` }
      return new Response('', { status: 401, headers })
    }
    const options: RegistryClientOptions = { fetch, now: () => 0, credentials: async () => basic }
    await codeOf(
      createRegistryClient(options).session(never()).manifest({ host, repository: 'a' }, 'v1'),
    )
    return asked
  }

  test.each([
    {
      name: 'the host itself',
      host: 'registry.example',
      realm: 'https://registry.example/token',
      goes: true,
    },
    {
      name: 'its HTTPS port',
      host: 'registry.example:5050',
      realm: 'https://registry.example/jwt',
      goes: true,
    },
    {
      name: 'its parent domain',
      host: 'registry.team.example',
      realm: 'https://team.example/jwt',
      goes: true,
    },
    {
      name: 'the known token service of Docker Hub',
      host: 'registry-1.docker.io',
      realm: 'https://auth.docker.io/token',
      goes: true,
    },
    {
      name: 'another port of the host',
      host: 'registry.example',
      realm: 'https://registry.example:8443/token',
      goes: false,
    },
    {
      name: 'the GitLab beside it',
      host: 'registry.team.example',
      realm: 'https://gitlab.team.example/jwt/auth',
      goes: true,
    },
    {
      name: 'the GitLab beside a registry with a port',
      host: 'gitlab-registry.team.example:5050',
      realm: 'https://gitlab.team.example/jwt/auth',
      goes: true,
    },
    {
      name: 'the API of DigitalOcean',
      host: 'registry.digitalocean.com',
      realm: 'https://api.digitalocean.com/v2/registry/auth',
      goes: true,
    },
    {
      name: 'a sibling in a domain of a country',
      host: 'registry.team.co.uk',
      realm: 'https://git.team.co.uk/jwt/auth',
      goes: true,
    },
    {
      name: 'another owner in a domain of a country',
      host: 'registry.co.uk',
      realm: 'https://evil.co.uk/',
      goes: false,
    },
    {
      name: 'another owner in a top-level domain',
      host: 'registry.example',
      realm: 'https://evil.example/',
      goes: false,
    },
    {
      name: 'another tenant of a cloud',
      host: 'shop.azurecr.io',
      realm: 'https://evil.azurecr.io/',
      goes: false,
    },
    {
      name: 'another tenant, from one that is named like a service',
      host: 'my-registry.azurecr.io',
      realm: 'https://evil.azurecr.io/',
      goes: false,
    },
    {
      name: 'a child of a sibling',
      host: 'registry.team.example',
      realm: 'https://evil.pages.team.example/',
      goes: false,
    },
    {
      name: 'a domain that ends like that of a sibling',
      host: 'registry.team.example',
      realm: 'https://gitlab.evilteam.example/',
      goes: false,
    },
    {
      name: 'a sibling at another port',
      host: 'registry.team.example',
      realm: 'https://gitlab.team.example:8443/',
      goes: false,
    },
    {
      name: 'a sibling over plain HTTP',
      host: 'registry.team.example',
      realm: 'http://gitlab.team.example/',
      goes: false,
    },
    { name: 'a child', host: 'team.example', realm: 'https://evil.team.example/', goes: false },
    {
      name: 'a host that ends alike',
      host: 'evilteam.example',
      realm: 'https://team.example/',
      goes: false,
    },
    {
      name: 'a host that begins alike',
      host: 'registry.example',
      realm: 'https://registry.example.evil.test/',
      goes: false,
    },
    {
      name: 'the token service of Docker Hub for another host',
      host: 'registry.example',
      realm: 'https://auth.docker.io/token',
      goes: false,
    },
    {
      name: 'a parent domain over plain HTTP',
      host: 'registry.team.example',
      realm: 'http://team.example/',
      goes: false,
    },
    {
      name: 'a top-level domain',
      host: 'registry.example',
      realm: 'https://example/',
      goes: false,
    },
  ])('a login goes to $name: $goes', async ({ host, realm, goes }) => {
    expect(await loginsAt(host, realm)).toEqual(goes ? [new URL(realm).host] : [])
  })

  test.each<RegistryAuth>([
    { kind: 'basic', username: 'user', password: 'another' },
    { kind: 'bearer', username: 'user', password: 'another' },
  ])('of kind $kind are in no message', async (auth) => {
    const registry = await start({ auth })
    const pulling = client([registry], { credentials: async () => basic })
    const error = await pulling
      .session(never())
      .manifest(app(registry), 'v1')
      .catch((thrown: unknown) => thrown)
    expect(error).toBeInstanceOf(AdmissionError)
    const seen = `${error} ${JSON.stringify(error)} ${(error as Error).cause}`
    for (const secret of [login.password, basicHeader.slice(6)]) expect(seen).not.toContain(secret)
  })

  test('that cannot be looked up are an error of the call', async () => {
    const registry = await start()
    const credentials = async () => {
      throw new AdmissionError('KMS_UNAVAILABLE', 'no secret today')
    }
    expect(await pull(client([registry], { credentials }), registry)).toBe('KMS_UNAVAILABLE')
    const failing = async () => {
      throw new Error('x')
    }
    expect(await pull(client([registry], { credentials: failing }), registry)).toBe('INTERNAL')
    expect(authorizations(registry).filter(Boolean)).toEqual([])
  })
})
