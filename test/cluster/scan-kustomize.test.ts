// @module-tag full
import { once } from 'node:events'
import { existsSync, readdirSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  fluxKustomization,
  listLoaders,
  repositoryWith,
} from '#test/cli/commands/scan/kustomizations.ts'
import { application } from '#test/cli/commands/scan/releases.ts'
import { bad, good, policyOf } from '#test/cli/commands/scan/samples.ts'
import { type Files, scratch } from '#test/cli/commands/simulate/scratch.ts'
import { blocksOf, isProjectFile, readPage } from '#test/docs/pages.ts'
import { openTerminal } from '#test/docs/terminal.ts'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import { isMissing, SEARCH_PATH } from './parts/programs.ts'
import { Workspace } from './parts/workspace.ts'

/** A PATH with only this program. */
function pathWith(name: string): string {
  const folder = scratch({})
  const all = SEARCH_PATH.split(path.delimiter).map((each) => path.join(each, name))
  symlinkSync(all.find(existsSync) ?? name, folder.at(name))
  return folder.at('.')
}

const IGNORE = '# countersign-ignore immutable until=2999-01-01 It is edited by hand\n'
const variable = (name: string) => `\${${name}}`
const pod = (containers: string) =>
  `apiVersion: v1\nkind: Pod\nmetadata: { name: web }\nspec:\n  containers:\n${containers}`

const OVERLAYS = {
  'base/kustomization.yaml': 'resources: [maps.yaml]',
  'base/maps.yaml': [good('a'), bad('b'), good('c')].join('---\n'),
  'prod/kustomization.yaml': `resources: [../base]
namePrefix: prod-
namespace: prod
patches:
  - path: a.yaml
  - { target: { name: c }, patch: '[{ "op": "replace", "path": "/immutable", "value": false }]' }
configMapGenerator: [{ name: d, files: [d.yaml], options: { disableNameSuffixHash: true } }]`,
  'prod/a.yaml': bad('a'),
  'prod/d.yaml': 'any: [thing',
}

describe.skipIf(['kustomize', 'kubectl'].some(isMissing))('scan --render', () => {
  const render = (files: Files) => repositoryWith(files, pathWith('kustomize'))

  test("the guide's repository gives the result that the guide shows", async () => {
    const blocks = blocksOf(readPage('docs/guides/scan-repository.md'))
    const workspace = new Workspace()
    onTestFinished(() => workspace.close())
    const terminal = openTerminal(workspace, { NO_COLOR: '1' })
    const scans = blocks.filter(({ text }) => text.startsWith('countersign scan . '))
    expect(scans).toHaveLength(2)
    for (const scan of scans) {
      const saved = blocks.slice(0, blocks.indexOf(scan)).filter(isProjectFile)
      const files = saved.map(({ text }) => [/^# (\S+)/.exec(text)![1], text])
      workspace.write('.cwd', scratch(Object.fromEntries(files)).at('.'))
      await terminal.paste(scan, 1)
    }
  })

  test.each(['kustomize', 'kubectl'])('%s leads back to the line or the file', async (tool) => {
    const repository = repositoryWith(OVERLAYS, pathWith(tool))
    const before = readdirSync('.', { recursive: true })
    const { code, objects, report } = await repository.judge('. --render')
    expect(objects).toEqual([
      'prod-a fail prod/a.yaml:5:1',
      'prod-b fail base/maps.yaml:11:1',
      'prod-c fail base/maps.yaml',
      'prod-d fail prod/kustomization.yaml',
    ])
    expect([code, report.faults]).toEqual([1, []])
    expect(report.objects[0]?.renderedFrom).toEqual({
      type: 'kustomization',
      name: 'prod',
      file: 'prod/kustomization.yaml',
    })
    expect(readdirSync('.', { recursive: true })).toEqual(before)
  })

  test.each<[string, Files, string[]]>([
    [
      'the origin annotation is not judged',
      {
        'rules/policy.yaml': policyOf('!has(object.metadata.annotations)'),
        'app/kustomization.yaml': 'resources: [map.yaml]',
        'app/map.yaml': good(),
      },
      ['app pass app/map.yaml:2:1'],
    ],
    [
      'a container that a patch moves keeps its line',
      {
        'rules/policy.yaml': policyOf("object.spec.containers.all(c, c.image != 'bad')").replace(
          'configmaps',
          'pods',
        ),
        'app/kustomization.yaml': 'resources: [pod.yaml]\npatchesStrategicMerge: [more.yaml]',
        'app/pod.yaml': pod('    - name: a\n      image: bad\n'),
        'app/more.yaml': pod('    - name: b\n      image: good\n'),
      },
      ['web fail app/pod.yaml:7:7'],
    ],
    [
      'a comment covers its own object only',
      {
        'app/kustomization.yaml': 'resources: [maps.yaml]\nnameSuffix: -x',
        'app/maps.yaml': `${bad('a')}---\n${IGNORE}${bad('a-x')}---\n${IGNORE}${bad('b')}`,
      },
      ['a-x fail app/maps.yaml', 'a-x-x skip app/maps.yaml:12:1', 'b-x skip app/maps.yaml:19:1'],
    ],
    [
      'inline patches, transformer folders and files above the folder work',
      {
        'app/kustomization.yaml': `Resources: [../map.yaml]\ntransformers: [../t]\npatchesStrategicMerge: [${JSON.stringify(good())}]`,
        'map.yaml': bad(),
        't/kustomization.yaml': 'resources: [t.yaml]',
        't/t.yaml':
          'apiVersion: builtin\nkind: PrefixTransformer\nmetadata: { name: t }\nprefix: t-\nfieldSpecs: [{ path: metadata/name }]',
      },
      ['t-app pass map.yaml:2:1'],
    ],
    [
      'a failed build is unknown, and the others are judged',
      {
        'a/kustomization.yaml': 'resources: [../map.yaml, ../map.yaml]\nnamespace: a',
        'b/kustomization.yaml': 'resources: [../map.yaml]',
        'map.yaml': good(),
      },
      ['app pass map.yaml:2:1', 'a unknown a/kustomization.yaml'],
    ],
    [
      'a refused part does not hide the parts that are listed beside it',
      {
        'kustomization.yaml': 'resources: [a, b]',
        'a/kustomization.yaml': 'resources: [/elsewhere]',
        'b/kustomization.yaml': 'resources: [map.yaml]\nnamePrefix: b-',
        'b/map.yaml': bad(),
      },
      ['b-app fail b/map.yaml:5:1', '. unknown kustomization.yaml'],
    ],
    [
      'Flux adds its namespace, metadata and components to a plain folder',
      {
        'rules/policy.yaml': policyOf(
          "object.immutable && request.namespace == 'shop' && object.metadata.labels.team == 'a'",
        ),
        'flux.yaml': fluxKustomization({
          path: './app',
          targetNamespace: 'shop',
          components: ['../part'],
          commonMetadata: { labels: { team: 'a' } },
        }),
        'app/deep/map.yaml': bad(),
        'part/kustomization.yaml':
          'apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\npatches: [{ path: a.yaml }]',
        'part/a.yaml': good(),
      },
      ['app pass app/deep/map.yaml:2:1'],
    ],
    [
      'Flux fills in the variables that it has values for, unless an object opts out',
      {
        'flux.yaml': fluxKustomization({ path: 'app', postBuild: { substitute: { A: 'a' } } }),
        'app/a.yaml': bad(variable('A')),
        'app/b.yaml': good(variable('B:=b')),
        'app/c.yaml': good(
          `c\n  labels: { a: '${variable('A')}', kustomize.toolkit.fluxcd.io/substitute: disabled }`,
        ),
      },
      ['a fail app/a.yaml:5:1', 'b pass app/b.yaml:2:1', 'c fail app/c.yaml:5:3'],
    ],
    [
      'a variable that the cluster may define stays unknown',
      {
        'flux.yaml': fluxKustomization({
          path: 'app',
          postBuild: { substitute: { A: 'a' }, substituteFrom: [{ kind: 'Secret', name: 's' }] },
        }),
        'app/b.yaml': good(variable('B:=b')),
      },
      [`${variable('B:=b')} unknown app/b.yaml:4:3`],
    ],
    [
      'a Flux Kustomization counts as it is rendered',
      {
        'cluster/flux.yaml': fluxKustomization({ path: './app' }),
        'cluster/kustomization.yaml': 'resources: [flux.yaml]\npatches: [{ path: edit.yaml }]',
        'cluster/edit.yaml': fluxKustomization({ patches: [{ patch: bad() }] }),
        'app/kustomization.yaml': 'resources: [map.yaml]',
        'app/map.yaml': good(),
      },
      ['app fail app/map.yaml'],
    ],
  ])('%s', async (_, files, expected) => {
    const { objects, report } = await render(files).judge('. --render --skip-kind Kustomization')
    expect([objects, report.faults]).toEqual([expected, []])
  })

  test('a linked base is built from its real folder', async () => {
    const repository = render({
      'app/kustomization.yaml': 'resources: [link]',
      'deep/base/kustomization.yaml': 'resources: [../map.yaml]',
      'deep/map.yaml': bad(),
    })
    symlinkSync('../deep/base', repository.at('app/link'))
    expect((await repository.judge('. --render')).objects).toEqual(['app fail deep/map.yaml:5:1'])
  })

  test('a baseline of the plain files matches in every overlay, and a new one in its own', async () => {
    const repository = render({ 'base/map.yaml': bad() })
    await repository.judge('base --write-baseline old.json')
    repository.write('base/kustomization.yaml', 'resources: [map.yaml]')
    for (const name of ['a', 'b'])
      repository.write(`${name}/kustomization.yaml`, 'resources: [../base]\nnamePrefix: x-')
    await repository.judge('a b --render --write-baseline new.json')
    expect(repository.read('new.json').match(/"policy"/g)).toHaveLength(1)
    for (const baseline of ['old.json', 'new.json']) {
      const { code, report } = await repository.judge(
        `a b --render --strict --baseline ${baseline}`,
      )
      expect([code, report.counts.waived]).toEqual([0, 2])
    }
    await repository.judge('a --render --write-baseline a.json')
    const { code, report } = await repository.judge('a b --render --baseline a.json')
    expect([code, report.counts.waived, report.counts.fail]).toEqual([1, 1, 1])
  })

  test('--fix keeps accepting a release that a baseline lists for its kustomization', async () => {
    const source = { chart: 'agent', repoURL: 'https://127.0.0.1:1', targetRevision: '1.0.0' }
    const files = {
      'app/kustomization.yaml': 'resources: [agent.yaml]',
      'app/agent.yaml': application(source),
    }
    const { judge } = repositoryWith(files, SEARCH_PATH)
    await judge('. --render --write-baseline known.json')
    const { code, said } = await judge('. --render --baseline known.json --fix')
    expect(code, said).toBe(0)
  })

  test('--fix edits only what no kustomization changes', async () => {
    const repository = render({
      ...OVERLAYS,
      'plain/kustomization.yaml': 'resources: [map.yaml]',
      'plain/map.yaml': bad(),
    })
    const { code, said } = await repository.judge('. --render --fix')
    expect([code, repository.read('plain/map.yaml')]).toEqual([1, good()])
    for (const [name, text] of Object.entries(OVERLAYS)) expect(repository.read(name)).toBe(text)
    expect(said).toContain(SCAN_SAYS.renderedBy('prod'))
  })

  test('no field makes kustomize call a server, as it would without the guard', async () => {
    let calls = 0
    const server = createServer((_, response) => response.end(good(`call-${++calls}`)))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const workspace = new Workspace()
    onTestFinished(async () => {
      server.close()
      await workspace.close()
    })
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a.yaml`
    const repository = render({})
    for (const [index, [way, text, more]] of listLoaders(url).entries()) {
      const files = Object.entries({ '.git': '', 'app/kustomization.yaml': text, ...more })
      for (const [name, content] of files) repository.write(`${index}/${name}`, content)
      const { objects } = await repository.judge(`${index} --render`)
      expect(objects, way).toContain(`${index}/app unknown ${index}/app/kustomization.yaml`)
    }
    expect(calls).toBe(0)
    await workspace.run('kustomize', ['build', repository.at('0/app')])
    expect(calls).toBe(1)
  })
})
