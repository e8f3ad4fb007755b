import { expect, test } from 'vitest'
import { stringify } from 'yaml'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { ARCHIVE, archiveOf, createWorld, FETCHED, failure } from './world.ts'

const VERSIONS = ['0.2.5', '1.2.3', 'v1.2.9', '1.10.0+b1', '1.11.0-rc.1', '2.0.0', '3.0.0-rc.1']

testVariants(
  [
    ['', '2.0.0'],
    ['1.2.3', '1.2.3'],
    ['v1.2.3', '1.2.3'],
    ['1.10.0+b1', '1.10.0+b1'],
    ['1.2', 'v1.2.9'],
    ['1.x', '1.10.0+b1'],
    ['^0.2', '0.2.5'],
    ['~> 1.2.0', 'v1.2.9'],
    ['>= 1.0, < 2', '1.10.0+b1'],
    ['~1.2, !=1.2.9', '1.2.3'],
    ['1.0 - 1.2', 'v1.2.9'],
    ['0.x || =<1.2.3', '1.2.3'],
    ['>=1.0.0-0', '3.0.0-rc.1'],
    ['1.x.3', '1.10.0+b1'],
    ['~0.0.0', '2.0.0'],
    ['1.x-0', '1.11.0-rc.1'],
    ['>=1.0.0-0 <3', '3.0.0-rc.1'],
  ],
  oneIn(3),
)('"%s" is %s, in an index and in a registry', async (range, version) => {
  const { own, get, indexed, tagged } = await createWorld()
  for (const each of VERSIONS) {
    own.add('web', each, archiveOf(each))
    own.push('web', each.replace('+', '_'), archiveOf(each))
  }
  for (const chart of [indexed(range), tagged(range)])
    expect(await get(chart)).toEqual({ archive: archiveOf(version), version })
})

testVariants<[string, object, object]>(
  [
    ['is latest by default', {}, { version: 'latest' }],
    ['prefers a range to a tag', { tag: 'latest', semver: '1.x' }, FETCHED],
    ['is filtered', { semver: '>=0.0.0-0', semverFilter: '(?i)RC' }, { version: '2.0.0-rc' }],
    ['needs a valid filter', { semver: '*', semverFilter: '(?=a)' }, failure('regular expression')],
    ['needs a valid range', { semver: 'new' }, failure('neither a version nor a range')],
    ['needs a version in its range', { semver: '9.x' }, failure('no version of it')],
    ['needs its tag', { tag: '9.0.0' }, failure('has no version "9.0.0"')],
    ['needs its layer', { mediaType: 'text/plain' }, failure('no layer of the type')],
    ['takes no tag for a digest', { digest: 'latest' }, failure('not a sha256 digest')],
    ['takes no path for a tag', { tag: '../../a' }, failure('neither a tag')],
  ],
  oneIn(3),
)('an artifact %s', async (_, ref, expected) => {
  const { own, get, artifact } = await createWorld()
  for (const tag of ['latest', '2.0.0-rc', '3.0.0']) own.push('web', tag, archiveOf(tag))
  expect(await get(artifact(ref))).toMatchObject(expected)
})

test('a long list of tags is read to its last page', async () => {
  const { own, get, tagged } = await createWorld()
  own.replies.set('/v2/web/tags/list?n=1000', {
    headers: { link: '<?last=a>; rel="next"' },
    body: JSON.stringify({ tags: Array.from({ length: 3000 }, (_, at) => `0.0.${at}`) }),
  })
  expect(await get(tagged(''))).toEqual(FETCHED)
})

const ENTRY = { description: 'a\nweb:\n- b\n', version: '1.0.0', urls: ['web-1.0.0.tgz'] }
const INDEX = { entries: { api: [], web: [{ version: '2.0.0' }, ENTRY], z: [] }, generated: 'now' }

testVariants<[string, string, object]>(
  [
    ['as JSON', JSON.stringify(INDEX), FETCHED],
    [
      'with indented lists and CRLF',
      stringify(INDEX, { indent: 4 }).replaceAll('\n', '\r\n'),
      FETCHED,
    ],
    ['with an alias', `---\n${stringify({ entries: { api: [ENTRY], web: [ENTRY] } })}`, FETCHED],
    ['in which another chart is broken', stringify(INDEX).replace('[]', '\n  - "'), FETCHED],
    ['without the chart', stringify({ entries: { api: [ENTRY] } }), failure('has no chart "web"')],
    ['that is a web page', '<html>', failure('cannot be read as the index')],
  ],
  oneIn(3),
)('an index %s is understood', async (_, body, expected) => {
  const { own, get, indexed } = await createWorld()
  own.replies.set('/index.yaml', { body })
  expect(await get(indexed(''))).toEqual(expected)
})

test('an index may lead to a registry', async () => {
  const { own, other, get, indexed } = await createWorld()
  own.add('web', '1.0.0', ARCHIVE, { urls: [`oci://${other.host}/web:1.0.0`] })
  expect(await get(indexed(), [`${own.host},${other.host}`])).toEqual(FETCHED)
})
