import { describe, expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import type { Files } from '../simulate/scratch.ts'
import { piped } from './folder.ts'
import { fluxKustomization, repositoryWith } from './kustomizations.ts'
import {
  application,
  applicationSet,
  fluxSource,
  helmRelease,
  manifest,
  REPO_URL,
} from './releases.ts'
import { good } from './samples.ts'

const OTHER_URL = 'https://git.example.com/payments/ledger.git'
const REMOTE = `[remote "origin"]\n\turl = ${REPO_URL}\n`
const OWN = { '.git/config': REMOTE, 'deploy/map.yaml': good() }

async function listReasons(files: Files, line: string): Promise<string[]> {
  const { report } = await repositoryWith({ ...OWN, ...files }).judge(line)
  expect(report.faults).toEqual([])
  return report.coverage.reasons.flatMap(({ reason, count }) => Array(count).fill(reason))
}

const team = (path: string, kind = 'GitRepository') => ({
  'flux.yaml': fluxKustomization({ path, sourceRef: { kind, name: 'team' } }),
})
const source = (url: string, more = {}, namespace = 'flux-system') =>
  fluxSource('GitRepository', { url, ...more }, `${namespace}/team`)

describe.each(['', '--render'])('a scan with the options "%s"', (options) => {
  testVariants<[string, Files, string[], string?]>(
    [
      ['its own repository', { ...team('deploy'), 's.yaml': source(REPO_URL) }, []],
      [
        'another repository',
        { ...team('deploy'), 's.yaml': source(OTHER_URL) },
        ['other-repository'],
      ],
      [
        'another repository that --policies names',
        { ...team('deploy'), 'rules/s.yaml': source(OTHER_URL) },
        ['other-repository'],
      ],
      [
        'a source whose name another namespace has too',
        { ...team('deploy'), 's.yaml': source(REPO_URL), 't.yaml': source(OTHER_URL, {}, 'shop') },
        [],
      ],
      [
        'a source that is another repository in one cluster',
        { ...team('deploy'), 's.yaml': source(REPO_URL), 't.yaml': source(OTHER_URL) },
        ['other-repository'],
      ],
      [
        'a folder into which its source includes another repository',
        {
          ...team('deploy'),
          's.yaml': source(REPO_URL, {
            include: [{ repository: { name: 'a' }, toPath: 'deploy/a' }],
          }),
        },
        ['other-repository'],
      ],
      ['an artifact', team('deploy', 'OCIRepository'), ['unsupported-source']],
      ['a mistyped path', { ...team('deplyo'), 's.yaml': source(REPO_URL) }, ['missing-path']],
      [
        'a folder that is scanned in part',
        { 'flux.yaml': fluxKustomization({ path: 'deploy' }), 'deploy/more/b.yaml': good('b') },
        ['other-repository'],
        'flux.yaml deploy/map.yaml',
      ],
      [
        'a folder whose kustomization is excluded',
        {
          'flux.yaml': fluxKustomization({ path: 'deploy' }),
          'deploy/kustomization.yaml': 'resources: [map.yaml]',
        },
        ['other-repository'],
        '. --exclude kustomization.yaml',
      ],
    ],
    oneIn(3),
  )('counts a Flux Kustomization of %s', async (_, files, expected, paths = '.') => {
    expect(await listReasons(files, `${paths} ${options}`.trim())).toEqual(expected)
  })

  test('reads the remotes of a linked worktree', async () => {
    const { report } = await repositoryWith({
      '.git/config': REMOTE,
      '.git/worktrees/a/commondir': '../..\n',
      'a/.git': 'gitdir: ../.git/worktrees/a\n',
      'a/deploy/map.yaml': good(),
      'a/flux.yaml': team('deploy')['flux.yaml'],
      'a/source.yaml': source(OTHER_URL),
    }).judge(`a ${options}`.trim())
    expect(report.coverage.reasons).toEqual([{ reason: 'other-repository', count: 1 }])
  })

  test('counts a piped Flux Kustomization', async () => {
    const input = piped(`${good()}---\n${fluxKustomization({ path: 'deploy' })}`)
    const { out } = await repositoryWith(OWN).scan(`- ${options}`.trim(), input)
    expect(out).toContain('0 judged, 1 not judged')
  })

  testVariants(
    [
      [
        'set.yaml',
        manifest('fluxcd.controlplane.io/v1', 'ResourceSet', 'a/b', {
          spec: { resourcesTemplate: helmRelease({}) },
        }),
      ],
      [
        'repo.yaml',
        manifest('fleet.cattle.io/v1alpha1', 'GitRepo', 'a/b', { spec: { repo: OTHER_URL } }),
      ],
      ['template.yaml', manifest('template.openshift.io/v1', 'Template', 'a/b', { objects: [] })],
      ['app.yaml', manifest('kappctrl.k14s.io/v1alpha1', 'App', 'a/b', { spec: {} })],
      ['web/fleet.yaml', 'helm:\n  chart: web\n'],
      ['helmfile.yaml', 'releases:\n  - name: web\n    chart: a/web\n'],
      ['helmfile.yaml.gotmpl', '{{ readFile "a" }}\n'],
      ['helmfile.d/web.yaml', 'bases: [../a.yaml]\n'],
      ['releases/web.yaml', 'releases:\n  - chart: a/web\n'],
      ['cdk8s.yaml', 'language: typescript\n'],
    ],
    oneIn(3),
  )(
    'counts what %s installs as not judged, and as unknown under --complete',
    async (name, text) => {
      const repository = repositoryWith({ ...OWN, [name]: text })
      const { code, report } = await repository.judge(`. ${options}`.trim())
      expect([code, report.coverage.reasons]).toEqual([
        0,
        [{ reason: 'unsupported-source', count: 1 }],
      ])
      const notice = report.notices.find(({ type }) => type === 'not-judged')
      expect(notice?.place?.file).toBe(name)
      const complete = await repository.judge(`. --complete ${options}`.trim())
      expect(complete.objects.join()).toContain(`unknown ${name}`)
    },
  )
})

test.each<[string, Files, string[], string?]>([
  ['a fleet.yaml of another program', { 'fleet.yaml': 'clusters: []\n' }, []],
  ['an excluded helmfile', { 'helmfile.yaml.gotmpl': 'a' }, [], '. --exclude helmfile.*'],
  [
    'a release within another object',
    {
      'a.yaml': manifest('kubernetes.crossplane.io/v1alpha2', 'Object', 'a', {
        spec: { forProvider: { manifest: JSON.parse(fluxKustomization({})) } },
      }),
    },
    ['operator'],
  ],
])('the coverage is right for %s', async (_, files, expected, line = '.') => {
  expect(await listReasons(files, line)).toEqual(expected)
})

const folders = (...paths: string[]) => ({
  git: { repoURL: REPO_URL, directories: paths.map((path) => ({ path })) },
})
const forEach = (generator: object) => ({
  matrix: { generators: [{ list: { elements: [{ a: 'deploy' }, { a: 'gone' }] } }, generator] },
})
const set = (generator: object, path = '{{path}}') => applicationSet(generator, 'a', path)

testVariants<[string, string, string[]]>(
  [
    ['an Application', application({ path: 'deplyo' }), ['not-rendered']],
    ['an include', application({ path: 'deploy', directory: { include: 'a*' } }), ['missing-path']],
    ['a template', set(folders('deploy'), 'a/{{path}}'), ['not-rendered']],
    ['a git generator', set(folders('deplyo/*')), ['missing-path']],
    ['one of two patterns', set(folders('deploy', 'deplyo')), ['missing-path']],
    ['a matrix', set(forEach(folders('deplyo'))), ['missing-path']],
    ['a matrix, unless other rows have it', set(forEach(folders('{{a}}'))), []],
    ['a HelmRelease', helmRelease({}), ['not-rendered']],
  ],
  oneIn(3),
)('a mistyped path is not judged in %s', async (_, release, expected) => {
  expect(await listReasons({ 'release.yaml': release }, '. --render')).toEqual(expected)
  expect(await listReasons({ 'release.yaml': release }, '.')).toEqual(['no-render'])
})

const HELMFILE = { 'helmfile.yaml': 'releases: []\n' }

test('a baseline accepts what another tool installs, but not one more such file', async () => {
  const repository = repositoryWith({ ...OWN, ...HELMFILE, 'more/fleet.yaml': 'helm: {}\n' })
  await repository.scan('. --exclude more --write-baseline known.json')
  expect((await repository.judge('. --exclude more --baseline known.json --strict')).code).toBe(0)
  const { code, said } = await repository.judge('. --baseline known.json')
  expect(code).not.toBe(0)
  expect(said).toContain('more/fleet.yaml is not judged, and the baseline does not list this gap')
})

test('a scan of nothing but a helmfile does not pass', async () => {
  const { code, said } = await repositoryWith(HELMFILE).judge('.')
  expect([code, said]).toEqual([2, expect.stringContaining('no objects were found')])
})

test.each([
  [
    'a Flux Kustomization',
    fluxKustomization({ path: 'deploy', sourceRef: undefined }),
    'sourceRef',
  ],
  ['one of a missing folder', fluxKustomization({ path: 'a', sourceRef: undefined }), 'sourceRef'],
  [
    'a HelmRelease',
    manifest('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'a/b', { spec: {} }),
    'source of a chart',
  ],
])(
  '%s without a source is not judged, and the notice says what it lacks',
  async (_, text, part) => {
    const { report } = await repositoryWith({ ...OWN, 'a.yaml': text }).judge('. --render')
    const notices = report.notices.filter(({ type }) => type === 'not-judged')
    expect(notices.map(({ message }) => message)).toEqual([expect.stringContaining(`no ${part}`)])
  },
)
