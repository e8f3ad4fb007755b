import { mkdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import type { Files } from '../simulate/scratch.ts'
import { FOLDERS, LOCKED, POD } from './applications-setup.ts'
import { repositoryWith } from './kustomizations.ts'
import { application, applicationSet, manifest, summarize } from './releases.ts'
import { good } from './samples.ts'

describe('plain folders that Argo CD applies', () => {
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
