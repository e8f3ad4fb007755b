import { describe, expect, test } from 'vitest'
import type { FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { manifestUnknown, never } from '../setup.ts'
import { basic, basicHeader } from './setup.ts'

const HOST = 'registry.example.com'
const INDEX = 'application/vnd.oci.image.index.v1+json'
const DIGEST = `sha256:${'a'.repeat(64)}`

interface Other {
  realm?: string
  scope?: string
  /** The answer to a token that is not the one which the challenge names. */
  refusal?: 401 | 403 | 404
  isPublic?: true
  isDenied?: true
  password?: string
  /** The answer to any token, once it is set. */
  failure?: number
  /** Strangers and tokens are shown the same. */
  isOpen?: true
}

/** A client that has read `first`, at a registry that may treat all other repositories differently. */
async function afterFirst(other: Other) {
  const calls: string[] = []
  const fetch: FetchPort = async (address, init) => {
    const { pathname, searchParams, origin } = new URL(address)
    const given = new Headers(init.headers).get('authorization')
    const rules = address.includes('first') ? {} : other
    const [, , name, kind, reference] = pathname.split('/')
    calls.push(kind ? (given ? 'authorized' : 'anonymous') : pathname)
    const token = `${origin}${pathname}?${searchParams.get('scope')}`
    if (!kind) return Response.json({ token }, { status: rules.isDenied ? 403 : 200 })
    const {
      realm = `https://${HOST}/token`,
      scope = `repository:${name}:pull`,
      refusal = 401,
    } = rules
    const list = (manifests: object[]) =>
      Response.json(
        { schemaVersion: 2, mediaType: INDEX, manifests },
        { headers: { 'content-type': INDEX } },
      )
    if (given && rules.failure) return new Response(null, { status: rules.failure })
    if (rules.isOpen || given === (rules.isPublic ? null : `Bearer ${realm}?${scope}`))
      return reference === 'gone'
        ? manifestUnknown()
        : list([{ mediaType: INDEX, digest: DIGEST, size: 1 }])
    if (given && refusal === 404) return kind === 'referrers' ? list([]) : manifestUnknown()
    const headers = { 'www-authenticate': `Bearer realm="${realm}",scope="${scope}"` }
    return new Response(null, { status: given ? refusal : 401, headers })
  }
  const client = createRegistryClient({
    fetch,
    now: () => 0,
    random: () => 0,
    credentials: async (_, name) =>
      name !== 'first' && other.password
        ? { kind: 'basic', username: 'a', password: other.password }
        : basic,
  })
  async function read(repository: string, tag = 'v1') {
    const result = await client
      .session(never())
      .manifest({ host: HOST, repository }, tag)
      .then(
        (found) => (found ? 'found' : 'absent'),
        ({ code }) => code,
      )
    return [...calls.splice(0), result].join(' ')
  }
  await read('first')
  return { read, calls, session: client.session(never()) }
}

describe('another repository of a known registry', () => {
  const realm = `https://${HOST}/other`

  test.each<[string, Other, string]>([
    ['needs no challenge', {}, '/token authorized found'],
    [
      'gets another credential only after its challenge',
      { password: 'b' },
      'anonymous /token authorized found',
    ],
    [
      'is refused by the token service only once',
      { isDenied: true },
      '/token anonymous REGISTRY_UNAUTHORIZED',
    ],
    [
      'sends no login to a token service that is not trusted',
      { realm: 'https://elsewhere.example.org/other' },
      '/token authorized anonymous REGISTRY_UNAUTHORIZED',
    ],
  ])('%s', async (_, other, calls) => {
    expect(await (await afterFirst(other)).read('second')).toBe(calls)
  })

  test.each<[string, Other, string]>([
    ['another token service', { realm }, 'anonymous /other authorized found'],
    ['a 403 for the wrong token', { realm, refusal: 403 }, 'anonymous /other authorized found'],
    ['a 404 for the wrong token', { realm, refusal: 404 }, 'anonymous /other authorized found'],
    [
      'another scope',
      { scope: 'repository:inner/name:pull', refusal: 404 },
      'anonymous /token authorized found',
    ],
    ['no login', { isPublic: true }, 'anonymous found'],
  ])('may have %s, and the next one is asked first', async (_, other, calls) => {
    const { read } = await afterFirst(other)
    expect([await read('second'), await read('third')]).toEqual([
      `/token authorized ${calls}`,
      calls,
    ])
  })

  describe.each([
    [429, 'REGISTRY_THROTTLED'],
    [503, 'REGISTRY_UNREACHABLE'],
  ])('that answers the login with %d', (failure, code) => {
    test('is read without it, and so is the next one', async () => {
      const { read } = await afterFirst({ isOpen: true, failure })
      expect([await read('second'), await read('third')]).toEqual([
        '/token authorized authorized anonymous found',
        'anonymous found',
      ])
    })

    test('is read without a login that it has accepted before', async () => {
      const other: Other = { isOpen: true }
      const { read } = await afterFirst(other)
      expect(await read('second')).toBe('/token authorized found')
      other.failure = failure
      expect([await read('second'), await read('second')]).toEqual([
        'authorized authorized anonymous found',
        'anonymous found',
      ])
    })

    test('gets it for no later call of the review', async () => {
      const { session, calls } = await afterFirst({ isOpen: true, failure })
      const where = { host: HOST, repository: 'second' }
      await Promise.all([session.manifest(where, 'v1'), session.referrers(where, DIGEST)])
      calls.length = 0
      await session.manifest(where, 'v2')
      expect(calls).toEqual(['anonymous'])
    })

    test('fails if it needs the login, which is then no guess', async () => {
      const { read } = await afterFirst({ failure })
      expect([await read('second'), await read('second')]).toEqual([
        `/token authorized authorized anonymous authorized authorized ${code}`,
        `authorized authorized ${code}`,
      ])
    })
  })

  test('lacks a manifest only once it has named the same token service', async () => {
    const { read } = await afterFirst({})
    expect(await read('second', 'gone')).toBe('/token authorized anonymous absent')
  })

  test('is not taken to have no referrers because it shows none to the wrong token', async () => {
    const { session } = await afterFirst({ realm, refusal: 404 })
    const { descriptors } = await session.referrers({ host: HOST, repository: 'second' }, DIGEST)
    expect(descriptors).toHaveLength(1)
  })
})

describe('a private registry of ECR', () => {
  const ECR = '111122223333.dkr.ecr.eu-central-1.amazonaws.com'

  /** Reads these tags in turn, each in another repository, and lists the calls and the results. */
  async function read(host: string, credential: typeof basic | undefined, ...tags: string[]) {
    const calls: string[] = []
    const fetch: FetchPort = async (address, init) => {
      const given = new Headers(init.headers).get('authorization')
      calls.push(given ? 'authorized' : 'anonymous')
      const challenge = { 'www-authenticate': `Basic realm="https://${host}/",service="ecr"` }
      if (given !== basicHeader) return new Response(null, { status: 401, headers: challenge })
      if (address.endsWith('gone')) return manifestUnknown()
      const index = { schemaVersion: 2, mediaType: INDEX, manifests: [] }
      return Response.json(index, { headers: { 'content-type': INDEX } })
    }
    const credentials = async () => credential
    const client = createRegistryClient({ fetch, now: () => 0, random: () => 0, credentials })
    for (const [index, tag] of tags.entries()) {
      const reading = client.session(never()).manifest({ host, repository: `app-${index}` }, tag)
      calls.push(
        await reading.then(
          (found) => (found ? 'found' : 'absent'),
          ({ code }) => code,
        ),
      )
    }
    return calls.join(' ')
  }

  test.each([
    ['gets its login with the first request', ECR, basic, ['v1'], 'authorized found'],
    ['is the only one that does', HOST, basic, ['v1'], 'anonymous authorized found'],
    [
      'is known by its whole name',
      `${ECR}.example.com`,
      basic,
      ['v1'],
      'anonymous authorized found',
    ],
    [
      'still gets it at once after a tag was missing',
      ECR,
      basic,
      ['v1', 'gone', 'v1'],
      'authorized found authorized anonymous absent authorized found',
    ],
    [
      'refuses a wrong login only once',
      ECR,
      { ...basic, password: 'wrong' },
      ['v1'],
      'authorized anonymous REGISTRY_UNAUTHORIZED',
    ],
    ['cannot be read without a login', ECR, undefined, ['gone'], 'anonymous REGISTRY_UNAUTHORIZED'],
  ])('%s', async (_, host, credential, tags, calls) => {
    expect(await read(host, credential, ...tags)).toBe(calls)
  })
})
