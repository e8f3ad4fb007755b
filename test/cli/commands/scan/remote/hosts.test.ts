import { expect, test } from 'vitest'
import { ChartHosts } from '#cli/render/remote/hosts.ts'
import { digestOf } from '#test/fakes/chart-repository.ts'
import { ARCHIVE, archiveOf, createWorld, FETCHED, failure, type World } from './world.ts'

const BLOB = `/v2/web/blobs/${digestOf(ARCHIVE)}`
const FILE = '/web-1.0.0.tgz'
const AUTH = btoa('ann:0123')

type Kind = 'indexed' | 'tagged'

function logIn({ own, home }: World, registryConfig = 'helm/registry/config.json'): void {
  own.login = { header: `Basic ${AUTH}`, challenge: 'Basic' }
  home.write(registryConfig, JSON.stringify({ auths: { [own.host]: { auth: AUTH } } }))
  const entry = `{url: "${own.url}/", username: ann, password: 0123, pass_credentials_all: true}`
  home.write('helm/repositories.yaml', `repositories: [${entry}]`)
}

test.each([
  ['A.test', 'https://a.test:443/x', true],
  ['a.test', 'http://a.test', false],
  ['a.test', 'https://a.test:8443', false],
  ['a.test', 'https://b.a.test', false],
  ['a.test', 'blob:https://a.test/x', false],
  ['http://a.test', 'http://a.test', true],
  ['localhost', 'http://localhost:8080', false],
  ['https://localhost:1', 'http://localhost:1', false],
  ['docker.io', 'https://auth.docker.io', true],
  ['docker.io:5000', 'https://auth.docker.io', false],
])('whether %s allows %s is %s', (entry, url, expected) => {
  expect(new ChartHosts([entry]).has(new URL(url))).toBe(expected)
})

test.each<Kind>(['indexed', 'tagged'])('an unlisted host is not called: %s', async (kind) => {
  const world = await createWorld()
  expect(await world.get(world[kind](), [world.other.host])).toEqual({
    unlistedHost: world.own.host,
  })
  expect(world.own.requests).toEqual([])
})

test.each<[string, Kind, (world: World) => void]>([
  [
    'a redirect of the index',
    'indexed',
    ({ own, other }) => own.redirect('/index.yaml', `${other.url}/index.yaml`),
  ],
  [
    'a redirect of the archive',
    'indexed',
    ({ own, other }) => own.redirect(FILE, other.url + FILE),
  ],
  ['a redirect of the layer', 'tagged', ({ own, other }) => own.redirect(BLOB, other.url + BLOB)],
  [
    'a link to an archive',
    'indexed',
    ({ own, other }) => own.add('web', '1.0.0', ARCHIVE, { urls: [`//${other.host}${FILE}`] }),
  ],
  [
    'a link to a registry',
    'indexed',
    ({ own, other }) => own.add('web', '1.0.0', ARCHIVE, { urls: [`oci://${other.host}/web`] }),
  ],
])('%s needs its host listed, and carries no login', async (_, kind, arrange) => {
  const world = await createWorld()
  const { own, other, get } = world
  logIn(world)
  arrange(world)
  expect(await get(world[kind]())).toEqual(failure(`add --chart-host ${other.host}`))
  expect(other.requests).toEqual([])
  expect(await get(world[kind](), [own.host, other.host])).toEqual(FETCHED)
  expect(other.requests.filter(({ authorization }) => authorization)).toEqual([])
})

test('a token service needs its host listed, and gets no login of an unrelated registry', async () => {
  const world = await createWorld()
  const { own, other, get, tagged, home } = world
  logIn(world, '.docker/config.json')
  own.login = { header: 'Bearer t', challenge: `Bearer realm="${other.url}/token"` }
  other.replies.set('/token', { body: '{"token":"t"}' })
  expect(await get(tagged(), [own.host, other.host])).toEqual(failure('an unrelated host'))
  home.write('.docker/config.json', '{"auths":{}}')
  expect(await get(tagged())).toEqual(failure(`add --chart-host ${other.host}`))
  expect(other.requests).toEqual([])
  expect(await get(tagged(), [own.host, other.host])).toEqual(FETCHED)
})

const linkTo = (url: string) => ({ headers: { link: `<${url}>; rel="next"` }, body: '{}' })

test.each<[string, Kind, (world: World) => unknown, string]>([
  [
    'a next page elsewhere',
    'tagged',
    ({ own, other }) => own.replies.set('/v2/web/tags/list', linkTo(other.url)),
    'another host',
  ],
  [
    'endless pages',
    'tagged',
    ({ own }) => own.replies.set('/v2/web/tags/list', linkTo('?a')),
    'more than 100 pages',
  ],
  [
    'a layer that is only at its URL',
    'tagged',
    ({ own, other }) =>
      own.push('web', '1.0.0', ARCHIVE, { digest: digestOf(''), urls: [other.url + BLOB] }),
    'does not exist',
  ],
  [
    'a changed layer',
    'tagged',
    ({ own }) => own.replies.set(BLOB, { body: archiveOf('bad') }),
    'sha256:',
  ],
  [
    'a huge layer',
    'tagged',
    ({ own }) => own.push('web', '1.0.0', ARCHIVE, { size: 1e9 }),
    '20971520 bytes',
  ],
  [
    'a changed archive',
    'indexed',
    ({ own }) => own.replies.set(FILE, { body: archiveOf('bad') }),
    'not what the index lists',
  ],
  [
    'a huge archive',
    'indexed',
    ({ own }) => own.replies.set(FILE, { body: new Uint8Array(21e6) }),
    '20971520 bytes',
  ],
  [
    'a page for an archive',
    'indexed',
    ({ own }) => own.add('web', '1.0.0', Buffer.from('<html>'), { digest: null }),
    'not a chart archive',
  ],
  [
    'a link to a file',
    'indexed',
    ({ own, home }) => own.add('web', '1.0.0', ARCHIVE, { urls: [`file://${home.at('a')}`] }),
    'neither HTTPS nor HTTP',
  ],
  [
    'a redirect with a password',
    'indexed',
    ({ own, other }) => own.redirect(FILE, `http://a:hunter2@${other.host}`),
    'user name or password',
  ],
  [
    'broken logins of repositories',
    'indexed',
    ({ home }) => home.write('helm/repositories.yaml', 'password: "hunter2'),
    'not valid YAML',
  ],
  [
    'broken logins of registries',
    'tagged',
    ({ home }) => home.write('.docker/config.json', 'hunter2'),
    'config.json',
  ],
])('the download fails for %s', async (_, kind, arrange, says) => {
  const world = await createWorld()
  arrange(world)
  const fetched = await world.get(world[kind](''), [world.own.host, world.other.host])
  expect(fetched).toEqual(failure(says))
  expect(fetched).not.toEqual(failure('hunter2'))
  expect(world.other.requests).toEqual([])
})

test.each([
  ['http://a:hunter2@HOST', 'user name or password'],
  ['oci://a:hunter2@HOST', 'user name or password'],
  ['http://a:hunter2@', 'not valid'],
  ['s3://HOST', 'only from'],
  ['oci://HOST/a?hunter2', 'not oci://HOST/PATH'],
  ['http://HOST/private?hunter2', 'helm repo add'],
  ['oci://HOST', 'helm registry login'],
])('%s fails without a secret in the message', async (url, says) => {
  const { own, get, indexed } = await createWorld()
  own.login = { header: 'none', challenge: 'Basic' }
  const fetched = await get(indexed('', url.replace('HOST', own.host)))
  expect(fetched).toEqual(failure(says))
  expect(fetched).not.toEqual(failure('hunter2'))
})

test('a host that a shell would read as a command is never suggested', () => {
  expect(() => new ChartHosts([]).check(new URL('https://$(a).test'))).toThrow('no valid host name')
})
