import { chmodSync, symlinkSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import { type Files, scratch } from '../simulate/scratch.ts'
import { chartIn, chartYaml, dependsOn, packed } from './charts.ts'
import { repositoryWith, unknownBecause } from './charts-setup.ts'

/** These scans have no PATH, so a chart that passes every check ends with this. */
const CHECKED = 'helm is not on the PATH'

describe('before helm runs', () => {
  const URL = 'https://schemas.example.com/a.json'
  const REMOTE = JSON.stringify({ $ref: URL })

  testVariants<[string, object | string, string]>(
    [
      ['refers to itself', { $id: URL, properties: { $ref: { $ref: '#/a' } }, a: {} }, CHECKED],
      ['names a draft', { $schema: 'http://json-schema.org/draft-07/schema#' }, CHECKED],
      ['refers to a URL', { allOf: [{ $ref: URL }] }, `refers to "${URL}"`],
      [
        'refers to a file',
        { $ref: 'file:///a.json' },
        `refers to "file:///a.json", ${SCAN_SAYS.loadsSchema}`,
      ],
      ['refers to a neighbour', { $id: URL, $ref: 'b.json' }, 'refers to "b.json"'],
      ['refers from below another $id', { a: { $id: URL, not: { $ref: '#/b' } } }, `"${URL}#/b"`],
      ['refers dynamically', { $dynamicRef: URL }, 'refers to'],
      ['has its own $schema', { $schema: URL }, 'refers to'],
      ['escapes the key', `{"\\u0024ref": "${URL}"}`, 'refers to'],
      ['cannot be read', `${REMOTE} more`, 'is not valid JSON'],
    ],
    oneIn(3),
  )('a schema that %s', async (_, schema, why) => {
    const text = typeof schema === 'string' ? schema : JSON.stringify(schema)
    const { unknown } = repositoryWith({ 'web/values.schema.json': text })
    expect(await unknown('. --render')).toEqual(unknownBecause(why))
  })

  testVariants<[string, () => Promise<Uint8Array>, string]>(
    [
      ['is sound', () => packed(chartIn('db')), CHECKED],
      ['has a remote schema', () => packed({ 'db/values.schema.json': REMOTE }), 'refers to'],
      [
        'has one behind a backslash',
        () => packed({ 'db\\values.schema.json': REMOTE }),
        'refers to',
      ],
      [
        'has one in another archive',
        async () => packed({ 'db/charts/a.tgz': await packed({ 'a/values.schema.json': REMOTE }) }),
        'values.schema.json in web/charts/db.tgz refers to',
      ],
      ['has an odd path', () => packed({ 'db/values.schema.json/.': REMOTE }), SCAN_SAYS.notPlain],
      ['is damaged', async () => Buffer.from('no gzip'), 'is a damaged archive'],
      [
        'unpacks to too much',
        async () => Buffer.concat(Array(101).fill(gzipSync(Buffer.alloc(2 ** 20)))),
        SCAN_SAYS.tooLarge,
      ],
    ],
    oneIn(3),
  )('a packed subchart that %s', async (_, pack, why) => {
    const { unknown } = repositoryWith({ 'web/charts/db.tgz': await pack() })
    expect(await unknown('. --render')).toEqual(unknownBecause(why))
  })

  testVariants(
    [
      ['stays inside', '../app.yaml', CHECKED],
      ['leaves the repository', 'OUTSIDE', 'web/a.txt is a link that leaves the repository'],
      ['leads into .git', '../.git/config', 'web/a.txt is a link into .git'],
      ['leads nowhere', 'gone', 'cannot read web/a.txt'],
      ['loops', '.', 'loop of links'],
    ],
    oneIn(3),
  )('a link that %s', async (_, target, why) => {
    const { unknown, at } = repositoryWith({ '.git/config': '' })
    symlinkSync(target.replace('OUTSIDE', scratch({ a: '' }).at('a')), at('web/a.txt'))
    expect(await unknown('. --render')).toEqual(unknownBecause(why))
  })

  test('a link to the chart of another repository', async () => {
    const { unknown, at } = repositoryWith({ '.git/config': '' })
    symlinkSync(scratch({ ...chartIn('shop'), 'shop/.git/config': '' }).at('shop'), at('shop'))
    const faults = [{ message: expect.stringContaining('leaves the repository') }]
    expect(await unknown('. --render --exclude web')).toEqual({ code: 2, faults, said: [] })
  })

  testVariants<[string, Files, string]>(
    [
      ['missing', chartIn('web', dependsOn('db')), 'run "helm dependency build web"'],
      [
        'missing in a subchart',
        chartIn('web/charts/db', dependsOn('cache')),
        'run "helm dependency build web/charts/db"',
      ],
      ['listed in requirements.yaml', { 'web/requirements.yaml': dependsOn('db') }, 'lacks db'],
      [
        'elsewhere in the repository',
        {
          ...chartIn('web', dependsOn('db', 'repository: "file://../db"')),
          'db/Chart.yaml': chartYaml('db', 'type: library'),
        },
        'helm is not on the PATH',
      ],
      [
        'outside the repository',
        chartIn('web', dependsOn('db', 'repository: "file://../../db"')),
        'depends on file://../../db, which is outside the repository',
      ],
    ],
    oneIn(3),
  )('a dependency that is %s', async (_, files, why) => {
    expect(await repositoryWith(files).unknown('. --render')).toEqual(unknownBecause(why))
  })
})

describe('--values and --release', () => {
  const FILES = {
    ...chartIn('shop'),
    ...chartIn('web/charts/db'),
    'prod.yaml': 'frozen: true',
    'web/a.yaml': 'frozen: true',
  }

  test.each([
    ['web --values prod.yaml', 'helm template web web -f prod.yaml '],
    ['. --values web=prod.yaml --values web/a.yaml', 'web web -f prod.yaml -f web/a.yaml '],
    ['prod.yaml --values web=prod.yaml --values shop/values.yaml', 'web web -f prod.yaml '],
    ['. --release web/=blue', 'helm template blue web '],
  ])('"%s" is for the chart web', async (line, command) => {
    const { said } = await repositoryWith(FILES).unknown(`--render ${line}`)
    expect(said.filter((each) => each.includes(command))).toHaveLength(1)
  })

  testVariants(
    [
      ['web --values prod.yaml', '--values needs --render'],
      ['web --release blue', '--release needs --render'],
      ['. --render --values prod.yaml', 'the scan has 2 charts; name one, as in shop=FILE'],
      ['. --render --values rules=prod.yaml', 'rules has no Chart.yaml'],
      ['. --render --values web/charts/db=prod.yaml', 'is a subchart; name web'],
      ['app.yaml --render --values prod.yaml', 'the scan has no chart'],
      ['web --render --values gone.yaml', 'cannot read gone.yaml'],
      ['web --render --values https://example.com/a.yaml', 'a scan downloads no values'],
      ['web --render --values web=oci://example.com/a', 'a scan downloads no values'],
      ['web --render --values link.txt', 'a link that leaves the repository'],
      ['web --render --release Blue', 'lowercase letters'],
    ],
    oneIn(3),
  )('"%s" is refused', async (line, why) => {
    const { scan, at } = repositoryWith(FILES)
    symlinkSync(scratch({ a: '' }).at('a'), at('link.txt'))
    expect(await scan(line)).toMatchObject({ code: 2, said: expect.stringContaining(why) })
  })
})

describe('with a script for helm', () => {
  test.each<[string, string, Files, string]>([
    [
      'values that it was not given',
      '',
      { 'web/values-dev.yaml': 'a: b' },
      SCAN_SAYS.withoutValues('web', 'values-dev.yaml'),
    ],
    [
      'a template that asks the cluster',
      '',
      { 'web/templates/a.yaml': '{{ lookup "v1" "Secret" "a" "b" }}' },
      SCAN_SAYS.asksCluster('web/templates/a.yaml'),
    ],
    [
      'a version that is gone',
      '',
      { 'web/templates/a.yaml': '{{ .Capabilities.APIVersions.Has "policy/v1beta1" }}' },
      SCAN_SAYS.notServed('policy/v1beta1'),
    ],
    [
      'the flag for values, if helm fails',
      'echo Error: no >&2; exit 1',
      {},
      SCAN_SAYS.needsValues('web'),
    ],
  ])('the scan names %s', async (_, script, files, says) => {
    const helm = `#!/bin/sh\n[ $1 != version ] || { echo v3.19.0; exit; }\n${script}\n`
    const bin = scratch({ helm })
    chmodSync(bin.at('helm'), 0o700)
    const { out, err } = await repositoryWith(files).scan('. --render -o json', {
      env: { PATH: bin.at('.') },
    })
    expect(out, err).toContain(says)
  })
})
