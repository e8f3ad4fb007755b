import { symlinkSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { type Files, scratch } from '../simulate/scratch.ts'
import { FOLDERS, git, LIST, remote, UNAPPLIED } from './applications-setup.ts'
import { chartIn } from './charts.ts'
import { repositoryWith } from './kustomizations.ts'
import {
  application,
  applicationSet,
  fluxSource,
  helmRelease,
  REPO_URL,
  summarize,
} from './releases.ts'
import { bad } from './samples.ts'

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
      'come from a list',
      applicationSet(LIST, '{{ env }}', 'apps/a'),
      ['default/two pass', 'dev/one fail', 'prod/one fail'],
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
