import { describe, expect, test } from 'vitest'
import type { ScanFile, ScanInput, Unrendered } from '#shared/tools/scan/input.ts'
import { placeInFile } from '#shared/tools/scan/rendered.ts'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { about, policy, scanned } from '../scanned.ts'
import { causesOf, pods, rated, section } from './causes-fixtures.ts'
import {
  BY_USER,
  check,
  NO_LATEST,
  NO_PRIVILEGE,
  PRIVILEGED,
  pod,
  rendered,
  type Sample,
  sample,
} from './samples.ts'

const saying = (messageExpression: string) =>
  policy('p', [], { ...about(['pods']), validations: [{ expression: 'false', messageExpression }] })

describe('causes', () => {
  test.each(['text', 'markdown', 'html', 'github'] as const)(
    '%s ranks them by verdict, severity and number',
    async (format) => {
      const policies = [
        ...NO_LATEST,
        rated('is-low', 'low', 'false'),
        rated('is-rare', 'high', "object.metadata.name != 'p0'"),
        rated('is-common', 'high', 'false'),
        rated('is-critical', 'Critical', "object.metadata.name != 'p2'"),
      ]
      const text = await rendered(format, await sample(pods(3), policies))
      const names = text
        .split('== Causes')
        .at(-1)!
        .match(/is-[a-z]+|no-latest/g)
      expect([...new Set(names)].join(' ')).toBe('is-critical is-common is-rare is-low no-latest')
    },
  )

  test('an image that twenty Pods use is one line', async () => {
    const texts = `${pod('a').replace('nginx', 'redis')}---\n${pods(20)}`
    const scan = await sample(texts, NO_LATEST)
    expect(await causesOf(scan)).toBe(`   warn no-latest: 21 findings
        pin the tag
        nginx:latest at app.yaml:16:7: Pod shop/p0 and 19 more
        redis:latest at app.yaml:7:7: Pod shop/a

`)
    const markdown = await rendered('markdown', scan)
    expect(markdown.match(/nginx:latest.{16}|pin the tag/g)).toEqual([
      'pin the tag',
      'nginx:latest`** · 20 places<',
    ])
    expect(await rendered('html', scan)).toContain('<code>nginx:latest ×20</code>')
  })

  test.each([
    ["'Add a probe. Pod: ' + object.metadata.name", 'Add a probe.', 'Pod: p1'],
    ["'no probe: ' + object.metadata.name", 'no probe', 'p1'],
    ["'not signed (' + object.metadata.name + ')'", 'not signed', '(p1)'],
    ["object.metadata.name + ' is wrong'", '', 'p1 is wrong'],
  ])('the messages %s share "%s", and each keeps its rest', async (expression, shared, rest) => {
    const text = await rendered('markdown', await sample(pods(2), [saying(expression)]))
    expect(text).toContain(`2 findings${shared && `<br>\`${shared}\``}\n`)
    expect(text).toContain(`\`Pod shop/p1\`<br>\`${rest}\``)
  })

  test('undecided checks are grouped by what to provide', async () => {
    const labelled = (name: string) => check(name, 'has(namespaceObject.metadata.labels.a)', 'no')
    const texts = pods(3, (index) => pod(`p${index}`, '', index === 0 ? 'lab' : 'shop'))
    const scan = await sample(texts, [labelled('one'), labelled('two'), BY_USER])
    expect(section(await rendered('text', scan), 'Undecided')).toContain(
      `unknown it depends on namespace …; give its Namespace
        policy: one
        policy: two
        shop at app.yaml:11:1: Pod shop/p1 and 1 more
        lab at app.yaml:2:1: Pod lab/p0

unknown it depends on who sends the request; give --user and --group
`,
    )
  })
})

/** What a kustomization prints for `base/pod.yaml`, with the lines of that file unless `isTraced` is false. */
function overlay(name: string, text: string, isTraced = true): ScanFile {
  const source = { name: 'base/pod.yaml', text }
  return {
    name,
    text,
    rendered: {
      from: { type: 'kustomization', name, file: `${name}/kustomization.yaml` },
      sources: [source],
      trace: (manifest) => ({
        ...manifest,
        locate: (path) =>
          isTraced ? { ...manifest.locate(path), file: source.name } : placeInFile(source.name),
      }),
    },
  }
}

async function scanOverlays(files: ScanFile[], policies: object[], more: Partial<ScanInput> = {}) {
  return { files, report: await scanned({}, policies, { files, ...more }) }
}

const annotationsOf = async (scan: Sample) =>
  (await rendered('github', scan)).match(/^::(error|warning) .*/gm)

describe('rendered objects', async () => {
  const web = (namespace: string) => pod('web', PRIVILEGED, namespace)
  const overlays = ['dev', 'prod', 'test'].map((name) => overlay(name, web(name)))
  const shared = await scanOverlays(overlays, [NO_PRIVILEGE])
  const SUBJECT = 'Pod dev/web (kustomizations dev, prod, test)'

  test.each(['text', 'markdown', 'html', 'github', 'sarif'] as const)(
    '%s shows a failure of a base once, with its overlays',
    async (format) => {
      const text = await rendered(format, shared)
      expect(text).toContain(SUBJECT)
      expect(text).toContain('3 failures')
      if (format !== 'sarif') expect(text).toContain('shown once: 2 repeats left out.')
      if (format === 'html') expect(text.match(/^\["fail"|^\[0,/gm)).toHaveLength(1)
      else if (format === 'sarif') expect(JSON.parse(text).runs[0].results).toHaveLength(1)
      else expect(text.match(/fix: set/g)).toHaveLength(1)
    },
  )

  test.each([
    ['json', /"renderedFrom":\{"type":"kustomization","name":"\w+"/g],
    ['junit', /name="Pod (\w+)\/web \(kustomization \1\): no-privilege/g],
    ['policyreport', /rendered-from"?: "?kustomization \w+/g],
  ] as const)('%s keeps the object of each overlay', async (format, pattern) => {
    expect((await rendered(format, shared)).match(pattern)).toHaveLength(3)
  })

  const named = saying("'Pod ' + object.metadata.name + ' is wrong'")
  test.each([
    ['another name in the message', 1, [pod('a-web'), pod('b-web')], [named], true],
    ['another image', 2, [pod('a'), pod('a').replace('nginx', 'redis')], NO_LATEST, true],
    ['another line', 2, [pod('a'), `\n${pod('a')}`], NO_LATEST, true],
    ['another name and no line', 2, [pod('a'), pod('b')], NO_LATEST, false],
    ['two objects without a line', 2, [pods(2), pods(2)], NO_LATEST, false],
  ])('overlays with %s give %i annotations', async (_, count, texts, policies, isTraced) => {
    const files = texts.map((text, index) => overlay(`o${index}`, text, isTraced))
    expect(await annotationsOf(await scanOverlays(files, policies))).toHaveLength(count)
  })

  test('no line is made up for a place that has only a file', async () => {
    const scan = await scanOverlays([overlay('dev', web('dev'), false)], [NO_PRIVILEGE])
    for (const format of ['text', 'markdown', 'html', 'github'] as const)
      expect(await rendered(format, scan), format).not.toMatch(/pod\.yaml(:1|,line)|":1:1"/)
  })
})

describe('what was not rendered', async () => {
  const unrendered = (['kustomization', 'kustomization', 'chart'] as const).map(
    (type, index): Unrendered => ({
      from: { type, name: `app${index}`, file: `app${index}/index.yaml` },
      message: `its tool is missing; run render-${index}`,
    }),
  )
  const scan = await sample(pod('a'), [NO_PRIVILEGE], { unrendered })

  test.each(REPORT_FORMATS)('%s names each with its command, and has no score', async (format) => {
    const text = await rendered(format, scan)
    for (const index of [0, 1, 2])
      expect(text).toMatch(new RegExp(`app${index}.*render-${index}`, 's'))
    expect(text).not.toMatch(/Score: |"score"/)
  })

  test('each reason is a cause of its own', async () => {
    const other = { ...unrendered[0]!, message: 'it has a remote base: https://example.com' }
    const more = { unrendered: [other, ...unrendered.slice(1)] }
    const text = await rendered('text', await sample(pod('a'), [NO_PRIVILEGE], more))
    expect(text.match(/(?<=^unknown not rendered: ).*\n.*/gm)).toEqual([
      '1 kustomization and 1 chart\n        its tool is missing',
      '1 kustomization\n        it has a remote base: https://example.com',
    ])
  })

  test('a kustomization that several clusters apply is listed once, and counted for each', async () => {
    const { from, message } = unrendered[0]!
    const more = {
      unrendered: ['dev', 'prod'].map((name) => ({ from: { ...from, name }, message })),
    }
    const text = await rendered('text', await sample(pod('a'), [NO_PRIVILEGE], more))
    expect(section(text, 'Undecided')).toBe(
      `unknown not rendered: 2 kustomizations\n        ${message}\n        app0/index.yaml\n\n`,
    )
  })

  test('it is one cause, and no object', async () => {
    const text = await rendered('text', scan)
    expect(text.match(/^unknown .*/gm)).toEqual([
      'unknown not rendered: 2 kustomizations and 1 chart',
    ])
    expect(text).toContain(
      'Scanned 1 object in 1 file against 1 policy.\nNot rendered, and so not checked: 2 kustomizations and 1 chart. There is no score without them.\n',
    )
  })
})
