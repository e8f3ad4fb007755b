import { describe, expect, test } from 'vitest'
import { deployment, object, pod, reported } from './objects.ts'
import { about, binding, policy, scanned, validatingPolicy, yamlOf } from './scanned.ts'

const variable = (body: string) => `\${${body}}`
const X = variable('X')
const ENC = 'ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]'
const sops = { mac: ENC, version: '3.9.0' }
const flux = (spec: object) => ({
  apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
  kind: 'Kustomization',
  metadata: { name: 'apps', namespace: 'flux-system' },
  spec,
})
const FLUX = flux({ postBuild: { substitute: { DEFINED: 'a' } } })
const SERVER = 'unknown API server validation'
const POLICY = 'unknown p validations[0]'
const FAILS = 'fail p validations[0]'
const CORE = about(['pods', 'secrets', 'configmaps', 'services', 'widgets'])
const FIRST = 'object.spec.containers[0]'
const script = (text: string) => pod({}, { command: ['/bin/sh', '-ec'], args: [text] })

describe('what SOPS has encrypted', () => {
  const secret = (body: object, name = 'a') => object('Secret', name, { ...body, sops })
  test.each([
    [
      'data passes a check of its metadata',
      secret({ data: { a: ENC } }),
      "object.metadata.name == 'a'",
      [],
    ],
    [
      'data fails a check of its metadata',
      secret({ data: { a: ENC } }),
      'has(object.metadata.labels)',
      [FAILS],
    ],
    [
      'keys are readable',
      secret({ stringData: { a: ENC } }),
      "object.data.all(key, key == 'a')",
      [],
    ],
    [
      'a plain neighbour is readable',
      secret({ data: { a: ENC, b: 'YQ==' } }),
      "object.data.b == 'YQ=='",
      [],
    ],
    ['data is unknown', secret({ data: { a: ENC } }), "object.data.a != ''", [POLICY]],
    [
      'stringData is unknown',
      secret({ stringData: { a: ENC } }),
      "object.data.all(k, object.data[k] != '')",
      [POLICY],
    ],
    [
      'a generated Secret is unknown',
      object('Secret', 'a', { data: { a: btoa(ENC) } }),
      "object.data.a != ''",
      [POLICY],
    ],
    [
      'a pull secret cannot be validated',
      secret({ type: 'kubernetes.io/dockerconfigjson', stringData: { '.dockerconfigjson': ENC } }),
      'true',
      [SERVER],
    ],
    [
      'a bad key is refused',
      secret({ data: { 'a b': ENC } }),
      'true',
      ['fail API server validation'],
    ],
    [
      'a flag cannot hide',
      { ...pod({ hostPID: ENC }), sops },
      '!has(object.spec.hostPID)',
      [SERVER, POLICY],
    ],
    [
      'without its metadata, it is plain text',
      object('Secret', 'a', { data: { a: ENC } }),
      'true',
      ['fail API server validation'],
    ],
  ])('%s', async (_, manifest, check, expected) => {
    const report = await scanned(yamlOf(manifest), [policy('p', check, CORE)])
    expect([report.faults, reported(report)]).toEqual([[], expected])
  })

  test('an update compares two encrypted versions', async () => {
    const text = yamlOf(secret({ data: { a: ENC } }))
    const rules = [policy('p', 'oldObject.data.a == object.data.a')]
    expect(reported(await scanned(text, rules, { old: [{ name: 'old.yaml', text }] }))).toEqual([
      POLICY,
    ])
  })
})

describe('a Flux variable', () => {
  const widget = {
    apiVersion: 'example.com/v1',
    kind: 'Widget',
    metadata: { name: 'a', namespace: 'a' },
  }
  const env = pod(
    {},
    {
      env: [
        { name: 'A', value: X },
        { name: 'B', value: 'b' },
      ],
    },
  )
  const disabled = { annotations: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' } }
  const privileged = { securityContext: { privileged: variable('X:=true') } }
  const unprivileged = `!${FIRST}.?securityContext.?privileged.orValue(false)`
  const noCurl = `!${FIRST}.args.exists(a, a.contains('curl'))`
  test.each([
    ['that nothing reads changes nothing', env, `${FIRST}.env[1].value == 'b'`, []],
    ['that a check reads is unknown', env, `${FIRST}.env[0].value != 'a'`, [POLICY]],
    [
      'in a custom resource is unknown',
      { ...widget, spec: { a: [{ b: X }] } },
      "object.spec == {'a': []} || object.spec.a[0].b != ''",
      [POLICY],
    ],
    [
      'in a name does not hide a failure',
      pod({ hostPID: true }, {}, { name: X }),
      '!has(object.spec.hostPID)',
      [SERVER, FAILS],
    ],
    [
      'does not excuse another invalid field',
      pod({}, { name: 'Web', image: X }),
      'true',
      ['fail API server validation', SERVER],
    ],
    ['cannot hide a flag', pod({}, privileged), unprivileged, [SERVER, POLICY]],
    [
      'cannot hide a flag of a workload',
      deployment({}, privileged),
      unprivileged,
      [SERVER, `${POLICY} via Pod`],
    ],
    ['cannot hide a whole struct', pod({}, { securityContext: X }), unprivileged, [SERVER, POLICY]],
    ['cannot hide a key', pod({}, { securityContext: { [X]: true } }), unprivileged, [SERVER]],
    ['cannot hide an argument', pod({}, { args: [variable('X:=curl')] }), noCurl, [POLICY]],
    [
      'in a limit may exceed the request',
      pod({}, { resources: { limits: { memory: X }, requests: { memory: '1Gi' } } }),
      'true',
      [SERVER],
    ],
    [
      'in a limit stands in for the request',
      pod({}, { resources: { limits: { cpu: X } } }),
      `${FIRST}.resources.requests.cpu == '2'`,
      [SERVER, POLICY],
    ],
    [
      'may decide what its neighbours mean',
      object('Service', 'a', {
        spec: { type: X, externalTrafficPolicy: 'Local', ports: [{ port: 80 }] },
      }),
      'true',
      [SERVER],
    ],
    ["in a script is the shell's", script(`curl ${X}`), noCurl, [FAILS]],
    ["in a script is Flux's if it is defined", script(variable('DEFINED')), noCurl, [POLICY]],
    ['that is not closed may swallow other fields', script('${X:+'), 'true', [SERVER]],
    ['that is escaped is text', pod({}, { args: [`$${X}`] }), noCurl, []],
    ['in an object that opts out is text', pod({}, { args: [X] }, disabled), noCurl, []],
  ])('%s', async (_, manifest, check, expected) => {
    const report = await scanned(yamlOf(FLUX, manifest), [policy('p', check, CORE)])
    expect([report.faults, reported(report)]).toEqual([[], expected])
  })

  test.each([
    ['no Kustomization substitutes', flux({ path: './apps' }), 'fail'],
    [
      'a patch turns substitution on',
      flux({ patches: [{ patch: 'spec: {postBuild: {}}' }] }),
      'unknown',
    ],
  ])('if %s, a name with one gives %s', async (_, kustomization, verdict) => {
    const report = await scanned(yamlOf(pod({}, {}, { name: X }), kustomization), [
      policy('p', 'true'),
    ])
    expect(report.objects[0]?.verdict).toBe(verdict)
  })

  test('is unknown to a ValidatingPolicy', async () => {
    const rules = [validatingPolicy('p', `${FIRST}.env[0].value != 'a'`)]
    expect(reported(await scanned(yamlOf(FLUX, env), rules))).toEqual([POLICY])
  })

  test('in a label leaves the selector open for that object alone', async () => {
    const rules = [
      policy('p', 'false', about(['pods'], { objectSelector: { matchLabels: { a: 'b' } } })),
    ]
    const pods = [{ a: X }, { a: 'b', c: X }, { a: 'b' }].map((labels) => pod({}, {}, { labels }))
    const { objects } = await scanned(yamlOf(...pods, FLUX), rules)
    expect(objects.map(({ verdict }) => verdict)).toEqual(['unknown', 'unknown', 'fail', 'skip'])
  })

  test('in a quota is no input error', async () => {
    const quota = object('ResourceQuota', 'q', { spec: { hard: { pods: X } } })
    const report = await scanned(yamlOf(FLUX, quota, pod()), [policy('p', 'true')])
    expect([report.faults, reported(report)]).toEqual([[], [SERVER]])
  })

  test.each([
    object('ConfigMap', 'limits', { data: { most: X } }),
    object('Secret', 'limits', { data: { most: ENC }, sops }),
  ])('in the params, as in a $kind, is unknown', async (params) => {
    const paramRef = { name: 'limits', namespace: 'default', parameterNotFoundAction: 'Deny' }
    const paramKind = { apiVersion: 'v1', kind: params.kind }
    const rules = [
      policy('p', "params.data.most != ''", { ...about(['pods']), paramKind }),
      binding('p', { paramRef }),
    ]
    const report = await scanned(yamlOf(FLUX, params, pod()), rules)
    expect([report.faults, reported(report)]).toEqual([[], [POLICY]])
  })
})
