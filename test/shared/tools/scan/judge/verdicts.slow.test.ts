import { describe, expect, test } from 'vitest'
import { formatField } from '#shared/tools/scan/names.ts'
import { deployment, object, pod, reported } from '../objects.ts'
import { about, binding, policy, scanned, yamlOf } from '../scanned.ts'
import { SERVER_MADE } from './rows.ts'

const POD = yamlOf(pod())
const actions = (...validationActions: string[]) => binding('p', { validationActions })

describe('policies judge the object that the API server makes', () => {
  test.each(SERVER_MADE)('$name', async ({ manifest, check, isAdmitted }) => {
    const { exitCode } = await scanned(yamlOf(manifest), [policy('p', check)])
    expect(exitCode).toBe(isAdmitted ? 0 : 1)
  })
})

describe('verdicts', () => {
  const broken = 'object.spec.absent == 1'
  test.each([
    ['a check that holds', 'pass', 0, [policy('p', 'true'), actions('Deny')]],
    ['a false check under Deny', 'fail', 1, [policy('p', 'false'), actions('Deny')]],
    ['a false check under Warn', 'warn', 0, [policy('p', 'false'), actions('Warn')]],
    ['a false check under Audit', 'warn', 0, [policy('p', 'false'), actions('Audit')]],
    [
      'a second binding that denies',
      'fail',
      1,
      [policy('p', 'false'), actions('Warn'), binding('p', {}, 'second')],
    ],
    ['an error', 'fail', 1, [policy('p', broken)]],
    ['an ignored error', 'skip', 0, [policy('p', broken, { failurePolicy: 'Ignore' })]],
    [
      'an ignored error beside a false check',
      'fail',
      1,
      [policy('p', [broken, 'false'], { failurePolicy: 'Ignore' })],
    ],
    [
      'an error in an annotation, even under Warn,',
      'fail',
      1,
      [
        policy('p', 'true', {
          auditAnnotations: [{ key: 'a', valueExpression: 'string(object.absent)' }],
        }),
        actions('Warn'),
      ],
    ],
    ['a policy on another resource', 'skip', 0, [policy('p', 'false', about(['services']))]],
    [
      'a false match condition',
      'skip',
      0,
      [policy('p', 'false', { matchConditions: [{ name: 'never', expression: 'false' }] })],
    ],
  ])('%s is a %s, with exit code %i', async (_, verdict, exitCode, policies) => {
    expect(await scanned(POD, policies)).toMatchObject({
      exitCode,
      objects: [{ verdict }],
      counts: { [verdict]: 1 },
    })
  })

  test('every failed validation is told, though the API server tells one', async () => {
    const report = await scanned(POD, [
      policy('p', ['false', 'true', '1 > 2']),
      policy('q', 'false'),
    ])
    expect(reported(report)).toEqual([
      'fail p validations[0]',
      'fail p validations[2]',
      'fail q validations[0]',
    ])
  })

  test('a skip has its reason', async () => {
    const { objects } = await scanned(POD, [policy('p', 'false', about(['services']))])
    expect(objects[0]?.skipped).toEqual([{ policy: 'p', reason: 'no rule covers CREATE pods' }])
  })

  test('warnings fail a scan that asks for it', async () => {
    const report = await scanned(POD, [policy('p', 'false'), actions('Warn')], {
      failsOnWarnings: true,
    })
    expect(report.exitCode).toBe(1)
  })

  test('each field that the API server refuses is a finding, and no policy passes', async () => {
    const { objects, counts } = await scanned(
      yamlOf(pod({ restartPolicy: 'No' }, { name: 'Web' })),
      [policy('p', 'true')],
    )
    expect(objects[0]?.findings.map(({ place }) => place.line)).toEqual([7, 9])
    expect(counts.pass).toBe(0)
  })
})

describe('objects that matching could mistake for one another', () => {
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources: ['*'] }
  const labels = { tier: 'gold' }
  test.each([
    ['a label', { objectSelector: { matchLabels: labels } }, pod(), pod({}, {}, { labels })],
    [
      'the name',
      { resourceRules: [{ ...rule, resourceNames: ['db'] }] },
      pod(),
      pod({}, {}, { name: 'db' }),
    ],
    [
      'an excluded name',
      { excludeResourceRules: [{ ...rule, resourceNames: ['web'] }] },
      pod(),
      pod({}, {}, { name: 'db' }),
    ],
    [
      'the namespace',
      { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } } },
      pod(),
      pod({}, {}, { namespace: 'shop' }),
    ],
    [
      'the label of a Namespace',
      { namespaceSelector: { matchLabels: labels } },
      object('Namespace', 'a'),
      object('Namespace', 'a', {}, { labels }),
    ],
  ])('are told apart by %s', async (_, matchResources, other, matched) => {
    const { objects } = await scanned(yamlOf(other, matched, other), [
      policy('p', 'false'),
      binding('p', { matchResources }),
    ])
    expect(objects.map(({ verdict }) => verdict)).toEqual(['skip', 'fail', 'skip'])
  })
})

describe('operations', () => {
  const settings = (value: string) => yamlOf(object('ConfigMap', 'web', { data: { value } }))
  const old = [{ name: 'old.yaml', text: settings('a') }]
  const unchanged = 'oldObject == null || oldObject.data == object.data'
  test.each([
    ["the client's own options are not known", {}, 'has(request.options.fieldManager)', 'unknown'],
    ['an object is new by default', {}, unchanged, 'pass'],
    ['one with an old version is updated', { old }, unchanged, 'fail'],
    ['unless CREATE is asked for', { old, operation: 'CREATE' }, unchanged, 'pass'],
    [
      'an UPDATE cannot be compared with an old version that is missing',
      { operation: 'UPDATE' },
      unchanged,
      'unknown',
    ],
    [
      'but what does not read it is decided',
      { operation: 'UPDATE' },
      "request.operation == 'UPDATE'",
      'pass',
    ],
    [
      'a DELETE has the manifest as its old object',
      { operation: 'DELETE' },
      "object == null && oldObject.data.value == 'b'",
      'pass',
    ],
    [
      'the namespace is given to objects without one',
      { namespace: 'shop' },
      "object.metadata.namespace == 'shop'",
      'pass',
    ],
  ] as const)('%s', async (_, more, check, verdict) => {
    expect((await scanned(settings('b'), [policy('p', check)], more)).objects).toMatchObject([
      { verdict },
    ])
  })
})

describe('workloads', () => {
  const onPods = policy(
    'p',
    '!has(object.spec.hostPID) || object.spec.hostPID == false',
    about(['pods']),
  )
  const template = { spec: pod({ hostPID: true, restartPolicy: 'Never' }).spec }
  const cronJob = object('CronJob', 'web', {
    spec: { schedule: '@daily', jobTemplate: { spec: { template } } },
  })
  const shared = yamlOf(deployment({ hostPID: true }))

  test.each([
    ['spec.template.spec.hostPID', shared],
    ['spec.jobTemplate.spec.template.spec.hostPID', yamlOf(cronJob)],
  ])('a policy on Pods finds %s', async (path, text) => {
    const report = await scanned(text, [onPods])
    expect(reported(report)).toEqual(['fail p validations[0] via Pod'])
    expect(report.objects[0]?.findings[0]?.fields.map((each) => formatField(each.path))).toEqual([
      path,
    ])
  })

  const baseline = object(
    'Namespace',
    'default',
    {},
    { labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } },
  )
  test.each([
    [
      'a violation of the workload is not reported again for its Pod',
      [policy('p', 'false')],
      ['fail p validations[0]'],
    ],
    ['nor is a warning', [policy('p', 'false'), actions('Warn')], ['warn p validations[0]']],
    [
      'a policy that passes the workload may refuse its Pod',
      [policy('p', "object.kind != 'Pod'")],
      ['fail p validations[0] via Pod'],
    ],
    [
      'a refused workload does not hide the violation of its Pod',
      [policy('a', 'false'), policy('p', "object.kind != 'Pod'")],
      ['fail a validations[0]', 'fail p validations[0] via Pod'],
    ],
    [
      'the user of a Pod is its controller',
      [
        policy(
          'p',
          "request.userInfo.username.endsWith(':replicaset-controller')",
          about(['pods']),
        ),
      ],
      [],
    ],
    [
      'Pod Security refuses the Pod',
      [policy('p', 'true'), baseline],
      ['warn API server warning', 'fail API server PodSecurity via Pod'],
    ],
  ])('%s', async (_, policies, expected) => {
    expect(reported(await scanned(shared, policies))).toEqual(expected)
  })

  test('have the namespace of their Pods, whatever the template says', async () => {
    const rule = policy('p', "object.metadata.namespace != 'default'", about(['pods']))
    const { objects } = await scanned(shared, [rule])
    expect(objects[0]?.findings[0]?.fields).toMatchObject([{ path: ['metadata', 'namespace'] }])
  })

  const { spec } = deployment() as { spec?: { template: object } }
  const job = { template: { spec: pod({ restartPolicy: 'Never' }).spec }, parallelism: 0 }
  const cron = { schedule: '@daily', jobTemplate: { spec: job } }

  test.each([
    ['replicas: 0', object('Deployment', 'web', { spec: { ...spec, replicas: 0 } })],
    ['paused: true', object('Deployment', 'web', { spec: { ...spec, paused: true } })],
    ['parallelism: 0', object('CronJob', 'web', { spec: cron })],
  ])('with %s have no Pod to judge, which is said at that line', async (setting, workload) => {
    const text = yamlOf(workload)
    const line = text.split('\n').findIndex((each) => each.includes(setting)) + 1
    const { notices } = await scanned(text, [onPods])
    expect(notices.filter(({ type }) => type === 'info')).toMatchObject([
      { message: expect.stringContaining(`"${setting}"`), place: { line } },
    ])
  })

  test('get one warning from a policy about every kind', async () => {
    const rules = [
      policy('p', 'has(object.metadata.annotations)'),
      binding('p', { validationActions: ['Warn'] }),
    ]
    expect(reported(await scanned(yamlOf(deployment()), rules))).toEqual(['warn p validations[0]'])
  })

  test('are judged alone on request', async () => {
    expect(reported(await scanned(shared, [onPods], { hasControllers: false }))).toEqual([])
  })
})

test('scanned objects use up a quota together, but the same one counts once', async () => {
  const quota = object('ResourceQuota', 'few', { spec: { hard: { pods: 1 } } })
  const { objects } = await scanned(yamlOf(pod(), pod(), pod({}, {}, { name: 'db' })), [
    policy('p', 'true'),
    quota,
  ])
  expect(objects.map(({ verdict }) => verdict)).toEqual(['pass', 'pass', 'fail'])
})
