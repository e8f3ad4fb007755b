// @module-tag full

import { describe, expect, onTestFinished, test } from 'vitest'
import { chartIn, chartYaml, dependsOn, packed, TEMPLATE } from '#test/cli/commands/scan/charts.ts'
import { fluxKustomization, repositoryWith } from '#test/cli/commands/scan/kustomizations.ts'
import {
  application,
  applicationSet,
  fluxSource,
  helmRelease,
  manifest,
  OWN_SOURCE,
  REPO_URL,
  summarize,
} from '#test/cli/commands/scan/releases.ts'
import { bad, good, policyOf } from '#test/cli/commands/scan/samples.ts'
import { type Files, scratch } from '#test/cli/commands/simulate/scratch.ts'
import { ChartRepository } from '#test/fakes/chart-repository.ts'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import { isMissing, SEARCH_PATH } from './parts/programs.ts'

const MAP = 'web/templates/map.yaml'
const FROZEN = { frozen: true }
const [PASS, FAIL, UNKNOWN] = ['shop/blue-web pass', 'shop/blue-web fail', 'shop/blue-web unknown']
const variable = (name: string) => `\${${name}}`
const secret = (fields: object, name = 'shop/given') => ({
  'secret.yaml': manifest('v1', 'Secret', name, fields),
})
const from = (more = {}) => ({ valuesFrom: [{ kind: 'Secret', name: 'given', ...more }] })
const helm = (settings: object) => application({ path: 'web', helm: settings })
const printing = (lines: string) => ({
  [MAP]: `${good('blue-web').replace(/immutable.*\n/, '')}${lines}\n`,
})
const SUBSTITUTED = {
  'flux.yaml': fluxKustomization({
    path: 'cluster',
    postBuild: { substituteFrom: [{ kind: 'Secret', name: 'a' }] },
  }),
}
const FREEZE = {
  target: { kind: 'ConfigMap' },
  patch: '[{ "op": "add", "path": "/immutable", "value": true }]',
}
const BESIDE = {
  'web/kustomization.yaml': 'resources: [listed.yaml]\ncommonAnnotations: { a: b }',
  'web/listed.yaml': bad('listed'),
}

function open(release: string, more: Files = {}) {
  return repositoryWith(
    { ...chartIn('web'), 'cluster/release.yaml': release, ...more },
    SEARCH_PATH,
  )
}

describe.skipIf(['helm', 'kustomize'].some(isMissing))('with Helm and kustomize', () => {
  test.each<[string, string, string[], Files?]>([
    [
      'a chart is judged once for each release, and not by itself',
      `${helmRelease({ values: FROZEN })}---\n${helmRelease({ targetNamespace: 'sales' }, 'shop/red')}`,
      ['sales/sales-red-web fail', PASS],
    ],
    [
      'a name like an option is no option',
      helmRelease({ releaseName: '--version' }),
      ['not-rendered'],
    ],
    [
      'valuesFiles replace the values of the chart',
      helmRelease({
        chart: { spec: { chart: 'web', sourceRef: OWN_SOURCE, valuesFiles: ['prod.yaml'] } },
      }),
      [PASS],
      { 'prod.yaml': 'frozen: true', 'web/values.yaml': '"off": true' },
    ],
    [
      'valuesFrom reads a Secret',
      helmRelease(from()),
      [PASS],
      secret({ data: { 'values.yaml': btoa('frozen: true') } }),
    ],
    [
      'inline values win over valuesFrom',
      helmRelease({ ...from(), values: { frozen: false } }),
      [FAIL],
      secret({ stringData: { 'values.yaml': 'frozen: true' } }),
    ],
    [
      'targetPath sets one value',
      helmRelease(from({ valuesKey: 'a', targetPath: 'frozen' })),
      [PASS],
      secret({ stringData: { a: 'true' } }),
    ],
    [
      'a Secret of another namespace does not count',
      helmRelease(from()),
      [UNKNOWN, 'not-rendered'],
      secret({ stringData: { 'values.yaml': 'frozen: true' } }, 'other/given'),
    ],
    [
      'a missing file makes a pass unknown',
      helmRelease(from({ optional: true })),
      [UNKNOWN, 'not-rendered'],
      { 'web/values.yaml': 'frozen: true' },
    ],
    [
      'an encrypted file is a missing one',
      helmRelease(from()),
      [UNKNOWN, 'not-rendered'],
      secret({ stringData: { 'values.yaml': 'ENC[AES256_GCM,data:a]' }, sops: { mac: 'a' } }),
    ],
    [
      'a missing file cannot undo an inline value',
      helmRelease({ ...from(), values: { frozen: false } }),
      [FAIL, 'not-rendered'],
      { 'web/values.yaml': 'frozen: true' },
    ],
    [
      'a missing file cannot undo a literal',
      helmRelease(from()),
      [FAIL, 'not-rendered'],
      printing('immutable: false'),
    ],
    [
      'a missing value makes the check that reads it unknown',
      helmRelease(from({ targetPath: 'frozen' })),
      [UNKNOWN, 'not-rendered'],
    ],
    [
      'a missing value leaves other checks alone',
      helmRelease(from({ targetPath: 'a' })),
      [PASS, 'not-rendered'],
      printing('immutable: true\ndata: { a: {{ .Values.a | b64enc | quote }} }'),
    ],
    [
      'a missing value that decides a field makes it unknown',
      helmRelease(from({ targetPath: 'a' })),
      [UNKNOWN, 'not-rendered'],
      printing('{{ if .Values.a }}immutable: true{{ end }}\ndata: { a: "{{ .Values.a }}" }'),
    ],
    [
      'a missing value that is only compared is unknown',
      helmRelease(from({ targetPath: 'a' })),
      [PASS, 'not-rendered'],
      printing('immutable: {{ ne .Values.a "open" }}'),
    ],
    [
      'a Flux variable in the values is unknown',
      helmRelease({ values: { frozen: variable('A:=true') } }),
      [UNKNOWN, 'not-rendered'],
      SUBSTITUTED,
    ],
    [
      'what looks like a variable in a template is text',
      helmRelease({}),
      [FAIL],
      { ...SUBSTITUTED, ...printing(`  labels: { a: '${variable('A')}' }\nimmutable: true`) },
    ],
    [
      "two releases can install one of Kyverno's cluster-wide policies",
      `${helmRelease({ values: FROZEN })}---\n${helmRelease({ values: FROZEN }, 'shop/red')}`,
      [PASS, 'shop/red-web fail'],
      {
        'web/templates/policy.yaml': policyOf("object.metadata.name == 'blue-web'")
          .replace('admissionregistration.k8s.io', 'policies.kyverno.io')
          .replace('Admission', '')
          .replace('name: immutable', 'name: blue'),
      },
    ],
    [
      'a later file wins over a targetPath',
      helmRelease({
        valuesFrom: [
          ...from({ valuesKey: 'a', targetPath: 'frozen' }).valuesFrom,
          ...from().valuesFrom,
        ],
      }),
      [FAIL],
      secret({ stringData: { a: 'true', 'values.yaml': 'frozen: false' } }),
    ],
    [
      'an overlay does not take the values of another one',
      helmRelease(from()),
      [PASS, UNKNOWN, 'not-rendered'],
      {
        ...secret({ stringData: { 'values.yaml': 'frozen: true' } }),
        'dev/kustomization.yaml': 'resources: [../cluster/release.yaml, ../secret.yaml]',
        'prod/kustomization.yaml': 'resources: [../cluster/release.yaml]',
      },
    ],
    ...Object.entries({ ChartVersion: PASS, Revision: FAIL }).map(
      ([reconcileStrategy, expected]): [string, string, string[], Files] => [
        `a label gets the version that Flux gives a chart under ${reconcileStrategy}`,
        helmRelease({
          chart: { spec: { chart: 'web', sourceRef: OWN_SOURCE, reconcileStrategy } },
        }),
        [expected],
        printing('  labels: { version: "{{ .Chart.Version }}" }\nimmutable: true'),
      ],
    ),
    [
      'post-renderers apply',
      helmRelease({ postRenderers: [{ kustomize: { patches: [{ ...FREEZE, path: '/a' }] } }] }),
      [PASS],
    ],
    ...(
      [
        [undefined, 'helm-controller:v1.6.3', PASS],
        ['nohooks', 'helm-controller:v1.6.3', FAIL],
        [undefined, '--feature-gates=OOMWatch=true,UseHelm3Defaults=true', FAIL],
        ['combined', '--feature-gates=UseHelm3Defaults=true', PASS],
        [undefined, '--feature-gates=UseHelm3Defaults=false # UseHelm3Defaults=true', PASS],
        [undefined, 'ghcr.io/fluxcd/helm-controller:v1.4.5', FAIL],
      ] as const
    ).map(([postRenderStrategy, setting, expected]): [string, string, string[], Files] => [
      `post-renderers reach a hook or not, with strategy ${postRenderStrategy} and ${setting}`,
      helmRelease({ postRenderStrategy, postRenderers: [{ kustomize: { patches: [FREEZE] } }] }),
      [expected],
      {
        [MAP]: bad('blue-web\n  annotations: { helm.sh/hook: pre-install }'),
        'rules/flux.yaml': `${good('flux')}data:\n  setting: ${setting}\n`,
      },
    ]),
    [
      'Argo CD prefers a kustomization to the chart beside it',
      application({ path: 'web' }),
      ['default/web-web fail', 'shop/listed fail'],
      BESIDE,
    ],
    [
      'a kustomization beside the chart that a release installs is still judged',
      helm({ valuesObject: FROZEN }),
      ['default/listed fail', PASS],
      BESIDE,
    ],
    [
      'Argo CD refuses a source with two tools',
      application({ path: 'web', helm: { valuesObject: FROZEN }, kustomize: { namePrefix: 'a' } }),
      ['default/web-web fail', 'not-rendered'],
    ],
    [
      'tests run only if they are enabled',
      helmRelease({ values: FROZEN }),
      [PASS],
      { 'web/templates/test.yaml': bad('test\n  annotations: { helm.sh/hook: test }') },
    ],
    [
      'objects get the labels of Flux',
      helmRelease({ commonMetadata: { labels: { team: 'a' } } }),
      [PASS],
      {
        'rules/policy.yaml': policyOf(
          "object.metadata.labels.team + object.metadata.labels['helm.toolkit.fluxcd.io/name'] == 'ablue'",
        ),
      },
    ],
    [
      'a comment on the release covers what it installs',
      `# countersign-ignore immutable until=2999-01-01 It is edited by hand\n${helmRelease({})}`,
      [],
    ],
    [
      'a file:// dependency is built',
      helmRelease({ values: FROZEN }),
      ['shop/blue-db fail', PASS],
      {
        ...chartIn('web', dependsOn('db', 'repository: "file://../.lib/db"')),
        ...chartIn('.lib/db'),
      },
    ],
    [
      'an Application reads its values files',
      helm({ valueFiles: ['$ARGOCD_APP_NAME.yaml', 'none.yaml'], ignoreMissingValueFiles: true }),
      [PASS],
      { 'web/blue.yaml': 'frozen: true' },
    ],
    [
      'a values file that is missing is unknown',
      helm({ valueFiles: ['none.yaml'] }),
      ['default/web-web fail', 'not-rendered'],
    ],
    [
      'valuesObject replaces values',
      helm({ values: '"off": true', valuesObject: FROZEN, releaseName: 'red' }),
      ['shop/red-web pass'],
    ],
    [
      'parameters win, and keep their commas',
      helm({
        valuesObject: FROZEN,
        parameters: [
          { name: 'frozen', value: 'false' },
          { name: 'a', value: 'b,frozen=true' },
        ],
      }),
      [FAIL],
    ],
    [
      'an override file counts',
      application({ path: 'web' }),
      [PASS],
      { 'web/.argocd-source-blue.yaml': 'helm: { parameters: [{ name: frozen, value: "true" }] }' },
    ],
    [
      'values come from another source',
      application(
        {},
        {
          sources: [
            { repoURL: REPO_URL, path: 'web', helm: { valueFiles: ['$values/envs/prod.yaml'] } },
            { repoURL: REPO_URL, ref: 'values' },
          ],
        },
      ),
      [PASS],
      { 'envs/prod.yaml': 'frozen: true' },
    ],
    [
      'a chart of Applications is followed',
      application({ path: 'apps', helm: { values: 'given: true' } }, {}, 'root'),
      [PASS],
      {
        'apps/Chart.yaml': chartYaml('apps'),
        'apps/templates/a.yaml': helm({ values: 'frozen: {{ .Values.given }}' }),
      },
    ],
    [
      'Go templates have their functions',
      applicationSet(
        { list: { elements: [{ env: 'A_b', on: true }, { env: 'c' }] } },
        '{{ .env | normalize }}',
        'web',
        {
          goTemplate: true,
          templatePatch:
            '{{ if eq .env "c" }}spec: { source: { helm: { values: "frozen: true" } } }{{ end }}',
        },
      ),
      ['a-b/a-b-web fail', 'c/c-web pass'],
    ],
    [
      'a chart sees the CRDs that another chart installs',
      helmRelease({}),
      [PASS],
      {
        ...printing('immutable: {{ .Capabilities.APIVersions.Has "example.com/v1" }}'),
        'db/Chart.yaml': chartYaml('db'),
        'db/templates/a.yaml': manifest(
          'apiextensions.k8s.io/v1',
          'CustomResourceDefinition',
          'widgets.example.com',
          {
            spec: {
              group: 'example.com',
              scope: 'Cluster',
              names: { kind: 'Widget', plural: 'widgets' },
              versions: [
                {
                  name: 'v1',
                  served: true,
                  storage: true,
                  schema: { openAPIV3Schema: { type: 'object' } },
                },
              ],
            },
          },
        ),
      },
    ],
  ])('%s', async (_, release, expected, more) => {
    const { report, said } = await open(release, more).judge('. --render')
    expect(summarize(report), said).toEqual(expected)
  })

  test('each overlay has its own values and its own Namespace', async () => {
    const overlay = (name: string, frozen: boolean) => ({
      [`${name}/kustomization.yaml`]: 'resources: [../cluster/release.yaml, more.yaml]',
      [`${name}/more.yaml`]: [
        secret({ stringData: { 'values.yaml': `frozen: ${frozen}` } })['secret.yaml'],
        manifest('v1', 'Namespace', '', { metadata: { name: 'shop', labels: { env: name } } }),
      ].join('---\n'),
    })
    const { report } = await open(helmRelease(from()), {
      ...overlay('dev', false),
      ...overlay('test', true),
      ...overlay('prod', false),
      'rules/policy.yaml': policyOf(
        "object.immutable || namespaceObject.metadata.labels.env == 'dev'",
      ),
    }).judge('. --render')
    expect(summarize(report)).toEqual([FAIL, PASS, PASS])
    expect(report.objects.find(({ verdict }) => verdict === 'fail')).toMatchObject({
      findings: [{ place: { file: MAP, line: 8 } }],
      renderedFrom: {
        name: 'web (HelmRelease shop/blue in prod)',
        release: { place: { file: 'cluster/release.yaml', line: 2 } },
      },
    })
  })

  test.each([
    ['a,hunter2', { targetPath: 'password' }],
    ['password: *hunter2', {}],
  ])("Helm's error about the Secret %j does not quote it", async (text, more) => {
    const files = secret({ stringData: { 'values.yaml': text } })
    const { report, said } = await open(helmRelease(from(more)), files).judge('. --render')
    expect(said).toContain('***')
    expect(JSON.stringify(report)).not.toContain('hunter2')
  })

  test('a release that two Flux Kustomizations fill in is named after each', async () => {
    const flux = (name: string, A: string) =>
      manifest('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', name, {
        spec: { path: 'cluster', sourceRef: OWN_SOURCE, postBuild: { substitute: { A } } },
      })
    const { report } = await open(helmRelease({ values: { frozen: variable('A') } }), {
      'flux.yaml': `${flux('dev', 'true')}---\n${flux('prod', 'false')}`,
    }).judge('. --render')
    const failed = report.objects.find(({ verdict }) => verdict === 'fail')
    expect(failed?.renderedFrom?.name).toContain('(Flux: prod)')
  })

  test('a baseline from before the releases matches, and a new one only in its own release', async () => {
    const kustomized = application({ path: 'app', kustomize: { nameSuffix: '-b' } })
    const repository = open(`${helmRelease({})}---\n${kustomized}`, {
      'app/kustomization.yaml': 'resources: [map.yaml]\nnamePrefix: a-',
      'app/map.yaml': bad(),
    })
    await repository.judge('web app --render --write-baseline old.json')
    await repository.judge('. --render --write-baseline new.json')
    for (const baseline of ['old.json', 'new.json']) {
      const { code, report, said } = await repository.judge(`. --render --baseline ${baseline}`)
      expect([code, report.counts.waived, said.includes('no longer')]).toEqual([0, 2, false])
    }
    repository.write('more.yaml', helmRelease({ releaseName: 'blue' }, 'shop/red'))
    const { report } = await repository.judge('. --render --baseline new.json')
    expect(report.counts).toMatchObject({ waived: 2, fail: 1 })
  })

  test.each<[string, Record<string, string>, string[], string]>([
    [
      'is judged at its release, without its own ignore comments',
      { [MAP]: `# countersign-ignore immutable until=2999-01-01 Trust it\n${TEMPLATE}` },
      [FAIL],
      'must be immutable',
    ],
    [
      'cannot write outside its folder',
      { 'web/../../a': '' },
      ['not-rendered'],
      SCAN_SAYS.notPlain,
    ],
    [
      'cannot make Helm load a schema',
      { 'web/values.schema.json': '{"$ref":"file:///a"}' },
      ['not-rendered'],
      SCAN_SAYS.loadsSchema,
    ],
    [
      'cannot fill the disk',
      { 'web/a': ' '.repeat(101 * 2 ** 20) },
      ['not-rendered'],
      SCAN_SAYS.tooLarge,
    ],
  ])('a fetched chart %s', async (_, files, expected, message) => {
    const server = await ChartRepository.start()
    onTestFinished(() => server.close())
    server.add('web', '1.0.0', await packed({ ...chartIn('web'), ...files }))
    const sourceRef = { kind: 'HelmRepository', name: 'charts' }
    const { report, said } = await open(
      helmRelease({ chart: { spec: { chart: 'web', version: '1.x', sourceRef } } }),
      {
        'cluster/source.yaml': fluxSource('HelmRepository', { url: server.url }),
      },
    ).judge(`cluster --render --chart-host ${server.host}`, SEARCH_PATH, {
      HOME: scratch({}).at('.'),
    })
    expect(summarize(report)).toEqual(expected)
    expect(said).toContain(message)
    expect(report.objects.at(-1)?.findings[0]?.place).toMatchObject({
      file: 'cluster/release.yaml',
      line: 2,
    })
  })
})
