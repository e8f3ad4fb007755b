// @module-tag full
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { API_SERVER } from '#shared/tools/scan/report.ts'
import {
  APPLIERS,
  definition,
  pod as podWith,
  REPEATED,
  SAMPLES,
  toFiles,
  WAYS,
  type Way,
  WIDGETS,
} from '#test/cli/commands/scan/apply-methods.ts'
import { chartYaml, dependsOn } from '#test/cli/commands/scan/charts.ts'
import { fluxKustomization, repositoryWith } from '#test/cli/commands/scan/kustomizations.ts'
import {
  application,
  applicationSet,
  fluxSource,
  helmRelease,
  manifest,
  REPO_URL,
  summarize,
} from '#test/cli/commands/scan/releases.ts'
import { good, policyOf } from '#test/cli/commands/scan/samples.ts'
import { type Files, scratch } from '#test/cli/commands/simulate/scratch.ts'
import { countersign } from '#test/cli/harness.ts'
import { ROOT } from '#test/docs/pages.ts'
import { ChartRepository } from '#test/fakes/chart-repository.ts'
import { testVariants } from '#test/runner/variants.ts'
import { type ControlPlane, startApiServer } from './parts/control-plane.ts'
import { waitForCrds } from './parts/crds.ts'
import { isMissing, MISSING, SEARCH_PATH } from './parts/programs.ts'
import { type Registry, startRegistry } from './parts/registry.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

const pod = (name: string, value: string | boolean) => `apiVersion: v1
kind: Pod
metadata: { name: "${name}" }
spec:
  hostPID: ${value}
  containers: [{ name: web, image: "registry.example.com/web:1" }]
`

/** With its own values, or on a cluster with the removed API, this chart would be refused. */
const CHART = {
  'web/Chart.yaml': chartYaml('web'),
  'web/values.yaml': 'shared: true',
  'web/templates/pod.yaml': pod(
    '{{ .Release.Name }}',
    '{{ or .Values.shared (.Capabilities.APIVersions.Has "policy/v1beta1") }}',
  ),
}

/** PodSecurity refuses first in `shop`, and the library in `sales`. */
const NAMESPACES = [
  { name: 'shop', labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } },
  { name: 'sales' },
]
  .map((metadata) => manifest('v1', 'Namespace', '', { metadata }))
  .join('---\n')

const PODS = ['sales/listed', 'sales/sales-oci', 'shop/index', 'shop/patched-web', 'shop/umbrella']
const variable = (name: string) => `\${${name}}`

describe.skipIf(MISSING.length > 0 || ['helm', 'kustomize', 'flux'].some(isMissing))(
  'a repository',
  () => {
    let workspace: Workspace
    let plane: ControlPlane
    let registry: Registry
    let charts: ChartRepository
    const shell = (line: string, input = '') =>
      workspace.run('bash', ['-eo', 'pipefail', '-c', line], { input })

    beforeAll(async () => {
      workspace = new Workspace()
      const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
      ;[registry, charts, plane] = await Promise.all([
        startRegistry(workspace),
        ChartRepository.start(),
        startApiServer(workspace, tls, ['--disable-admission-plugins=ServiceAccount']),
      ])
      workspace.onClose(() => charts.close())
      for (const [name, text] of Object.entries(CHART)) workspace.write(name, text)
      succeeded(
        await shell(
          `helm package web -d served; helm repo index served; helm push --plain-http served/*.tgz oci://${registry.host}/charts`,
        ),
      )
      for (const name of ['index.yaml', 'web-1.0.0.tgz'])
        charts.replies.set(`/${name}`, {
          body: readFileSync(path.join(workspace.folder, 'served', name)),
        })
      const library = await countersign(['library', 'baseline', '--action', 'Deny'])
      succeeded(await shell('kubectl create -f -', `${NAMESPACES}---\n${library.out}`))
      await vi.waitFor(
        async () => {
          const { stderr } = await shell(
            'kubectl create -n sales --dry-run=server -f -',
            pod('a', true),
          )
          expect(stderr).toContain('ValidatingAdmissionPolicy')
        },
        { timeout: 60_000, interval: 500 },
      )
    })
    afterAll(() => workspace.close())

    /** The files, and for each Pod the commands that its controller would run. */
    function describeRepository(changed: string) {
      const is = (name: string) => changed.endsWith(name)
      const oci = `oci://${registry.host}/charts/web`
      const sourceRef = { kind: 'HelmRepository', name: 'charts' }
      const patch = `[{ "op": "add", "path": "/spec/hostPID", "value": ${is('patched-web')} }]`
      const files = {
        'cluster/namespaces.yaml': NAMESPACES,
        'cluster/flux.yaml': fluxKustomization({
          path: 'flux',
          targetNamespace: 'shop',
          postBuild: { substitute: { SHARED: `${is('oci')}` } },
        }),
        'flux/kustomization.yaml':
          'resources: [all.yaml]\nsecretGenerator: [{ name: given, files: [values.yaml], options: { disableNameSuffixHash: true } }]',
        'flux/values.yaml': `shared: ${is('index')}`,
        'flux/all.yaml': [
          fluxSource('HelmRepository', { url: charts.url }, 'charts'),
          fluxSource('OCIRepository', { url: oci, ref: { tag: '1.0.0' } }, 'charts'),
          helmRelease(
            {
              chart: { spec: { chart: 'web', version: '1.x', sourceRef } },
              valuesFrom: [{ kind: 'Secret', name: 'given' }],
            },
            'index',
          ),
          helmRelease(
            {
              chartRef: { kind: 'OCIRepository', name: 'charts' },
              targetNamespace: 'sales',
              values: { shared: variable('SHARED') },
            },
            'oci',
          ),
        ].join('---\n'),
        'cluster/argo.yaml': [
          application({ path: 'umbrella', helm: { valueFiles: ['prod.yaml'] } }, {}, 'umbrella'),
          application({
            path: 'base',
            kustomize: { namePrefix: 'patched-', patches: [{ patch, target: { kind: 'Pod' } }] },
          }),
          applicationSet(
            { git: { repoURL: REPO_URL, directories: [{ path: 'teams/*' }] } },
            '{{path.basename}}',
            '{{path}}',
          ),
        ].join('---\n'),
        'umbrella/Chart.yaml': chartYaml(
          'umbrella',
          dependsOn('web', `repository: "${charts.url}"`),
        ),
        'umbrella/prod.yaml': `web: { shared: ${is('umbrella')} }`,
        'base/kustomization.yaml': 'resources: [pod.yaml]',
        'base/pod.yaml': pod('web', true),
        'teams/sales/pod.yaml': pod('listed', is('listed')),
      }
      const commands: Record<string, string> = {
        'sales/listed': 'kubectl create -n sales -f teams/sales',
        'sales/sales-oci': `helm upgrade -i sales-oci ${oci} --plain-http --version 1.0.0 -n sales --set shared=${is('oci')}`,
        'shop/index': `helm upgrade -i index web --repo ${charts.url} --version 1.x -n shop -f flux/values.yaml`,
        'shop/patched-web': `cd base; kustomize edit set nameprefix patched-; kustomize edit add patch --kind Pod --patch '${patch}'; kubectl create -n shop -k .`,
        'shop/umbrella':
          'helm dependency update umbrella; helm upgrade -i umbrella ./umbrella -n shop -f umbrella/prod.yaml',
      }
      const repository = repositoryWith(files, SEARCH_PATH)
      const line = `. --render --library builtin:baseline --chart-host ${charts.host},${registry.host}`
      return {
        scan: () => repository.judge(line, SEARCH_PATH, { HOME: workspace.folder }),
        install: (name: string) => shell(`cd ${repository.at('.')}; ${commands[name]}`),
      }
    }

    test.each(PODS)(
      'with one value of %s changed is refused by the scan and by the API server',
      async (changed) => {
        const { scan, install } = describeRepository(changed)
        const { report, said } = await scan()
        expect(summarize(report)).toEqual(
          PODS.map((name) => `${name} ${name === changed ? 'fail' : 'pass'}`),
        )
        const reason = changed.startsWith('shop')
          ? 'violates PodSecurity'
          : "must not join the node's"
        expect(said).toContain(reason)
        expect(await install(changed)).toMatchObject({
          code: 1,
          stderr: expect.stringContaining(reason),
        })
      },
    )

    test('that the scan passes, also offline, is admitted', async () => {
      const { scan, install } = describeRepository('none')
      const passed = { exitCode: 0, coverage: { judged: PODS.length, notJudged: 0 } }
      expect((await scan()).report).toMatchObject(passed)
      for (const name of PODS) succeeded(await install(name))
      const { items } = JSON.parse(succeeded(await shell('kubectl get pods -A -o json')).stdout)
      expect(
        items.map(
          ({ metadata }: { metadata: Record<string, string> }) =>
            `${metadata.namespace}/${metadata.name}`,
        ),
      ).toEqual(PODS)
      await charts.close()
      const offline = await registry.while('down', () => describeRepository('none').scan())
      expect(offline.report).toMatchObject(passed)
    })

    describe('whose objects are valid', () => {
      /** Argo CD runs kubectl's code, and `flux diff` applies as Flux does, as a dry run. */
      const COMMANDS: Record<Way, string> = {
        flux: 'flux diff kustomization apps --path web/templates --progress-bar=false',
        helm4: 'helm install "$NAME" ./web -n shop --server-side=true',
        helm3: 'helm install "$NAME" ./web -n shop --server-side=false',
        argo: 'kubectl apply --dry-run=server -f web/templates',
        argoServer: 'kubectl apply --dry-run=server --server-side -f web/templates',
        argoReplace: 'kubectl create --dry-run=server -f web/templates',
      }

      beforeAll(async () => {
        const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
        const kustomizations = definition('kustomize.toolkit.fluxcd.io', 'Kustomization', open)
        succeeded(await shell('kubectl create -f -', WIDGETS + kustomizations))
        await waitForCrds(plane.api)
        succeeded(await shell('kubectl create ns flux-system; kubectl create -f -', APPLIERS.flux))
      })

      const GATE = manifest('v1', 'ConfigMap', 'flux-system/gates', {
        data: { args: '--feature-gates=UseHelm3Defaults=true' },
      })
      const [on, off] = [{ serverSideApply: true }, { serverSideApply: false }]

      test.each([
        ['the gate', `${helmRelease({})}---\n${GATE}`, false],
        ['the gate and its own setting', `${helmRelease({ install: on })}---\n${GATE}`, true],
        ['a beta version', helmRelease({}).replace('/v2', '/v2beta2'), false],
        [
          'an upgrade',
          helmRelease({ install: off, upgrade: { serverSideApply: 'enabled' } }),
          true,
        ],
      ])('has the method of a HelmRelease decided by %s', async (_, release, isRefused) => {
        const files = { ...toFiles('helm4', [podWith(REPEATED)]), 'cluster/applier.yaml': release }
        const { said } = await repositoryWith(files, SEARCH_PATH).judge('. --render')
        expect(said).toContain('hides previous definition of "LEVEL"')
        expect(said.includes('duplicate entries')).toBe(isRefused)
      })

      testVariants(WAYS, (way) => way === 'flux' || way === 'helm4')(
        'fails the scan where %s cannot apply them',
        async (way) => {
          const samples = SAMPLES.map(([what, object, refusing], at) => {
            const name = `${way.toLowerCase()}-${at}`
            const naming = 'generateName' in object.metadata ? 'generateName' : 'name'
            const named = { ...object, metadata: { ...object.metadata, [naming]: name } }
            return { what, name, object: named, isRefused: refusing.includes(way) }
          })
          const files = toFiles(
            way,
            samples.map(({ object }) => object),
          )
          const { report } = await repositoryWith(files, SEARCH_PATH).judge('. --render')
          const compared = samples.map(async ({ what, name, object, isRefused }) => {
            const folder = scratch(toFiles(way, [object])).at('.')
            const { code, stdout, stderr } = await shell(
              `cd ${folder}; NAME=${name}; ${COMMANDS[way]}`,
            )
            // For `flux diff`, a new object is a difference, which ends it with 1.
            const isApplied = way === 'flux' ? stdout.includes(' created') : code === 0
            const scanned = report.objects.find((each) => each.name.replace('*', '') === name)
            const failures = scanned?.findings.filter(
              ({ verdict, policy }) => verdict === 'fail' && policy === API_SERVER,
            )
            expect
              .soft(
                { server: !isApplied, scan: failures && failures.length > 0 },
                `${what}: ${stderr}`,
              )
              .toEqual({ server: isRefused, scan: isRefused })
          })
          await Promise.all(compared)
        },
      )
    })

    const APP = {
      'app/pod.yaml': pod('web', false),
      'app/deep/map.yaml': `${good(`"${variable(`CLAIM:-${variable('APP')}-data`)}"`)}data:\n  a: ${variable('EMPTY:=b')}\n`,
      'part/kustomization.yaml':
        'apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\ncommonAnnotations: { part: a }',
    }
    const LISTED = {
      'app/kustomization.yaml':
        'resources: [pod.yaml, deep/map.yaml]\nnamePrefix: a-\nimages: [{ name: registry.example.com/web, newName: other.example.com/web }]',
    }
    const postBuild = { substitute: { APP: 'wiki', EMPTY: '' } }

    /** A policy that fails every object with its fields as the message, so that reports can be compared. */
    const PRINTING = policyOf('false')
      .replace('[configmaps]', '[configmaps, pods]')
      .replace(
        /message: .*/,
        `messageExpression: "'%s'.format([[object.metadata.?labels.team.orValue(''), object.metadata.?annotations.part.orValue(''), object.?data.a.orValue(''), object.?spec.hostPID.orValue(false), object.?spec.containers[?0].image.orValue('')]])"`,
      )

    async function compare(files: Files, command: (said: string) => string) {
      const repository = repositoryWith({ 'rules/policy.yaml': PRINTING, ...files }, SEARCH_PATH)
      const ours = (await repository.judge('. --render')).report
      const line = command((await repository.judge('.')).said)
      const cli = `countersign() { "${process.execPath}" "${ROOT}/dist/cli/countersign.mjs" "$@" -o json; }`
      const { stdout, stderr } = await shell(`${cli}; cd ${repository.at('.')}; ${line}`)
      const list = ({ objects }: typeof ours) =>
        objects
          .flatMap(({ namespace, name, findings }) =>
            findings.map(({ message }) => `${namespace}/${name} ${message}`),
          )
          .sort()
      expect(list(ours).join()).toContain('.example.com/')
      expect(list(ours), stderr).toEqual(list(JSON.parse(stdout)))
    }

    test.each<[string, object, Files]>([
      [
        'a plain folder',
        { targetNamespace: 'shop', commonMetadata: { labels: { team: 'a' } } },
        {},
      ],
      [
        'a kustomization',
        {
          namePrefix: 'b-',
          nameSuffix: '-c',
          components: ['../part'],
          images: [
            { name: 'registry.example.com/web', newName: 'third.example.com/web', newTag: '2' },
          ],
          patches: [{ patch: pod('web', true) }],
        },
        LISTED,
      ],
    ])("has the objects that Flux's command, as printed, builds from %s", (_, spec, files) =>
      compare(
        { ...APP, ...files, 'flux.yaml': fluxKustomization({ path: './app', postBuild, ...spec }) },
        (said) => /run "(flux .*)"/.exec(said)?.[1] ?? '',
      ),
    )

    test("has the objects that Argo CD's edits build", () => {
      const kustomize = {
        namespace: 'sales',
        nameSuffix: '-c',
        commonLabels: { team: 'a' },
        components: ['../part'],
        images: ['registry.example.com/web=*:2'],
      }
      const edits = [
        'set namespace sales',
        'set namesuffix -- -c',
        'add label team:a',
        'add component ../part',
        "set image 'registry.example.com/web=*:2'",
      ]
      return compare(
        {
          ...APP,
          ...LISTED,
          'app/deep/map.yaml': good(),
          'argo.yaml': application({ path: 'app', kustomize }),
        },
        (said) =>
          `(cd app; ${edits.map((each) => `kustomize edit ${each};`).join('')}); ${/run "(kustomize .*)"/.exec(said)?.[1]}`,
      )
    })
  },
)
