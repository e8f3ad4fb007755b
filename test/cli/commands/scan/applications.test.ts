import { symlinkSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { type Files, scratch } from '../simulate/scratch.ts'
import { FOLDERS, LOCKED, POD } from './applications-setup.ts'
import { chartIn } from './charts.ts'
import { fluxKustomization, repositoryWith } from './kustomizations.ts'
import {
  application,
  applicationSet,
  fluxSource,
  helmRelease,
  REPO_URL,
  summarize,
} from './releases.ts'
import { bad } from './samples.ts'

const UNAPPLIED = ['default/one fail', 'default/two pass']
const remote = (url: string) => ({ '.git/config': `[remote "origin"]\n\turl = ${url}\n` })
const git = (more: object) => ({ git: { repoURL: REPO_URL, ...more } })
const DIRECTORIES = git({ directories: [{ path: 'apps/*' }] })
const LIST = { list: { elements: [{ env: 'dev' }, { env: 'prod' }] } }
describe('plain folders that Argo CD applies', () => {
  test.each<[string, string, string[], Files?]>([
    [
      'get the namespace of the destination',
      application({ path: 'apps/a' }),
      ['default/two pass', 'shop/one fail'],
    ],
    [
      'have no subfolders by default',
      application({ path: 'apps' }),
      [...UNAPPLIED, 'missing-path'],
    ],
    [
      'follow recurse, include and exclude',
      application({
        path: 'apps',
        directory: { recurse: true, include: '*.{yaml,yml}', exclude: 'a/*' },
      }),
      ['default/one fail', 'shop/two pass'],
    ],
    [
      'may be hidden',
      application({ path: '.c' }),
      [...UNAPPLIED, 'shop/three fail'],
      { '.c/map.yaml': bad('three') },
    ],
    [
      'may hold their own Application',
      application({ path: '.', directory: { recurse: true } }),
      ['shop/one fail', 'shop/two pass'],
      remote('git@git.example.com:team/shop'),
    ],
    [
      'are those of a fork',
      application({ path: 'apps/a' }),
      ['default/two pass', 'shop/one fail'],
      remote('https://git.example.com/me/shop'),
    ],
    [
      'are not those of another repository',
      application({ path: 'apps/a' }),
      [...UNAPPLIED, 'other-repository'],
      remote('https://git.example.com/team/other'),
    ],
    [
      'are unknown if this repository lacks them',
      application({ path: 'gone' }),
      [...UNAPPLIED, 'not-rendered'],
      remote(REPO_URL),
    ],
    [
      'are not judged for a plugin',
      application({ path: 'apps/a', plugin: {} }),
      [...UNAPPLIED, 'unsupported-source'],
    ],
    [
      'are not judged for Jsonnet',
      application({ path: 'c' }),
      [...UNAPPLIED, 'unsupported-source'],
      { 'c/main.jsonnet': '{}' },
    ],
    [
      'may hold a Flux Kustomization that is not built',
      application({ path: '.c' }),
      [...UNAPPLIED, 'other-repository'],
      { '.c/flux.yaml': fluxKustomization({ path: 'gone' }) },
    ],
    [
      'come from a list',
      applicationSet(LIST, '{{ env }}', 'apps/a'),
      ['default/two pass', 'dev/one fail', 'prod/one fail'],
    ],
    [
      'come from a list with a selector',
      applicationSet({ ...LIST, selector: { matchLabels: { env: 'dev' } } }, '{{env}}', 'apps/a'),
      ['default/two pass', 'dev/one fail'],
    ],
    [
      'come from directories',
      applicationSet(DIRECTORIES, '{{path[0]}}-{{path.basename}}', '{{path}}'),
      ['apps-a/one fail', 'apps-b/two pass'],
    ],
    [
      'come from directories that are not excluded',
      applicationSet(
        git({ directories: [{ path: 'apps/a', exclude: true }, { path: 'apps/*' }] }),
        '{{ .path.basename }}',
        '{{.path.path}}',
        { goTemplate: true },
      ),
      ['b/two pass', 'default/one fail'],
    ],
    [
      'come from files',
      applicationSet(
        git({ files: [{ path: 'apps/**/config.json' }] }),
        '{{team.name}}',
        '{{path}}',
      ),
      ['default/two pass', 'sales/one fail'],
      { 'apps/a/config.json': '{"team":{"name":"sales"}}' },
    ],
    [
      'come from a matrix',
      applicationSet({ matrix: { generators: [LIST, DIRECTORIES] } }, '{{env}}', '{{path}}'),
      ['dev/one fail', 'dev/two pass', 'prod/one fail', 'prod/two pass'],
    ],
    [
      'are not known for a generator that asks a cluster',
      applicationSet({ clusters: {} }, '{{name}}', 'apps/a'),
      [...UNAPPLIED, 'unsupported-source'],
    ],
  ])('%s', async (_, release, expected, more) => {
    const repository = repositoryWith({ ...FOLDERS, 'release.yaml': release, ...more })
    expect(summarize((await repository.judge('. --render')).report)).toEqual(expected)
  })

  test.each([{ path: 'apps/b' }, { chart: 'remote' }])(
    'meet the labels that an Application of %j gives their Namespace',
    async (source) => {
      const syncOptions = ['CreateNamespace=true']
      const { report, said } = await repositoryWith({
        ...FOLDERS,
        'app/pod.yaml': POD,
        'a.yaml': application({ path: 'app' }, { syncPolicy: { syncOptions } }),
        'b.yaml': application(
          source,
          { syncPolicy: { syncOptions, managedNamespaceMetadata: LOCKED } },
          'red',
        ),
      }).judge('. --render --complete --skip-kind Application')
      expect(report.faults).toEqual([])
      expect(said).toContain('violates PodSecurity')
    },
  )
})

describe('a release of a stranger', () => {
  test.each([
    [
      'a values file above the repository',
      application({ path: 'web', helm: { valueFiles: ['../../a.yaml'] } }),
      'is outside the repository',
    ],
    [
      'a values file in .git',
      application({ path: 'web', helm: { valueFiles: ['/.git/config'] } }),
      'is in .git',
    ],
    [
      'a values file behind a link',
      application({ path: 'web', helm: { valueFiles: ['../out/a.yaml'] } }),
      'link that leaves',
    ],
    ['a folder behind a link', application({ path: 'out' }), 'link that leaves'],
    [
      'a second file in a parameter',
      application({
        path: 'web',
        helm: { fileParameters: [{ name: 'a=/a,b', path: 'values.yaml' }] },
      }),
      'is not the name of a value',
    ],
    [
      'a remote component',
      application({ path: 'base', kustomize: { components: ['https://git.example.com/a'] } }),
      'is remote',
    ],
    [
      'files of a generator behind a link',
      applicationSet(git({ files: [{ path: 'out/*.yaml' }] }), 'a', 'web'),
      'link that leaves',
    ],
  ])('cannot read %s', async (_, release, why) => {
    const repository = repositoryWith({
      ...chartIn('web'),
      'base/kustomization.yaml': 'resources: []',
      'release.yaml': release,
    })
    symlinkSync(scratch({ 'a.yaml': bad() }).at('.'), repository.at('out'))
    const { code, said, report } = await repository.judge('release.yaml --render')
    expect([code, summarize(report)]).toEqual([2, ['not-rendered']])
    expect(said).toContain(why)
  })

  test.each([
    ['', 0],
    [' --complete --skip-kind OCIRepository', 2],
  ])('with a host that is not listed, "--render%s" ends with %d', async (option, expected) => {
    const { code, said } = await repositoryWith({
      'release.yaml': helmRelease({ chartRef: { kind: 'OCIRepository', name: 'charts' } }),
      'source.yaml': fluxSource('OCIRepository', { url: 'oci://charts.example.com/web' }),
    }).judge(`. --render${option}`)
    expect(code).toBe(expected)
    expect(said).toContain('--chart-host charts.example.com')
  })
})
