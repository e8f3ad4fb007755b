import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { blocksOf, ROOT, readPage } from '#test/docs/pages.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ALL_OPTIONS, CHART } from './parts/chart.ts'
import { isMissing } from './parts/programs.ts'
import { serverFile } from './parts/serve.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

const IMAGE = { repository: 'registry.example.com/countersign', tag: '1' }
const OWN_IMAGE = { image: IMAGE, configInImage: true }
const FILES = { image: IMAGE, config: 'policies: ./policies/', policies: { a: 'text' } }

describe.skipIf(isMissing('helm'))('the chart', () => {
  const workspace = new Workspace()
  afterAll(() => workspace.close())
  const helm = (line: string, values: object) =>
    workspace.run('helm', [...line.split(' '), CHART, '--values=-'], {
      input: JSON.stringify(values),
    })
  const render = (values: object) => helm('template countersign --namespace=countersign', values)
  const objectsOf = async (values: object) =>
    parseAllDocuments(succeeded(await render(values)).stdout).map((each) => each.toJS())
  const [guide] = blocksOf(readPage('docs/guides/server.md')).filter(
    ({ language }) => language === 'yaml',
  )

  test.each([
    ['every option', { ...FILES, ...ALL_OPTIONS }],
    ["the manual's values", { ...OWN_IMAGE, ...parse(guide!.text) }],
  ])('passes helm lint with %s', async (_, values) => {
    // Lint only logs the refusals of a template.
    const linted = await helm('lint --strict --namespace=countersign', values)
    expect(linted).toMatchObject({ code: 0, stderr: '' })
  })

  test('is what the plain manifests are rendered from: run npm run generate:manifests', async () => {
    const script = path.join(ROOT, 'infra/scripts/manifests.ts')
    const { stdout } = succeeded(await workspace.run(process.execPath, [script]))
    expect(serverFile('kubernetes.yaml')).toBe(stdout)
  })

  test.each([
    [
      'unknown keys',
      { ...OWN_IMAGE, replicaCount: 3, tls: { certManager: { enable: true } } },
      ["'replicaCount' not allowed", "'enable' not allowed"],
    ],
    [
      'values of the wrong type or range',
      { ...OWN_IMAGE, replicas: 0, shutdown: { delaySeconds: 5000 }, podLabels: { a: true } },
      ["'/replicas'", "'/shutdown/delaySeconds'", "'/podLabels/a'"],
    ],
    [
      'a tag in the repository, a short digest and root',
      {
        configInImage: true,
        image: { repository: 'example.com/a:1', digest: 'sha256:a' },
        podSecurityContext: { runAsUser: 0 },
      },
      ["'/image/repository'", "'/image/digest'", "'/podSecurityContext/runAsUser'"],
    ],
    [
      'files that leave the folder or that a volume would hide',
      { ...FILES, files: { '../a': 'a', 'tls/b': 'b' }, policies: { '..data': 'c' } },
      ["'../a'", "'tls/b'", "'..data'"],
    ],
    ['no values', {}, ['image.repository is required', 'image.tag or', 'exactly one of']],
    ['two sources of the config', { ...FILES, configInImage: true }, ['exactly one of']],
    ['policies that nothing would read', { ...OWN_IMAGE, policies: { a: 'a' } }, ['only with']],
    ['one ConfigMap', { image: IMAGE, existingConfigMaps: { config: 'a' } }, ['needs both']],
    [
      'a file name as the config, and no policies',
      { image: IMAGE, config: 'countersign.yaml' },
      ['config needs policies', 'config must be the text'],
    ],
    ['two policies for one file', { ...FILES, policies: { a: '1', 'a.yaml': '2' } }, ['rename']],
    [
      'cert-manager without an issuer and a host',
      { ...OWN_IMAGE, tls: { certManager: { enabled: true } } },
      ['issuerRef.name is required', "the endpoint's host"],
    ],
    [
      'one Secret for the webhooks and the controller',
      { ...OWN_IMAGE, controller: { enabled: true, existingSecret: 'countersign' } },
      ['must differ'],
    ],
  ])('refuses %s', async (_, values, reasons) => {
    const { code, stderr } = await render(values)
    expect(code).toBe(1)
    for (const reason of reasons) expect(stderr).toContain(reason)
  })

  test('does not turn verification off in the namespace default', async () => {
    expect((await helm('template countersign', OWN_IMAGE)).stderr).toContain('would relabel')
    const unmanaged = { ...OWN_IMAGE, namespace: { manage: false } }
    expect(succeeded(await helm('template a', unmanaged)).stdout).not.toContain('break-glass')
  })

  test.each([
    ['its own image', OWN_IMAGE],
    ['files', FILES],
  ])('gives both Deployments a token for Vault alone, with %s', async (_, values) => {
    const vault = { tokenFile: '/run/vault/jwt' }
    const objects = await objectsOf({ ...values, vault, controller: { enabled: true } })
    const pods = objects
      .filter(({ kind }) => kind === 'Deployment')
      .map(({ spec }) => spec.template.spec)
    const serviceAccountToken = { path: 'jwt', audience: 'vault', expirationSeconds: 3600 }
    const wanted = [
      { name: 'vault-token', mountPath: '/run/vault', readOnly: true },
      { name: 'vault-token', projected: { sources: [{ serviceAccountToken }] } },
    ]
    expect(pods.map((pod) => [pod.containers[0].volumeMounts.at(-1), pod.volumes.at(-1)])).toEqual([
      wanted,
      wanted,
    ])
  })

  test.each([
    ['its own image', OWN_IMAGE],
    ['files', FILES],
  ])('mounts the token file of each Deployment in that one alone, with %s', async (_, values) => {
    const mount = (name: string) => ({
      extraVolumes: [{ name, secret: { secretName: name } }],
      extraVolumeMounts: [{ name, mountPath: '/run/login' }],
    })
    const controller = { enabled: true, ...mount('login-controller') }
    const mounted = (await objectsOf({ ...values, ...mount('login-api'), controller }))
      .filter(({ kind }) => kind === 'Deployment')
      .map(
        ({
          metadata,
          spec: {
            template: { spec },
          },
        }) => [
          metadata.name.endsWith('controller'),
          ...[...spec.volumes, ...spec.containers[0].volumeMounts]
            .map(({ name }) => name)
            .filter((name) => name.startsWith('login')),
        ],
      )
    expect(mounted.sort()).toEqual([
      [false, 'login-api', 'login-api'],
      [true, 'login-controller', 'login-controller'],
    ])
  })

  test(
    "gives each release's dashboard its own names, and the labels for Grafana",
    FULL_ONLY,
    async () => {
      const findDashboard = async (namespace: string, dashboard: object) => {
        const values = { ...OWN_IMAGE, serviceMonitor: { enabled: true, dashboard } }
        const { stdout } = succeeded(await helm(`template a --namespace=${namespace}`, values))
        const objects = parseAllDocuments(stdout).map((each) => each.toJS())
        return objects.find(({ kind }) => kind === 'ConfigMap')
      }
      const own = { labels: { team: 'a' }, annotations: { grafana_folder: 'Security' } }
      const both = [await findDashboard('one', {}), await findDashboard('two', own)]
      expect(both).toMatchObject([
        { metadata: { labels: { grafana_dashboard: '1' } } },
        { metadata: own },
      ])
      const names = both.flatMap(({ data }) =>
        Object.entries<string>(data).flatMap(([file, text]) => {
          const { uid, title } = JSON.parse(text)
          return [file, uid, title]
        }),
      )
      expect(new Set(names).size).toBe(6)
      expect(await findDashboard('one', { enabled: false })).toBeUndefined()
    },
  )

  test('closes the metrics and the controller under a network policy without peers', async () => {
    const enabled = { enabled: true }
    const objects = await objectsOf({ ...OWN_IMAGE, networkPolicy: enabled, controller: enabled })
    const policies = objects.filter(({ kind }) => kind === 'NetworkPolicy')
    expect(policies.map(({ spec }) => [spec.policyTypes, spec.ingress])).toEqual([
      [['Ingress'], [{ ports: [{ protocol: 'TCP', port: 8443 }] }]],
      [['Ingress'], undefined],
    ])
  })
})
