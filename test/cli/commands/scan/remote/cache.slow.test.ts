import { readdirSync, realpathSync, symlinkSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { ARCHIVE, archiveOf, createWorld, FETCHED, failure } from './world.ts'

const stale = (why: string) => ({ ...FETCHED, notice: expect.stringContaining(why) })

describe.each([
  ['indexed', '/index.yaml'],
  ['tagged', '/v2/web/tags/list'],
] as const)('a chart that is %s', (kind, list) => {
  test('is fetched once in a scan, even if the cache cannot be written', async () => {
    const { own, home, open, [kind]: chart } = await createWorld()
    home.write('.cache', 'a file')
    const store = open()
    const all = await Promise.all(['', '1.x', '1.0.0'].map((each) => store.get(chart(each))))
    expect(all).toEqual([FETCHED, FETCHED, FETCHED])
    expect(own.requests).toHaveLength(new Set(own.requests.map(({ path }) => path)).size)
  })

  test('needs no call for an exact version, and stands for no other host', async () => {
    const { own, other, get, [kind]: chart } = await createWorld()
    await get(chart('1.x'))
    own.requests.length = 0
    expect([await get(chart()), await get(chart(), [])]).toEqual([FETCHED, FETCHED])
    expect(own.requests).toEqual([])
    const url = chart().url.replace(own.host, other.host)
    expect(await get({ ...chart(), url })).toEqual({ unlistedHost: other.host })
  })

  test('has the last answer for a range, but only while the host gives none', async () => {
    const { own, get, [kind]: chart } = await createWorld()
    await get(chart('1.x'))
    expect(await get(chart('1.x'), [])).toEqual(stale(`--chart-host ${own.host}`))
    own.replies.set(list, { status: 503 })
    expect(await get(chart('1.x'))).toEqual(stale('503'))
    expect(await get(chart('2.x'))).toEqual(failure('503'))
    own.replies.delete(list)
    expect(await get(chart('1.x'))).toEqual(failure('404'))
    own[kind === 'indexed' ? 'add' : 'push']('web', '1.1.0', ARCHIVE)
    expect(await get(chart('1.x'))).toEqual({ archive: ARCHIVE, version: '1.1.0' })
  })

  test.each(['content', 'answers'])('is fetched again after damage to the %s', async (part) => {
    const { own, home, get, [kind]: chart } = await createWorld()
    await get(chart())
    const folder = `.cache/countersign/charts/${part}`
    for (const file of readdirSync(home.at(folder)))
      home.write(`${folder}/${file}`, archiveOf('bad'))
    expect(await get(chart(), [])).toEqual({ unlistedHost: own.host })
    expect([await get(chart()), await get(chart(), [])]).toEqual([FETCHED, FETCHED])
  })
})

test('a tag moves, and a digest does not', async () => {
  const { own, get, artifact } = await createWorld()
  const digest = own.push('web', 'latest', ARCHIVE)
  await get(artifact())
  const archive = archiveOf('new')
  own.push('web', 'latest', archive)
  expect(await get(artifact())).toEqual({ archive, version: 'latest' })
  const pinned = { archive: ARCHIVE, version: digest }
  expect(await get(artifact({ digest, semver: '9.x' }))).toEqual(pinned)
  await own.close()
  expect(await get(artifact({ tag: `latest@${digest}` }))).toEqual(pinned)
  expect(await get(artifact())).toEqual({
    ...stale('connection failed'),
    archive,
    version: 'latest',
  })
})

test.each([
  ['that a link leads into', 'kept'],
  ['whose link leads out of it', '.cache'],
])('a cache is not trusted in a checkout %s', async (_, checkout) => {
  const { own, other, home, ran, get, open, indexed } = await createWorld()
  for (const folder of ['kept', '.cache']) home.write(`${folder}/a`, '')
  symlinkSync(home.at('kept'), home.at('.cache/countersign'))
  await get(indexed())
  const store = open([other.host], [realpathSync(home.at(checkout))])
  expect(await store.get(indexed())).toEqual({ unlistedHost: own.host })
  expect(ran.err).toContain('set XDG_CACHE_HOME')
})
