// @module-tag full

import { existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { formatPlace } from '#shared/tools/scan/reports/common/format.ts'
import { chartIn, chartYaml, dependsOn, packed, TEMPLATE } from '#test/cli/commands/scan/charts.ts'
import { bad, POLICY, policyOf } from '#test/cli/commands/scan/samples.ts'
import { ROOT } from '#test/docs/pages.ts'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import { isMissing, SEARCH_PATH } from './parts/programs.ts'
import { Workspace } from './parts/workspace.ts'

const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Widget, plural: widgets }
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, properties: { size: { type: integer } } } }
`

const IGNORED = `# countersign-ignore immutable until=2999-01-01 It is edited by hand\n`

function hook(name: string, event: string): string {
  const annotations = `annotations:\n    helm.sh/hook: ${event}\n    name: other`
  return bad(name).replace('metadata:', `metadata:\n  ${annotations}`)
}

/** A repository, and a PATH on which `helm` is the given program. */
function open(program: string, files: Record<string, string | Uint8Array>) {
  const [workspace, tools] = [new Workspace(), new Workspace()]
  onTestFinished(() => Promise.all([workspace.close(), tools.close()]).then(() => undefined))
  for (const [name, content] of Object.entries({ 'rules/a.yaml': POLICY, ...files }))
    writeFileSync(workspace.write(name, ''), content)
  const found = SEARCH_PATH.split(path.delimiter).map((each) => path.join(each, program))
  mkdirSync(path.join(tools.folder, 'bin'))
  symlinkSync(realpathSync(found.find(existsSync) ?? program), path.join(tools.folder, 'bin/helm'))

  async function scan(line: string, env: Record<string, string> = {}) {
    const command = [path.join(ROOT, 'dist/cli/countersign.mjs'), 'scan', '--render', '-o', 'json']
    const { code, stdout, stderr } = await workspace.run(
      process.execPath,
      [...command, '-p', 'rules', ...line.split(' ')],
      { env: { PATH: path.join(tools.folder, 'bin'), ...env } },
    )
    if (stdout === '') throw new Error(stderr)
    const { objects, faults, notices }: ScanReport = JSON.parse(stdout)
    const findings = objects.flatMap(({ name, findings: found }) =>
      found.map(({ place, verdict, waiver }) => {
        return `${formatPlace(place)} ${name} ${waiver ? `by ${waiver.by}` : verdict}`
      }),
    )
    const said = [...objects.flatMap((each) => each.findings), ...notices].map((it) => it.message)
    return { code, faults, findings: findings.sort(), said: said.join('\n'), objects }
  }
  return { workspace, scan }
}

/** Counts the connections to a port of its own. */
async function listen() {
  const server = createServer((_request, response) => response.end('{}'))
  const listener = { url: '', calls: 0 }
  server.on('connection', () => listener.calls++)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  listener.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return listener
}

describe.skipIf(['helm', 'helm3'].some(isMissing)).each(['helm', 'helm3'])('with %s', (helm) => {
  test('findings lead to templates, and comments and baselines match them', async () => {
    const { scan, workspace } = open(helm, {
      ...chartIn('web', dependsOn('db', 'alias: store')),
      ...chartIn('web/charts/db'),
      'web/charts/cache-1.0.0.tgz': await packed(chartIn('cache')),
      'web/crds/widgets.yaml': CRD,
      'web/templates/widget.yaml':
        'apiVersion: example.com/v1\nkind: Widget\nmetadata: { name: w }\nsize: big\n',
      'web/templates/printed.yaml': bad('printed').replace(
        /immutable.*/,
        '{{ "immutable: false" }}',
      ),
      'web/templates/ignored.yaml': IGNORED + TEMPLATE.replace('{{ .Chart.Name }}', 'ignored'),
      'web/templates/hook.yaml': hook('hook-{{ randAlphaNum 8 | lower }}', 'pre-install'),
      'web/templates/tests/test.yaml': hook('test', 'test'),
    })
    const failures = [
      'web/charts/cache-1.0.0.tgz web-cache fail',
      'web/charts/db/templates/map.yaml:8:1 web-store fail',
      'web/templates/hook.yaml:8:1 hook-xxxxxxxx fail',
      'web/templates/ignored.yaml:9:1 web-ignored by comment',
      'web/templates/map.yaml:8:1 web-web fail',
      'web/templates/printed.yaml printed fail',
      'web/templates/tests/test.yaml:8:1 test fail',
      'web/templates/widget.yaml:4:1 w fail',
    ]
    const first = await scan('. --fix')
    expect(first).toMatchObject({ code: 1, faults: [], findings: failures })
    const crds = first.objects.filter(({ kind }) => kind === 'CustomResourceDefinition')
    expect(crds.map(({ place }) => formatPlace(place))).toEqual(['web/crds/widgets.yaml:2:1'])

    await scan('. --write-baseline known.json')
    workspace.write('web/templates/map.yaml', `# Lines move.\n${TEMPLATE}`)
    const known = await scan('web/values.yaml --baseline known.json')
    expect(known).toMatchObject({ code: 0, faults: [] })
    expect(known.said).not.toContain(SCAN_SAYS.noLongerHas)
    workspace.write('web/templates/twice.yaml', `${bad('twice')}items: true\n`)
    const { findings, faults } = await scan('. --exclude tests --exclude charts')
    expect(faults).toMatchObject([{ place: { file: 'web/templates/twice.yaml', line: 6 } }])
    expect(findings.filter((each) => /tests|charts/.test(each))).toEqual([])
    expect(findings).toHaveLength(5)
  })

  test('values, the release, the namespace and the version reach the right chart', async () => {
    const serves = (kind: string) => `{{ .Capabilities.APIVersions.Has "${kind}" }}`
    const kinds = `${serves('apps/v1/Deployment')} ${serves('resource.k8s.io/v1/DeviceClass')}`
    const given = `{{ .Release.Namespace }} {{ .Capabilities.KubeVersion.Minor }} ${kinds}`
    const { scan } = open(helm, {
      ...chartIn('web'),
      ...chartIn('shop'),
      'rules/b.yaml': policyOf("object.data.given == 'sales 31 true false'").replace(
        'immutable }',
        'b }',
      ),
      'web/templates/map.yaml': TEMPLATE.replace(
        'immutable',
        `data: { given: ${given} }\nimmutable`,
      ),
      'shop/templates/map.yaml': '{{ required "set the domain" .Values.domain }}',
      'web/values-dev.yaml': '',
      'a,b.yaml': 'frozen: false\nkind: Deployment\napiVersion: apps/v1',
      'prod.yaml': 'frozen: true',
    })
    const values = '--values web=a,b.yaml --values web=prod.yaml'
    const result = await scan(`. ${values} --release web=blue -n sales --kubernetes 1.31`)
    expect(result).toMatchObject({
      code: 2,
      faults: [],
      findings: ['shop/Chart.yaml shop unknown'],
    })
    expect(result.objects).toContainEqual(
      expect.objectContaining({ name: 'blue-web', namespace: 'sales', verdict: 'pass' }),
    )
    expect(result.said).toMatch(new RegExp(`set the domain.*${SCAN_SAYS.needsValues('shop')}`))
    expect(result.said).toContain(SCAN_SAYS.withoutValues('web', 'values-dev.yaml'))
  })

  test('a chart is told which versions the cluster serves', async () => {
    const old = 'apiVersion: policy/v1beta1\nkind: PodSecurityPolicy\nmetadata: { name: a }\n'
    const ask = (test: string, name: string) =>
      `{{ if ${test} }}\n${old}{{ else }}\n${bad(name)}{{ end }}`
    const { scan } = open(helm, {
      'web/Chart.yaml': chartYaml('web'),
      'web/templates/a.yaml': ask('$.Capabilities.APIVersions.Has "policy/v1beta1"', 'a'),
      'web/templates/b.yaml': ask('has "policy/v1beta1" .Capabilities.APIVersions', 'b'),
      'web/templates/c.yaml': `{{ $all := .Capabilities.APIVersions }}${ask('"apiregistration.k8s.io/v1" | $all.Has | not', 'c')}`,
      'web/charts/db.tgz': await packed({
        'db/Chart.yaml': chartYaml('db'),
        'db/templates/d.yaml': ask('.Capabilities.APIVersions.Has "batch/v1beta1"', 'd'),
      }),
      'web/templates/e.yaml': `{{ with .Capabilities.APIVersions }}${ask('.Has "batch/v1beta1"', 'e')}{{ end }}`,
      'web/templates/f.yaml': ask('(.Capabilities.APIVersions).Has "batch/v1beta1"', 'f'),
      'web/templates/g.yaml': '{{ include "g" (dict "all" .Capabilities.APIVersions) }}',
      'web/templates/_g.tpl': `{{ define "g" }}${ask('or $.Has (.all.Has "batch/v1beta1")', 'g')}{{ end }}`,
      'web/templates/always.yaml': old,
    })
    const { objects, faults, said } = await scan('.')
    expect(objects.map(({ name }) => name).sort()).toEqual([...'abcdefg'])
    expect(faults).toMatchObject([{ place: { file: 'web/templates/always.yaml' } }])
    expect(said).toContain(SCAN_SAYS.notServed('policy/v1beta1'))
  })

  test('no schema, repository, cluster or name server is asked', async () => {
    const listener = await listen()
    const { url } = listener
    const schema = JSON.stringify({ $ref: `${url}/schema.json` })
    const asks = `{{ if or (lookup "v1" "Namespace" "" "") (getHostByName "localhost") }}{{ fail "asked" }}{{ end }}`
    const { scan, workspace } = open(helm, {
      ...chartIn('remote'),
      'remote/values.schema.json': schema,
      ...chartIn('packed'),
      'packed/charts/db.tgz': await packed({ ...chartIn('db'), 'db/values.schema.json': schema }),
      ...chartIn('needy', dependsOn('db', `repository: "${url}"`)),
      ...chartIn('web'),
      'web/templates/asks.yaml': asks,
      '.kube/config': JSON.stringify({
        'current-context': 'a',
        contexts: [{ name: 'a', context: { cluster: 'a', namespace: 'elsewhere' } }],
        clusters: [{ name: 'a', cluster: { server: url } }],
      }),
      'common/Chart.yaml': chartYaml('common', 'type: library'),
    })
    const result = await scan('.', { HELM_KUBEAPISERVER: url, HELM_NAMESPACE: 'elsewhere' })
    expect(result.findings).toEqual([
      'needy/Chart.yaml needy unknown',
      'packed/Chart.yaml packed unknown',
      'remote/Chart.yaml remote unknown',
      'web/templates/map.yaml:8:1 web-web fail',
    ])
    expect(result.said).toContain(SCAN_SAYS.asksCluster('web/templates/asks.yaml'))
    expect(listener.calls).toBe(0)
    // Helm on its own does call, so the listener would have noticed.
    await workspace.run(helm, ['template', './packed'])
    expect(listener.calls).toBeGreaterThan(0)
  })
})
