import { expect, test } from 'vitest'
import { ChartHosts } from '#cli/render/remote/hosts.ts'
import { BLOB, FILE, type Kind, linkTo, logIn, testFailures, testOtherHosts, testUrls } from './hosts-setup.ts'
import { ARCHIVE, archiveOf, createWorld, FETCHED, failure } from './world.ts'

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

testOtherHosts([
  [
    'a redirect of the archive',
    'indexed',
    ({ own, other }) => own.redirect(FILE, other.url + FILE),
  ],
])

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

testFailures([
  [
    'a next page elsewhere',
    'tagged',
    ({ own, other }) => own.replies.set('/v2/web/tags/list', linkTo(other.url)),
    'another host',
  ],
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
])

testUrls([
  ['http://a:hunter2@HOST', 'user name or password'],
])

test('a host that a shell would read as a command is never suggested', () => {
  expect(() => new ChartHosts([]).check(new URL('https://$(a).test'))).toThrow('no valid host name')
})
