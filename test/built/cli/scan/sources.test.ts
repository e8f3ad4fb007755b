import { symlinkSync, truncateSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { folderWith, piped } from '#test/cli/commands/scan/folder.ts'
import { bad, ENCODINGS, good, POLICY } from '#test/cli/commands/scan/samples.ts'

const [A, B, C] = ['a.yaml', 'app/b.YML', 'app/[c]/c.yaml'] as const
const TREE = {
  [A]: good('a'),
  [B]: good('b'),
  [C]: good('c'),
  'app/d.txt': good('d'),
  'app/.cache/e.yaml': good('e'),
  'node_modules/f.yaml': bad('f'),
  '.git/g.yaml': bad('g'),
}

describe('paths', () => {
  test.each([
    ['', [A, C, B]],
    ['./app/ @a.yaml', [C, B, A]],
    ['a.yaml app/../a.yaml .', [A, C, B]],
    ['app/d.txt app/.cache', ['app/d.txt', 'app/.cache/e.yaml']],
    [C, [C]],
    ['*.yaml', [A]],
    ['**/*.yaml', [A, C]],
    ['./app/*', [C, B]],
    ['a*/', [C, B]],
    ['@app/*.{txt,YML}', [B, 'app/d.txt']],
    ['*/.cache/*', ['app/.cache/e.yaml']],
    ['--exclude app/', [A]],
    ['--exclude ./app --exclude c.yaml', [A]],
    ['--exclude @app', [A]],
    ['--exclude rules --exclude /a.yaml', [C, B]],
    [`${A} ${B} --exclude app`, [A]],
    ['-p app', [A]],
    ['app -p .', [C, B]],
    ['a.yaml --old a.yaml --operation update', [A]],
  ])('"%s" scans %j', async (line, files) => {
    expect(await folderWith(TREE).report(line)).toMatchObject({ code: 0, files, faults: [] })
  })

  test.each([
    [{ '.countersignignore': '# comment\r\napp/*\r\n!b.YML\r\n' }, [A, B]],
    [{ '.countersignignore': '*.YML', 'app/.countersignignore': '!/b.YML\nc.yaml' }, [A, B]],
    [{ '.countersignignore': '/A.yaml\n/c.yaml' }, [A, C, B]],
  ])('with %j a scan reads %j', async (ignored, files) => {
    expect(await folderWith({ ...TREE, ...ignored }).report('')).toMatchObject({ files })
  })

  test.each(['app', 'app/**'])('"%s" follows links, once and never in a circle', async (line) => {
    const { report } = folderWith({
      'app/z.yaml': good('z'),
      'base/y.yaml': good('base'),
      [A]: bad(),
    })
    const links = {
      'a.yaml': 'z.yaml',
      base: '../base',
      'base/back': '../app',
      self: '.',
      up: '..',
      '.#z.yaml': 'nobody',
    }
    for (const [name, target] of Object.entries(links)) symlinkSync(target, `app/${name}`)
    expect(await report(line)).toMatchObject({ code: 0, files: ['app/z.yaml', 'app/base/y.yaml'] })
  })

  test('a large file is read from its start to its end', async () => {
    const text = good().replace('metadata', `#${'x'.repeat(2 ** 20)}\nmetadata`)
    expect(await folderWith({ [A]: text }).report('')).toMatchObject({ code: 0 })
  })

  test.each(ENCODINGS)('%s is read', async (_, encode) => {
    expect(await folderWith({ [A]: encode(bad()) }).report('')).toMatchObject({ code: 1 })
  })
})

describe('input that cannot be used', () => {
  test.each([
    ['gone.yaml', 'cannot read gone.yaml: no such file or folder'],
    ['-p gone', 'cannot read gone: no such file or folder'],
    ['gone.yaml --exclude gone.yaml', 'cannot read gone.yaml: no such file or folder'],
    ['**/*.yml', '**/*.yml matches no file'],
    ['gone/*.yaml', 'gone/*.yaml matches no file'],
    ['docs', 'docs has no .yaml, .yml or .json file'],
    ['latin.yaml', 'cannot read latin.yaml: is not UTF-8 text'],
    ['loop.yaml', 'cannot read loop.yaml: too many levels of symbolic links'],
    ['huge.yaml', 'cannot read huge.yaml: one scan reads at most 400 MiB'],
    ['-p empty.yaml', 'empty.yaml is empty'],
    ['-', 'STDIN is empty'],
    ['.deploy', expect.stringContaining('not a Kubernetes object')],
    [
      'stray.yaml',
      expect.stringMatching(/^not a Kubernetes object.*--exclude.*countersignignore$/),
    ],
  ])('"%s" is an error, and the rest is still judged', async (line, fault) => {
    const { report } = folderWith({
      [A]: good(),
      'docs/notes.txt': '',
      'latin.yaml': Buffer.from(good(), 'latin1'),
      'huge.yaml': '',
      '.deploy/a.yaml': 'kind: Pod',
      'empty.yaml': '\n',
      'stray.yaml': 'colour: red',
    })
    symlinkSync('loop.yaml', 'loop.yaml')
    truncateSync('huge.yaml', MAX_SCAN_BYTES)
    expect(await report(`${A} ${line}`)).toMatchObject({
      code: 2,
      faults: [fault],
      files: expect.arrayContaining([A]),
    })
  })

  test.each(['', `${A} web/templates/a.yaml`])('in "%s" a chart is unknown', async (line) => {
    const { report } = folderWith({
      [A]: good(),
      'web/Chart.yaml': 'apiVersion: v2',
      'web/templates/a.yaml': '{{ if }}',
      'web/charts/db/Chart.yaml': 'apiVersion: v2',
      'web/charts/db/templates/a.yaml': '{{ if }}',
      'templates/plain.yaml': good('plain'),
    })
    expect(await report(line)).toMatchObject({ code: 2, faults: [] })
    const fault = expect.stringContaining('"helm template web"')
    expect(await report(`${A} --old web`)).toMatchObject({ code: 2, faults: [fault] })
    expect(await report(`${line} --exclude web/**/templates`)).toMatchObject({ code: 0 })
  })
})

describe('files that are no manifests', () => {
  const TOOLS = {
    '.github/workflows/ci.yaml': 'on: push',
    'Chart.yaml': 'apiVersion: v2\nname: web',
    'kustomization.yaml': 'apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization',
    'package.json': '{}',
    'values-prod.yaml': 'extra:\n  apiVersion: v1\n  kind: Pod',
  }

  test.each(['', `${A} ${Object.keys(TOOLS).join(' ')}`])(
    '"%s" tells them in one notice',
    async (line) => {
      expect(await folderWith({ ...TOOLS, [A]: good() }).report(line)).toMatchObject({
        code: 0,
        files: [A],
        reported: [expect.stringMatching(/^skipped \.github.*package\.json/)],
      })
    },
  )

  test.each([
    ['values.yaml', `# values\n---\n${bad()}`],
    ['kustomization.yaml', `${TOOLS['kustomization.yaml']}\n---\n${bad()}`],
    ['values.yaml', bad().replace('kind', 'knid')],
    ['.rendered.yaml', '{apiVersion: v1, kind: ConfigMap}'],
    ['compose.json', '{"apiVersion": "v1", "kind": "ConfigMap"}'],
    ['compose.json', '[{"apiVersion": "v1", "kind": "ConfigMap"}]'],
    ['values.yaml', `%YAML 1.1\n--- !!map\n${bad()}`],
    ['values.yaml', `${bad()}\t[`],
  ])('%s is scanned if it holds %j', async (name, text) => {
    expect(await folderWith({ [name]: text }).report('')).toMatchObject({ files: [name] })
  })

  const STRAY: [string, string][] = [
    ['a dashboard', '{"panels": [{"kind": "Graph", "spec": {}}]}'],
    ['a table of tests', '[{"name": "a", "object": {"apiVersion": "v1"}}, 1, null]'],
    ['a playbook', '- hosts: all\n  tasks:\n    - kind: Pod'],
    ['settings with a tag', 'key: !env KEY'],
    ['a pipeline', 'kind: pipeline\nsteps: []'],
  ]
  test.each(STRAY)(
    '%s is skipped in a folder or a library, but not if it is named',
    async (_, text) => {
      const library = POLICY.replace('name: immutable', 'name: other')
      const { report } = folderWith({
        [B]: good(),
        'app/x.yaml': text,
        'lib/p.yaml': library,
        'lib/x.yaml': text,
      })
      expect(await report('app --library lib')).toMatchObject({
        code: 0,
        reported: expect.arrayContaining([
          'skipped lib/x.yaml (not manifests)',
          'skipped app/x.yaml (not manifests)',
        ]),
      })
      expect(await report('app app/x.yaml')).toMatchObject({ code: 2 })
    },
  )

  test.each([
    'apiVersion: skaffold/v3\nkind: Config\nmetadata: {name: a}',
    'kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4',
    'apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n---\napiVersion: kubelet.config.k8s.io/v1beta1',
    'machine: {}\n---\napiVersion: v1alpha1\nkind: HostnameConfig',
    'apiVersion: builtin\nkind: LabelTransformer\nmetadata: {name: a}',
    'apiVersion: v1\nkind: Config\nclusters: []',
    'apiVersion: v1\nentries: {}\ngenerated: today',
    'apiVersion: install.istio.io/v1alpha1\nkind: IstioOperator\nspec: {}',
    'apiVersion: controller-runtime.sigs.k8s.io/v1alpha1\nkind: ControllerManagerConfig',
    'apiVersion: ""\ngenerated: today\nrepositories: []',
    'apiVersion: 1\ndatasources: []',
    'apiVersion: tool.example.com/v1\nkind: Config\nverbose: true',
  ])('%j never reaches a cluster, whatever its file is called', async (text) => {
    expect(await folderWith({ [A]: good(), 'x.yaml': text }).report(`${A} x.yaml`)).toMatchObject({
      code: 0,
      files: [A],
    })
  })

  test.each([
    'apiVersion: v1',
    'apiVersion: v1\ndata: {}\nimmutable: true',
    'apiVersion: v1\nknid: Secret\ntype: Opaque',
    'apiVersoin: v1\nknid: Pod',
    'kind: Pod',
    'metadata:\n  name: a',
    'metdata:\n  name: a',
    'spec: [',
    '  colour: red\nkind: Pod',
    '- apiVersion: v1\n  kind: Pod',
    '{"apiVersion": "v1", "kind": "Pod", ',
    'apiVersion: v1beta1\nkind: Pod\nmetadata: {name: a}',
    'apiVersion: skaffold/v3\n---\nkind: Pod',
    `${good('b')}\n---\ncolour: red`,
  ])('%j may be a damaged manifest, and is an error in a folder too', async (text) => {
    expect(await folderWith({ [A]: good(), 'x.yaml': text }).report('')).toMatchObject({
      code: 2,
      files: [A, 'x.yaml'],
    })
  })

  test.each(['package.json', '.'])('with nothing else, "%s" ends with 2', async (line) => {
    expect(await folderWith(TOOLS).scan(line)).toMatchObject({ code: 2 })
  })

  test.each([
    'apiVersion: cert-manager.io/v1\nkind: Certificate\nspec: {}',
    'apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingWebhookConfiguration',
  ])('%j has lost its metadata, and fails', async (text) => {
    expect(await folderWith({ [A]: good(), 'x.yaml': text }).report('')).toMatchObject({ code: 1 })
  })

  test.each([
    ["Go's vendor folder is skipped", 'vendor', 'modules.txt', '.', 0],
    ["Composer's vendor folder is skipped", 'vendor', 'composer/installed.json', '.', 0],
    ['a Python environment is skipped', 'venv', 'pyvenv.cfg', '.', 0],
    ['any other vendor folder is scanned', 'vendor', 'README', '.', 1],
    ["Go's vendor folder is scanned if it is named", 'vendor', 'modules.txt', 'vendor', 1],
  ])('%s', async (_, folder, mark, line, code) => {
    const files = { [A]: good('b'), [`${folder}/${mark}`]: '', [`${folder}/x.yaml`]: bad() }
    const reported = expect.arrayContaining(
      code === 0 ? [expect.stringContaining(`${folder} (hidden or installed)`)] : [],
    )
    expect(await folderWith(files).report(line)).toMatchObject({ code, reported })
  })

  test('a manifest with a second extension is told', async () => {
    expect(await folderWith({ [B]: good(), 'app/a.yaml.txt': bad() }).report('app')).toMatchObject({
      reported: ['skipped app/a.yaml.txt (not .yaml, .yml or .json)'],
    })
  })

  test('a library and old versions are not judged', async () => {
    const library = POLICY.replace('name: immutable', 'name: other')
    const { report } = folderWith({ [A]: good(), 'old/a.yaml': bad(), 'lib.yaml': library })
    expect(await report('--old old --library lib.yaml')).toMatchObject({ code: 0, files: [A] })
  })

  test("a project's own files are not judged", async () => {
    const { report, run } = folderWith({ [A]: good() })
    await run('init .')
    expect(await report('--config countersign.yaml')).toMatchObject({ files: [A], faults: [] })
  })
})

describe('standard input', () => {
  test.each([
    ['-', ['STDIN']],
    ['', ['STDIN']],
    ['a.yaml /dev/stdin', [A, 'STDIN']],
    ['.', [A]],
    ['-p -', [A]],
  ])('after a pipe, "%s" scans %j', async (line, files) => {
    const io = piped(good('piped').slice(0, 20), good('piped').slice(20))
    expect(await folderWith({ [A]: good() }).report(line, io)).toMatchObject({ code: 0, files })
  })

  test('an empty pipe leads to the working folder, and that is said', async () => {
    const err = expect.stringContaining('standard input is empty')
    expect(await folderWith({ [A]: good() }).report('', piped())).toMatchObject({ files: [A], err })
  })
})
