import type { ScanReport } from '#shared/tools/scan/report.ts'
import { formatPlace } from '#shared/tools/scan/reports/common/format.ts'
import type { Files } from '../simulate/scratch.ts'
import { folderWith } from './folder.ts'

/** A repository with these files, scanned with the programs of a PATH. */
export function repositoryWith(files: Files, PATH = '') {
  const folder = folderWith({ '.git/config': '', ...files })

  /** Each object is `name verdict place`, where the place is that of its first finding. */
  async function judge(line: string, path = PATH, env = {}) {
    const { code, out, err } = await folder.scan(`${line} -o json`, { env: { PATH: path, ...env } })
    if (out === '') throw new Error(err)
    const report: ScanReport = JSON.parse(out)
    const objects = report.objects.map(
      ({ name, verdict, findings, place }) =>
        `${name} ${verdict} ${formatPlace(findings[0]?.place ?? place)}`,
    )
    const findings = report.objects.flatMap((each) => each.findings)
    const said = [...findings, ...report.faults, ...report.notices].map(({ message }) => message)
    return { code, objects, said: said.join('\n'), report }
  }
  return { ...folder, judge }
}

export function fluxKustomization(spec: object, name = 'apps'): string {
  return JSON.stringify({
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name, namespace: 'flux-system' },
    spec: { sourceRef: { kind: 'GitRepository', name: 'flux-system' }, ...spec },
  })
}

const builtin = (kind: string, fields: object) =>
  JSON.stringify({ apiVersion: 'builtin', kind, metadata: { name: 'a' }, ...fields })

const inline = (field: string, kind: string, fields: object) =>
  `${field}: [${JSON.stringify(builtin(kind, fields))}]`

/** Each way in which `app/kustomization.yaml` can make kustomize load a target. */
export function listLoaders(target: string): [way: string, text: string, more?: Files][] {
  const patcher = builtin('PatchTransformer', { path: target })
  return [
    ...['resources', 'bases', 'components', 'crds', 'configurations', 'patchesStrategicMerge']
      .concat('generators', 'transformers', 'validators', 'RESOURCES')
      .map((field): [string, string] => [field, `${field}: ["${target}"]`]),
    ...['patches', 'patchesJson6902', 'replacements'].map((field): [string, string] => [
      field,
      `${field}: [{ Path: "${target}" }]`,
    ]),
    ['openapi', `openapi: { path: "${target}" }`],
    ['files', `configMapGenerator: [{ name: a, files: ["${target}"] }]`],
    ['files with a key', `secretGenerator: [{ name: a, files: ["key=${target}"] }]`],
    ['envs', `secretGenerator: [{ name: a, envs: ["${target}"] }]`],
    ['env', `configMapGenerator: [{ name: a, env: "${target}" }]`],
    ['an alias', `commonAnnotations: { a: &a "${target}" }\nresources: [*a]`],
    ['a merge key', `<<: { resources: ["${target}"] }`],
    ['a key that Go folds', `reſources: ["${target}"]`],
    ['a second spelling', `resources: []\nResources: ["${target}"]`],
    ['an inline transformer', inline('transformers', 'PatchTransformer', { path: target })],
    ['an inline generator', inline('generators', 'SecretGenerator', { FILES: [target] })],
    ['paths', inline('validators', 'PatchStrategicMergeTransformer', { paths: [target] })],
    ['targetFilePath', inline('transformers', 'ValueAddTransformer', { targetFilePath: target })],
    ['a transformer file', 'transformers: [t.yaml]', { 'app/t.yaml': patcher }],
    [
      'a List of transformers',
      'transformers: [t.yaml]',
      { 'app/t.yaml': `{ "apiVersion": "v1", "kind": "List", "items": [${patcher}] }` },
    ],
    [
      'a transformer folder',
      'transformers: [t]',
      { 'app/t/kustomization.yaml': 'resources: [t.yaml]', 'app/t/t.yaml': patcher },
    ],
    [
      'a patched transformer',
      'transformers: [t]',
      {
        'app/t/kustomization.yaml': `resources: [t.yaml]\npatches: [{ patch: '${patcher}' }]`,
        'app/t/t.yaml': builtin('PatchTransformer', {}),
      },
    ],
    ['a base', 'resources: [../base]', { 'base/Kustomization': `resources: ["${target}"]` }],
    ['helmCharts', `helmCharts: [{ name: a, repo: "${target}" }]`],
    [
      'a component of Flux',
      'resources: []',
      { 'flux.yaml': fluxKustomization({ path: './app', components: [target] }) },
    ],
  ]
}
