import { describe, expect, test } from 'vitest'
import type { Files } from '../simulate/scratch.ts'
import { repositoryWith } from './kustomizations.ts'
import { application, fluxSource, helmRelease, manifest } from './releases.ts'
import { createWorld } from './remote/world.ts'
import { bad, good } from './samples.ts'

const HOST = '127.0.0.1:1'
const SOURCE = { chart: 'agent', repoURL: `https://${HOST}`, targetRevision: '1.0.0' }
const remote = (more: object = {}, name?: string) => application({ ...SOURCE, ...more }, {}, name)
const REMOTE_BASE = `resources: [https://${HOST}/team/base]`
const FILES = {
  'map.yaml': good(),
  'agent.yaml': remote(),
  'tools/kustomization.yaml': REMOTE_BASE,
}
const OLDER = '{"format": "countersign.dev/baseline/v1", "files": {}}'

async function accept(files: Files, flags = '') {
  const folder = repositoryWith(files)
  const written = await folder.judge(`. --render --write-baseline known.json ${flags}`)
  expect(written.code, written.said).toBe(0)
  return folder
}

describe('after a baseline of a remote chart and a remote base', () => {
  test.each<[string, Files, number, string[]]>([
    ['nothing new passes', {}, 0, []],
    [
      'moved lines and a new version pass',
      { 'agent.yaml': `\n\n${remote({ targetRevision: '2.0.0' })}` },
      0,
      [],
    ],
    [
      'a second release of the chart fails',
      { 'agent.yaml': `${remote()}---\n${remote({}, 'green')}` },
      1,
      ['not-in-baseline'],
    ],
    [
      'a second source of the release fails',
      { 'agent.yaml': application({}, { sources: [SOURCE, SOURCE] }) },
      1,
      ['not-in-baseline'],
    ],
    [
      'another chart in the release fails',
      { 'agent.yaml': remote({ chart: 'other' }) },
      1,
      ['not-in-baseline', 'stale-waiver'],
    ],
    [
      'a second remote base is unknown',
      { 'more/kustomization.yaml': REMOTE_BASE },
      2,
      ['not-in-baseline'],
    ],
    ['a release that is gone is stale', { 'agent.yaml': good('b') }, 0, ['stale-waiver']],
    ['an older baseline accepts no remote base', { 'known.json': OLDER }, 2, []],
  ])('%s', async (_, change, code, types) => {
    const folder = await accept(FILES)
    for (const [name, text] of Object.entries(change)) folder.write(name, text)
    const { report } = await folder.judge('. --render --baseline known.json')
    const said = report.notices
      .map(({ type }) => type)
      .filter((each) => /baseline|stale/.test(each))
    expect([report.exitCode, said]).toEqual([code, types])
  })

  test('the entries of files that are not scanned are not stale', async () => {
    const { judge } = await accept(FILES)
    expect((await judge('map.yaml --render --strict --baseline known.json')).code).toBe(0)
  })
})

describe('after a baseline of a kustomization that is not built', () => {
  const base = `https://${HOST}/team/v1.0.0/base.yaml?ref=a`
  const overlay = (...resources: string[]) => ({
    'app/kustomization.yaml': JSON.stringify({ namespace: 'shop', resources }),
  })
  const pod = (name: string, image = 'web:1') =>
    manifest('v1', 'Pod', name, { spec: { containers: [{ name, image }] } })
  const own = (...more: string[]) => ({ 'app/own.yaml': [pod('web'), ...more].join('---\n') })
  const bumped = `https://me:secret@${HOST}/team/v1.1.0/base.yaml?ref=b`

  test.each<[string, Files, number]>([
    ['another version and login of its base pass', overlay('own.yaml', bumped), 0],
    ['a new tag passes', { 'app/own.yaml': pod('web', 'web:2') }, 0],
    ['a new object without Pods passes', own(good('more')), 0],
    ['a new workload fails', own(pod('more')), 1],
    ['a new release fails', own(remote()), 1],
    ['a second remote base fails', overlay('own.yaml', base, `https://${HOST}/other`), 1],
    ['a missing file in place of the base is unknown', overlay('own.yaml', 'typo.yaml'), 2],
    ['a failed build in place of the base is unknown', overlay('own.yaml'), 2],
  ])('%s', async (_, change, code) => {
    const folder = await accept({ 'map.yaml': good(), ...own(), ...overlay('own.yaml', base) })
    for (const [name, text] of Object.entries(change)) folder.write(name, text)
    expect((await folder.judge('. --render --baseline known.json')).code).toBe(code)
  })
})

test('under --complete, an accepted release is no longer unknown', async () => {
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
  const spec = {
    group: 'argoproj.io',
    scope: 'Cluster',
    names: { kind: 'Application', plural: 'applications' },
    versions: [{ name: 'v1alpha1', served: true, storage: true, schema: { openAPIV3Schema } }],
  }
  const name = 'applications.argoproj.io'
  const crd = manifest('apiextensions.k8s.io/v1', 'CustomResourceDefinition', name, { spec })
  const files = { 'rules/crd.yaml': crd, 'agent.yaml': remote() }
  const { judge } = await accept(files, '--complete')
  const { report } = await judge('. --render --complete --baseline known.json')
  expect(report.objects.flatMap(({ findings }) => findings)).toMatchObject([
    { check: 'render', waiver: { by: 'baseline' } },
  ])
})

test('a baseline of a fully judged repository holds that, and an older one does not', async () => {
  const { judge, scan, write } = await accept({ 'map.yaml': good() })
  write('agent.yaml', remote())
  for (const format of ['text', 'github', 'sarif', 'junit', 'markdown', 'html']) {
    const { code, said } = await scan(`. --render --baseline known.json -o ${format}`)
    expect([code, said]).toEqual([1, expect.stringContaining('Application argocd/blue is not')])
  }
  write('known.json', OLDER)
  expect((await judge('. --render --baseline known.json')).code).toBe(0)
})

test('--quiet says in one line what was not judged, and which hosts to allow', async () => {
  const sourceRef = { kind: 'HelmRepository', name: 'charts' }
  const { scan } = repositoryWith({
    'map.yaml': good(),
    'agent.yaml': `${remote()}---\n${remote({}, 'green')}`,
    'flux.yaml': [
      fluxSource('HelmRepository', { url: 'https://[::1]:1' }),
      helmRelease({ chart: { spec: { chart: 'web', sourceRef } } }),
    ].join('---\n'),
  })
  expect(await scan('. --render --quiet', { columns: 40 })).toMatchObject({
    code: 0,
    out: `Workloads: 0 judged, 3 not judged (3 releases of remote charts). To fetch the remote charts, if you trust their hosts, add: --chart-host "${HOST},[::1]:1"\n`,
  })
})

test('the printed option allows the hosts, and names the host of a redirect next', async () => {
  const { own, other, home } = await createWorld()
  own.redirect('/index.yaml', `${other.url}/index.yaml`)
  const { scan } = repositoryWith({ 'web.yaml': remote({ chart: 'web', repoURL: own.url }) })
  const advise = async (flags: string) => {
    const { out } = await scan(`. --render ${flags}`, { columns: 40, env: { HOME: home.at('.') } })
    return /^To fetch .* add: (.*)$/m.exec(out)?.[1] ?? ''
  }
  const first = await advise('')
  const second = await advise(first)
  expect([first, second]).toEqual([`--chart-host ${own.host}`, `--chart-host ${other.host}`])
  expect(await advise(`${first} ${second}`)).toBe('')
  expect(other.requests).not.toEqual([])
})

test('the advice to accept a gap says that it accepts the other new findings too', async () => {
  const folder = await accept(FILES)
  folder.write('green.yaml', remote({}, 'green'))
  folder.write('bad.yaml', bad('new'))
  const { report } = await folder.judge('. --render --baseline known.json')
  expect(report.notices.find(({ type }) => type === 'not-in-baseline')?.message).toContain(
    '--write-baseline, which also accepts every new finding',
  )
  expect((await folder.judge('. --render --write-baseline known.json')).code).toBe(0)
})
