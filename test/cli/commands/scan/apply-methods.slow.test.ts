import { describe, expect, test } from 'vitest'
import { API_SERVER } from '#shared/tools/scan/report.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import type { Files } from '../simulate/scratch.ts'
import {
  GENERATED,
  LARGE,
  pod,
  REPEATED,
  SAMPLES,
  type Sample,
  toFiles,
  type Way,
} from './apply-methods.ts'
import { fluxKustomization, repositoryWith } from './kustomizations.ts'

async function scan(way: Way, object: Sample, line = '. --render', more: Files = {}) {
  const { report, said } = await repositoryWith({ ...toFiles(way, [object]), ...more }).judge(line)
  const scanned = report.objects.find(({ kind }) => kind === object.kind)
  if (scanned === undefined) throw new Error(said)
  const failures = scanned.findings.filter(({ verdict }) => verdict === 'fail')
  return { said, failures, isRefused: failures.some(({ policy }) => policy === API_SERVER) }
}

const annotated = (object: Sample, annotations: object) => ({
  ...object,
  metadata: { ...object.metadata, annotations },
})
const synced = (object: Sample, options: string) =>
  annotated(object, { 'argocd.argoproj.io/sync-options': options })

describe.each<Way>(['flux', 'argo', 'argoServer', 'argoReplace'])('%s', (way) => {
  test.each(SAMPLES)('is followed in applying %s', async (_, object, refusing) => {
    expect((await scan(way, object)).isRefused).toBe(refusing.includes(way))
  })
})

testVariants<[string, Way, Sample, boolean]>(
  [
    [
      'asks for server-side apply',
      'argo',
      synced(pod(REPEATED), 'Prune=false, ServerSideApply=true'),
      true,
    ],
    ['opts out of it', 'argoServer', synced(pod(REPEATED), 'ServerSideApply=false'), false],
    ['is large and replaced', 'argo', synced(LARGE, 'Replace=true'), false],
    ['turns validation off', 'argo', synced(pod({ a: 1 }), 'Validate=false'), false],
    ['turns it off in vain', 'argoServer', synced(pod({ a: 1 }), 'Validate=false'), true],
    [
      'is a hook',
      'argo',
      annotated(pod({}, GENERATED), { 'argocd.argoproj.io/hook': 'Sync' }),
      false,
    ],
    [
      'is a hook of Helm',
      'argoServer',
      annotated(pod({}, GENERATED), { 'helm.sh/hook': 'pre-install' }),
      false,
    ],
    [
      'Flux ignores',
      'flux',
      annotated(pod(REPEATED), { 'kustomize.toolkit.fluxcd.io/ssa': 'Ignore' }),
      false,
    ],
  ],
  oneIn(3),
)('an object that %s is applied as its annotation says', async (_, way, object, isRefused) => {
  expect((await scan(way, object)).isRefused).toBe(isRefused)
})

test.each<[string, Way, Files, boolean]>([
  ['the path of a Flux Kustomization', 'flux', {}, true],
  [
    'a kustomization of Flux',
    'flux',
    { 'web/templates/kustomization.yaml': 'resources: [0.yaml]' },
    true,
  ],
  ['a folder that nothing applies', 'flux', { 'cluster/applier.yaml': '' }, false],
  ['the folder of an Application', 'argoServer', {}, false],
])(
  'without --render, a repeated variable in %s is judged by what is known',
  async (_, way, files, isRefused) => {
    expect((await scan(way, pod(REPEATED), '.', files)).isRefused).toBe(isRefused)
  },
)

test('a refusal names the item, the cause and what to do', async () => {
  expect((await scan('flux', pod(REPEATED))).failures).toMatchObject([
    {
      check: 'apply',
      fields: [{ path: ['spec', 'containers', 0, 'env', 1] }],
      message:
        'Flux uses server-side apply, which rejects the object: .spec.containers[name="web"].env: duplicate entries for key [name="LEVEL"]; remove or correct the item',
    },
  ])
})

test('the policies still judge an object that cannot be applied', async () => {
  const object = pod({ ...REPEATED, securityContext: { privileged: true } })
  const { failures } = await scan('flux', object, '. --library builtin:baseline')
  expect(failures.map(({ message }) => message)).toEqual(
    expect.arrayContaining([
      expect.stringContaining('duplicate'),
      expect.stringContaining('privileged'),
    ]),
  )
})

test('two ports that are different variables do not repeat each other', async () => {
  const ports = ['A', 'B'].map((name) => ({ containerPort: `\${${name}}` }))
  const postBuild = { substituteFrom: [{ kind: 'Secret', name: 'ports' }] }
  const files = { 'cluster/other.yaml': fluxKustomization({ path: './other', postBuild }, 'other') }
  const { isRefused, said } = await scan('flux', pod({ ports }), '.', files)
  expect(isRefused).toBe(false)
  expect(said).toContain('the Flux variable A')
})

test.each<[Way, boolean]>([
  ['flux', false],
  ['argo', true],
])(
  'an update of a large object by %s has the annotation only client-side',
  async (way, isRefused) => {
    const old = { '.old/a.yaml': JSON.stringify({ ...LARGE, data: { a: 'b' } }) }
    expect((await scan(way, LARGE, '. --render --old .old', old)).isRefused).toBe(isRefused)
  },
)
