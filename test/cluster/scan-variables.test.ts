// @module-tag full
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { chartIn } from '#test/cli/commands/scan/charts.ts'
import { fluxKustomization, repositoryWith } from '#test/cli/commands/scan/kustomizations.ts'
import { helmRelease, manifest, summarize } from '#test/cli/commands/scan/releases.ts'
import { good, policyOf } from '#test/cli/commands/scan/samples.ts'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'
import { isMissing, SEARCH_PATH } from './parts/programs.ts'

const SCAN = '. --render'
const ENCRYPTED = 'ENC[AES256_GCM,data:a]'
const [A, B] = ['a', 'b'].map((name) => ({ kind: 'ConfigMap', name }))
const SECRET = { kind: 'Secret', name: 's' }
const variable = (name: string) => `\${${name}}`
const map = (name: string, data: object, namespace = 'flux-system') =>
  manifest('v1', 'ConfigMap', `${namespace}/${name}`, { data, immutable: true })
const secret = (fields: object) => manifest('v1', 'Secret', 'flux-system/s', fields)
const flux = (substituteFrom: unknown[], substitute?: object) =>
  fluxKustomization({ path: 'app', postBuild: { substituteFrom, substitute } })
const frozenBy = (text: string) =>
  good('web').replace(/immutable.*/, () => `immutable: ${variable(text)}`)
const BINDING = manifest(
  'admissionregistration.k8s.io/v1',
  'ValidatingAdmissionPolicyBinding',
  'a',
  { spec: { policyName: 'immutable', validationActions: ['Deny'] } },
)
const [YES, NO] = [{ X: 'true' }, { X: 'false' }]

/** The files of the folder `prod`, which is one cluster. */
const prod = (...texts: string[]) => inFolder('prod', ...texts)
const inFolder = (folder: string, ...texts: string[]) =>
  Object.fromEntries(texts.map((text, at) => [`${folder}/${at}.yaml`, text]))

describe.skipIf(['helm', 'kustomize'].some(isMissing))('the variables of substituteFrom', () => {
  const applying = (path: string) => fluxKustomization({ path }, 'settings')

  test.each<[string, Files, string, string?]>([
    ['a later source wins', prod(flux([A, B]), map('a', YES), map('b', NO)), 'fail'],
    ['substitute wins over every source', prod(flux([A, B], YES), map('a', NO)), 'pass'],
    ['a missing source may override an earlier one', prod(flux([A, B]), map('a', YES)), 'unknown'],
    ['a missing source cannot override a later one', prod(flux([A, B]), map('b', NO)), 'fail'],
    [
      'the cluster may have an optional source',
      prod(flux([A, { ...B, optional: true }]), map('a', NO)),
      'unknown',
    ],
    [
      'a complete cluster has no other optional source',
      { ...prod(flux([A, { ...B, optional: true }]), map('a', NO)), 'rules/binding.yaml': BINDING },
      'fail',
      '--complete',
    ],
    ['another namespace does not count', prod(flux([A]), map('a', YES, 'other')), 'unknown'],
    ['a default counts if no source sets the name', prod(flux([A]), map('a', { Y: 'a' })), 'pass'],
    [
      'a default does not count while a source is missing',
      prod(flux([B, A]), map('a', { Y: 'a' })),
      'unknown',
    ],
    [
      'a key that Flux refuses sets nothing',
      prod(flux([A]), map('a', { ...YES, 'a.b': 'c' })),
      'unknown',
    ],
    ['a Secret is decoded', prod(flux([SECRET]), secret({ data: { X: btoa('false\n') } })), 'fail'],
    [
      'stringData wins over data',
      prod(flux([SECRET]), secret({ data: { X: btoa('true') }, stringData: NO })),
      'fail',
    ],
    [
      'an encrypted value is unknown, and overrides',
      prod(
        flux([A, SECRET]),
        map('a', YES),
        secret({ data: { X: ENCRYPTED }, sops: { mac: 'a' } }),
      ),
      'unknown',
    ],
    [
      'an encrypted Secret overrides only its keys',
      prod(flux([A, SECRET]), map('a', NO), secret({ data: { Y: ENCRYPTED }, sops: { mac: 'a' } })),
      'fail',
    ],
    ['--policies has a source', { ...prod(flux([A])), 'rules/a.yaml': map('a', NO) }, 'fail'],
    ...Object.entries({ true: 'fail', false: 'unknown' }).map(
      ([isPlain, verdict]): [string, Files, string] => [
        `a generated ConfigMap counts by its built name, with disableNameSuffixHash: ${isPlain}`,
        {
          ...prod(flux([A]), applying('settings')),
          'settings/kustomization.yaml': `namespace: flux-system\nconfigMapGenerator: [{ name: a, literals: [X=false], options: { disableNameSuffixHash: ${isPlain} } }]`,
        },
        verdict,
      ],
    ),
    [
      'each cluster has its own values',
      {
        ...prod(flux([A]), applying('one')),
        ...inFolder('test', flux([A]), applying('two')),
        'one/kustomization.yaml': 'resources: [a.yaml]\nnamespace: flux-system',
        'one/a.yaml': map('a', NO),
        'two/kustomization.yaml': 'resources: [a.yaml]\nnamespace: flux-system',
        'two/a.yaml': map('a', YES),
      },
      'fail pass',
    ],
    [
      'a cluster does not take the values of another one',
      { ...prod(flux([A])), ...inFolder('test', flux([A]), map('a', YES)) },
      'pass unknown',
    ],
    [
      'a Kustomization that two clusters share is filled in for each',
      {
        ...prod(applying('common'), map('a', NO)),
        ...inFolder('test', applying('common')),
        ...inFolder('common', flux([A])),
      },
      'fail unknown',
    ],
    [
      'clusters that differ in other variables are one apply',
      {
        ...prod(flux([A]), map('a', NO)),
        ...inFolder('test', flux([A]), map('a', { ...NO, Y: 'a' })),
      },
      'fail',
    ],
    [
      'a Kustomization that applies itself finds the source in its own cluster',
      Object.assign(
        {},
        ...Object.entries({ prod: NO, test: YES }).map(([path, data]) => ({
          ...inFolder(
            path,
            fluxKustomization({ path, postBuild: { substituteFrom: [A] } }, 'flux-system'),
            applying(`${path}-settings`),
            flux([A]),
          ),
          ...inFolder(`${path}-settings`, map('a', data)),
        })),
      ),
      'fail pass',
    ],
    [
      'two versions that no cluster applies are unknown',
      { ...prod(flux([A])), 'one/a.yaml': map('a', YES), 'two/a.yaml': map('a', NO) },
      'unknown',
    ],
  ])('%s', async (_, files, expected, flags = '') => {
    const namespace = ['flux-system', 'default']
      .map((name) => manifest('v1', 'Namespace', name, {}))
      .join('---\n')
    const { report, said } = await repositoryWith(
      { 'app/map.yaml': frozenBy('X:=true'), 'rules/namespace.yaml': namespace, ...files },
      SEARCH_PATH,
    ).judge(`${SCAN} ${flags}`.trim())
    const verdicts = report.objects.filter(({ name }) => name === 'web').map((it) => it.verdict)
    expect(verdicts.sort().join(' '), said).toBe(expected)
  })

  test.each([
    ['a baseline accepts nothing in a cluster that is added later', [], { waived: 0, fail: 1 }],
    ['an older baseline counts in all clusters', ['notJudged'], { waived: 1, fail: 0 }],
  ])('%s', async (_, dropped, counts) => {
    const repository = repositoryWith(
      { 'app/map.yaml': frozenBy('X'), ...prod(flux([A]), map('a', NO)) },
      SEARCH_PATH,
    )
    await repository.judge(`${SCAN} --write-baseline known.json`)
    const baseline = JSON.parse(readFileSync(repository.at('known.json'), 'utf8'))
    for (const member of dropped) delete baseline[member]
    repository.write('known.json', JSON.stringify(baseline))
    const more = { ...prod(flux([A]), map('a', YES)), ...inFolder('test', flux([A]), map('a', NO)) }
    for (const [name, text] of Object.entries(more)) repository.write(name, text)
    const { report } = await repository.judge(`${SCAN} --baseline known.json`)
    expect(report.counts).toMatchObject(counts)
    const names = report.objects.map(({ renderedFrom }) => renderedFrom?.name)
    expect(names).toContain('app for apps of prod')
  })

  const printing = (lines: string) => ({ 'web/templates/map.yaml': `${good('web')}${lines}\n` })
  const scanRelease = (spec: object, files: Files) =>
    repositoryWith({ ...chartIn('web'), 'app/web.yaml': helmRelease(spec), ...files }, SEARCH_PATH)

  test.each<[string, object, boolean]>([
    ['a known value', { values: { a: variable('X') } }, true],
    ['an unknown interval', { interval: variable('Y') }, true],
    ['a value that the chart prints', { values: { a: variable('Y') } }, false],
    ['a part of a value', { values: { a: `web.${variable('Y')}` } }, false],
    ['all values', { values: variable('Y') }, false],
    ['a switch of the release', { test: { enable: variable('Y') } }, false],
  ])('whether a release is fully judged, with %s', async (_, spec, isJudged) => {
    const { report } = await scanRelease(spec, {
      ...prod(flux([B, A]), map('a', YES)),
      ...printing('data: { a: "{{ .Values.a }}" }'),
    }).judge(SCAN)
    expect(summarize(report).includes('not-rendered')).toBe(!isJudged)
  })

  test.each<[string, object, Files]>([
    ['a message', {}, { 'app/a.yaml': pod('a', variable('X')) }],
    ['a name', {}, { 'app/a.yaml': pod(variable('X'), 'a') }],
    ['the name of a release', { releaseName: variable('X') }, {}],
    [
      'a name and a message of a chart',
      { values: { a: variable('X') } },
      { 'web/templates/a.yaml': pod('{{ .Values.a }}', '{{ .Values.a | upper }}') },
    ],
    [
      "Helm's error",
      { values: { a: variable('X') } },
      { 'web/templates/a.yaml': '{{ fail .Values.a }}' },
    ],
    [
      'a message, through valuesFrom',
      { valuesFrom: [{ kind: 'Secret', name: 'v' }] },
      {
        'app/v.yaml': manifest('v1', 'Secret', 'shop/v', {
          stringData: { 'values.yaml': 'a: hunter2' },
        }),
        'web/templates/a.yaml': pod('a', '{{ .Values.a }}'),
      },
    ],
  ])("a Secret's value does not show in %s", async (_, spec, files) => {
    const repository = scanRelease(spec, {
      ...prod(flux([SECRET]), secret({ stringData: { X: 'hunter2' } })),
      'rules/policy.yaml': policyOf('false')
        .replace('[configmaps]', '[pods]')
        .replace(/message: .*/, 'messageExpression: string(object.spec.containers[0].image)'),
      ...files,
    })
    const { report } = await repository.judge(`${SCAN} --write-baseline known.json`)
    expect(report.faults).toEqual([])
    const printed = JSON.stringify(report) + readFileSync(repository.at('known.json'), 'utf8')
    expect(printed).toMatch(/\*\*\*|\$\{X\}/)
    expect(printed).not.toMatch(/hunter2/i)
    expect(report.counts.fail).toBe(0)
  })
})

function pod(name: string, image: string): string {
  return `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${name}\nspec:\n  containers:\n  - name: a\n    image: ${image}\n`
}
