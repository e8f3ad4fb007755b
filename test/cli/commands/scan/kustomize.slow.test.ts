import { readFileSync, symlinkSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { type Files, scratch } from '../simulate/scratch.ts'
import { piped } from './folder.ts'
import { fluxKustomization, repositoryWith } from './kustomizations.ts'
import { K, PATCHED, UNKNOWN } from './kustomize-setup.ts'
import { bad, good } from './samples.ts'

describe('without --render', () => {
  test.each<[string, Files, string, string[]]>([
    ['what a patch changes is unknown', PATCHED, 'app', [UNKNOWN]],
    [
      'a patch in the syntax that kustomize 5 dropped is not judged',
      { ...PATCHED, [K]: 'resources: [map.yaml]\npatches: [edit.yaml]' },
      'app',
      [UNKNOWN],
    ],
    ['a patch that is named by itself is not judged', PATCHED, 'app/edit.yaml', [UNKNOWN]],
    ['a patched file that is named by itself is unknown', PATCHED, 'app/map.yaml', [UNKNOWN]],
    [
      'a second document does not hide a kustomization',
      { ...PATCHED, [K]: `${PATCHED[K]}\n---\n${good('more')}` },
      'app',
      [`more pass ${K}:5:1`, UNKNOWN],
    ],
    [
      'files that are only listed are judged',
      { [K]: 'resources: [map.yaml]\npatches: []', 'app/map.yaml': bad() },
      'app',
      ['app fail app/map.yaml:5:1'],
    ],
    [
      'a listed file that the scan does not read is unknown',
      { [K]: 'resources: [map.txt]', 'app/map.txt': bad() },
      'app',
      [UNKNOWN],
    ],
    [
      'a remote base is unknown, and the files beside it are judged',
      { [K]: 'resources: [map.yaml, github.com/a/b]', 'app/map.yaml': good() },
      'app',
      ['app pass app/map.yaml:2:1', UNKNOWN],
    ],
    [
      'only the overlay is a root',
      { ...PATCHED, 'prod/Kustomization': 'resources: [../app]' },
      '.',
      ['prod unknown prod/Kustomization'],
    ],
    [
      'kustomizations that include each other are not lost',
      { [K]: 'resources: [../b]\nnamespace: a', 'b/kustomization.yml': 'resources: [../app]' },
      '.',
      [UNKNOWN],
    ],
    [
      'inputs of generators and transformers are no manifests',
      {
        [K]: 'configMapGenerator: [{ name: a, files: [a=a.yaml] }]\ntransformers: [t.yaml]\nhelmCharts: [{ valuesFile: v.yaml }]',
        'app/a.yaml': bad(),
        'app/t.yaml': 'apiVersion: builtin\nkind: HashTransformer',
        'app/v.yaml': bad(),
      },
      'app',
      [UNKNOWN],
    ],
    [
      'a Component and a patch that nothing uses are passed over',
      {
        'part/kustomization.yaml': 'kind: Component\npatches: [{ path: a.yaml }]',
        'part/a.yaml': bad(),
        [K]: 'resources: [map.yaml]',
        'app/map.yaml': good(),
        'app/old-patch.yaml': bad(),
      },
      '.',
      ['app pass app/map.yaml:2:1'],
    ],
    [
      'what Flux changes in a plain folder is unknown',
      {
        'flux.yaml': fluxKustomization({ path: './app', targetNamespace: 'shop' }),
        'app/map.yaml': good(),
      },
      '. --skip-kind Kustomization',
      ['app unknown app'],
    ],
  ])('%s', async (_, files, line, objects) => {
    const { report, ...result } = await repositoryWith(files).judge(line)
    expect(result.objects).toEqual(objects)
    if (objects.length === 1) expect(report.faults).toEqual([])
    if (objects.join().includes('unknown')) expect(result.code).toBe(2)
  })

  const flux = (path: string) => ({ 'flux.yaml': fluxKustomization({ path }) })
  const argo = (source: object) => ({
    'argo.yaml': JSON.stringify({
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'Application',
      metadata: { name: 'a' },
      spec: { source },
    }),
  })
  const OVERLAY = { 'dev/kustomization.yaml': 'resources: [../d/a.yaml]\nnamespace: a' }
  const INPUT = { [K]: 'configMapGenerator: [{ name: a, files: [../d/a.yaml] }]' }
  const LISTED = { 'd/kustomization.yaml': 'resources: [a.yaml]' }
  const BASE = { ...LISTED, 'dev/kustomization.yaml': 'resources: [../d]\nnamespace: a' }
  const DIRECTIVE = {
    [K]: 'resources: []',
    'app/a.yaml': `${bad()}data:\n  text: |\n    $patch: delete\n`,
  }
  const CHART = { 'd/Chart.yaml': 'apiVersion: v2\nname: a\nversion: 1.0.0' }

  test.each<[string, string, Files, boolean]>([
    ['that an overlay changes', 'd/a.yaml', OVERLAY, false],
    ['that an overlay changes and Flux applies', 'd/a.yaml', { ...OVERLAY, ...flux('d') }, true],
    ['that a generator reads and Flux applies', 'd/a.yaml', { ...INPUT, ...flux('./d') }, true],
    ['of a base', 'd/a.yaml', BASE, false],
    ['of a base that Argo CD applies', 'd/a.yaml', { ...BASE, ...argo({ path: 'd' }) }, true],
    ['of a base for a plugin', 'd/a.yaml', { ...BASE, ...argo({ path: 'd', plugin: {} }) }, false],
    ['in a hidden folder', 'd/.e/a.yaml', flux('other'), false],
    ['in a hidden folder below a path of Flux', 'd/.e/.f/a.yaml', flux('d'), true],
    ['in a hidden path of Flux', '.d/e/a.yaml', flux('.d/e'), true],
    ['in .github', '.github/a.yaml', flux('./'), false],
    ['in a folder of patches', 'app/patches/a.yaml', { [K]: 'resources: []' }, false],
    [
      'in a folder named patch-operator',
      'app/patch-operator/a.yaml',
      { [K]: 'resources: []' },
      true,
    ],
    ['that quotes a directive of a patch', 'app/a.yaml', DIRECTIVE, true],
    ['in the files of a chart without templates', 'd/files/a.yaml', CHART, true],
  ])('a manifest %s, %s, is judged as written or not', async (_, name, files, isJudged) => {
    const repository = repositoryWith({ [name]: bad(), 'z.yaml': good('z'), ...files })
    const { objects, report } = await repository.judge('.')
    expect(objects.includes(`app fail ${name}:5:1`)).toBe(isJudged)
    expect(report.faults).toEqual([])
  })

  test('a template that a kustomization lists is unknown', async () => {
    const { objects } = await repositoryWith({
      'lib/Chart.yaml': 'apiVersion: v2\nname: a\nversion: 1.0.0\ntype: library',
      'lib/templates/a.yaml': bad(),
      [K]: 'resources: [../lib/templates/a.yaml]',
    }).judge('.')
    expect(objects).toEqual([UNKNOWN])
  })

  test('the finding names the command, and a notice names the files', async () => {
    const { said } = await repositoryWith(PATCHED).judge('app')
    expect(said).toMatch(/--render.*"kustomize build app \| countersign scan - --policies rules"/)
    expect(said).toMatch(/app\/edit\.yaml \(patches.*app\/map\.yaml \(changed by/)
  })

  test('a kustomization in a pipe is an error', async () => {
    const text = 'apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n---\n'
    expect(await repositoryWith({}).report('-', piped(text + good()))).toMatchObject({
      code: 2,
      faults: [expect.stringContaining('a kustomization is not a manifest')],
    })
  })

  test('--fix leaves a patch alone', async () => {
    const repository = repositoryWith(PATCHED)
    await repository.scan('app --fix')
    expect(repository.read('app/edit.yaml')).toBe(bad())
  })
})

describe('a link among plain files', () => {
  test.each([
    ['to a file outside', '.', (outside: string) => `${outside}/a.yaml`],
    ['to a folder outside', '.', (outside: string) => outside],
    ['that is named by itself', 'link.yaml z.yaml', (outside: string) => `${outside}/a.yaml`],
    ['into .git', '.', () => '.git/a.yaml'],
  ])('%s is neither read nor fixed under --render', async (_, line, toTarget) => {
    const outside = scratch({ 'a.yaml': bad('secret') })
    const repository = repositoryWith({ 'z.yaml': good('z'), '.git/a.yaml': bad('secret') })
    symlinkSync(toTarget(outside.at('.')), repository.at('link.yaml'))
    const { code, objects, said } = await repository.judge(`${line} --render --fix`)
    expect({ code, objects }).toEqual({ code: 2, objects: ['z pass z.yaml:2:1'] })
    expect(said).toContain('cannot read link.yaml: it is behind a link that leaves the repository')
    expect(readFileSync(outside.at('a.yaml'), 'utf8')).toBe(bad('secret'))
  })
})
