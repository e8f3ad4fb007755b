import { mkdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import type { Files } from '../simulate/scratch.ts'
import {
  DIRECTORIES,
  FOLDERS,
  git,
  LIST,
  LOCKED,
  POD,
  remote,
  UNAPPLIED,
} from './applications-setup.ts'
import { fluxKustomization, repositoryWith } from './kustomizations.ts'
import { application, applicationSet, manifest, summarize } from './releases.ts'
import { bad, good } from './samples.ts'

describe('plain folders that Argo CD applies', () => {
  test.each<[string, string, string[], Files?]>([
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
      'come from a list with a selector',
      applicationSet({ ...LIST, selector: { matchLabels: { env: 'dev' } } }, '{{env}}', 'apps/a'),
      ['default/two pass', 'dev/one fail'],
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
      'come from directories',
      applicationSet(DIRECTORIES, '{{path[0]}}-{{path.basename}}', '{{path}}'),
      ['apps-a/one fail', 'apps-b/two pass'],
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

  test.each<[string, Files]>([
    [
      'among the files',
      {
        'release.yaml': application({ path: 'app' }),
        'space.yaml': manifest('v1', 'Namespace', '', { metadata: { name: 'shop', ...LOCKED } }),
      },
    ],
    [
      'that Argo CD creates',
      {
        'release.yaml': application(
          { path: 'app' },
          {
            syncPolicy: { syncOptions: ['CreateNamespace=true'], managedNamespaceMetadata: LOCKED },
          },
        ),
      },
    ],
  ])('meet the Pod Security of a Namespace %s, whatever -n says', async (_, files) => {
    const { report, said } = await repositoryWith({ 'app/pod.yaml': POD, ...files }).judge(
      '. --render -n argocd',
    )
    expect(summarize(report)).toEqual(['shop/web fail'])
    expect(said).toContain('violates PodSecurity')
  })

  test.each([
    [application({ path: 'module' }), 'if it is a submodule'],
    [application({ path: 'apps' }), 'selects no file'],
    [applicationSet({ list: { elements: [] } }, 'a', '{{path}}'), 'generates no Application'],
  ])('get a notice if there is nothing to apply (%#)', async (release, notice) => {
    const repository = repositoryWith({ ...FOLDERS, 'release.yaml': release })
    mkdirSync(repository.at('module'))
    expect((await repository.judge('. --render')).said).toContain(notice)
  })

  test('match a baseline of the plain files, and can be fixed', async () => {
    const repository = repositoryWith({
      ...FOLDERS,
      'release.yaml': application({ path: 'apps/a' }),
    })
    await repository.judge('. --write-baseline old.json')
    const { code, said } = await repository.judge('. --render --baseline old.json')
    expect([code, said.includes('lists findings')]).toEqual([0, false])
    expect(said).toContain(
      `Application.argoproj.io argocd/blue in release.yaml ${SCAN_SAYS.noLongerHas}`,
    )
    expect((await repository.judge('. --render --fix')).code).toBe(0)
    expect(repository.read('apps/a/map.yaml')).toBe(good('one'))
  })
})
