import { describe, expect, test } from 'vitest'
import { storedNamespace } from '#test/fakes/running.ts'
import { policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  audit,
  policyWith,
  run,
  type Setup,
  signedPod,
  unsigned,
  unsignedPod,
  useDumps,
  world,
} from './setup.ts'

useDumps()

const selecting = (key: string, value: string) => ({
  matchExpressions: [{ key, operator: 'In', values: [value] }],
})

const validating = (expression: string, more = '') =>
  policyText(world.keys, {
    spec: '  validationConfigurations: {required: false}',
    validations: `    - expression: ${JSON.stringify(expression)}\n${more}`,
  })

describe('what applies', () => {
  const exception = (spec: string) => `apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: legacy, namespace: shop}
spec:
  policyRefs: [{name: signed, kind: ImageValidatingPolicy}]
  ${spec}
`
  const where = (expression: string) =>
    `matchConditions: [{name: only, expression: ${JSON.stringify(expression)}}]`
  const namespaces = [storedNamespace('shop', { tier: 'a' }), storedNamespace('lab', { tier: 'b' })]
  const api = { api: { server: 'https://api.shop.test', tokenEnv: 'API' } }

  // The Pods run the same image, so a verdict that was shared wrongly would show.
  testVariants<[string, () => string[]]>(
    [
      [
        'a label in a condition',
        () => [policyWith(`  ${where("object.metadata.labels.app == 'b'")}`)],
      ],
      [
        'a condition that a creation does not decide',
        () => [
          policyWith(`  ${where("oldObject != null || object.?metadata.name.orValue('') == 'b'")}`),
        ],
      ],
      [
        'a test for a member of the request',
        () => [policyWith(`  ${where("has(request.name) && request.name == 'b'")}`)],
      ],
      ['the name in the request', () => [policyWith(`  ${where("request.name == 'b'")}`)]],
      [
        'the namespace in the request',
        () => [policyWith(`  ${where("request.namespace == 'lab'")}`)],
      ],
      ['the object in the request', () => [validating("request.object.metadata.name == 'a'")]],
      ['the namespace object', () => [validating("namespaceObject.metadata.labels.tier == 'a'")]],
      ['the whole object', () => [validating("[object].all(o, o.metadata.name == 'a')")]],
      ['an exception', () => [policyWith(''), exception(where("object.metadata.name == 'a'"))]],
      ['an object selector', () => [policyWith('    objectSelector: {matchLabels: {app: b}}')]],
      [
        'a namespace selector',
        () => [policyWith('    namespaceSelector: {matchLabels: {tier: b}}')],
      ],
      [
        'a resource name',
        () => [policyWith('').replace('resources: [', 'resourceNames: [b], resources: [')],
      ],
      [
        'a namespaced policy',
        () => [
          policyWith('')
            .replace('kind: Image', 'kind: NamespacedImage')
            .replace('name: signed', 'name: signed\n  namespace: lab'),
        ],
      ],
    ],
    oneIn(3),
  )('%s tells two Pods apart', async (about, policies) => {
    const pods = [
      unsignedPod('a', { labels: { app: 'a' } }),
      unsignedPod('b', { labels: { app: 'b' }, namespace: 'lab' }),
    ]
    const { found } = await audit([...namespaces, ...pods], { policies: policies(), cluster: api })
    expect(found).toEqual(about === 'an exception' ? ['b fail', 'a skip'] : ['b fail'])
  })

  test("a message that quotes the Pod is that Pod's own", async () => {
    const policies = [validating('false', '      messageExpression: string(object.metadata.name)')]
    const { findings } = await audit([signedPod('a'), signedPod('b')], { policies })
    expect(findings.map(({ message }) => message)).toEqual(['a', 'b'])
  })

  testVariants<[string, () => Setup, string[], number]>(
    [
      [
        'a policy that only audits fails it',
        () => ({ policies: [policyWith('  validationActions: [Audit]')] }),
        ['web fail'],
        1,
      ],
      ['a cluster in audit mode fails it', () => ({ cluster: { mode: 'audit' } }), ['web fail'], 1],
      [
        'an exception for its tag exempts it',
        () => ({ policies: [policyWith(''), exception(`images: ["${unsigned.tagged}"]`)] }),
        ['web skip'],
        0,
      ],
      [
        'an exception that the cluster does not list is ignored',
        () => ({
          policies: [policyWith(''), exception('images: ["*"]')],
          cluster: { exceptions: [] },
        }),
        ['web fail'],
        1,
      ],
      [
        'a policy that the cluster does not list is ignored',
        () => ({
          policies: [policyText(world.keys, { name: 'other' }), validating('true')],
          cluster: { policies: ['signed'] },
        }),
        [],
        0,
      ],
      [
        "the config's namespace selector leaves it out",
        () => ({ cluster: { webhooks: { namespaceSelector: selecting('tier', 'b') } } }),
        ['web not-covered'],
        0,
      ],
      [
        "the config's object selector leaves it out",
        () => ({ cluster: { webhooks: { objectSelector: selecting('app', 'b') } } }),
        ['web not-covered'],
        0,
      ],
      [
        'a validation that reads the user is unknown',
        () => ({ policies: [validating("request.userInfo.username != 'eve'")] }),
        ['web unknown'],
        2,
      ],
      [
        'a policy that reads the cluster is unknown in a dump',
        () => ({
          policies: [
            validating("resource.Get('v1', 'configmaps', 'shop', 'a').data.open == 'yes'"),
          ],
          cluster: api,
        }),
        ['web unknown'],
        2,
      ],
    ],
    oneIn(3),
  )('for an unsigned Pod, %s', async (_, setup, expected, expectedCode) => {
    const { found, code } = await audit([...namespaces, unsignedPod('web')], setup())
    expect({ found, code }).toEqual({ found: expected, code: expectedCode })
  })

  test.each<[string, () => string[]]>([
    ['a match condition', () => [policyWith(`  ${where("request.userInfo.username == 'ci'")}`)]],
    ['an exception', () => [policyWith(''), exception(where("request.userInfo.username != 'ci'"))]],
  ])('where %s reads the user, only a Pod that would fail is unknown', async (_, policies) => {
    const { found } = await audit([signedPod('good'), unsignedPod('bad')], { policies: policies() })
    expect(found).toEqual(['bad unknown'])
  })

  test.each([
    [
      'opts out of background scans',
      () => policyWith('  evaluation: {background: {enabled: false}}'),
      /background/,
    ],
    ['matches no Pod creation', () => policyWith('').replace('CREATE, ', ''), /creation of Pods/],
  ])('a policy that %s is named as left out, and alone is never clean', async (_, policy, why) => {
    const policies = [policy(), validating('true').replace('name: signed', 'name: trivial')]
    const { found, code, report } = await audit([unsignedPod('web')], { policies })
    expect({ found, code }).toEqual({ found: [], code: 0 })
    expect(report.policies[0]?.skipped).toMatch(why)
    expect((await run([unsignedPod('web')], { policies, args: ['-o', 'csv'] })).err).toMatch(why)
    expect(await audit([unsignedPod('web')], { policies: [policy()] })).toMatchObject({
      code: 2,
      report: { clusters: [{ error: expect.stringMatching(why) }] },
    })
  })

  const NEVER_VERIFIES =
    'true || verifyImageSignatures(images.containers[0], [attestors.release]) > 0'
  const APART = '  failurePolicy: Ignore'

  test.each([
    ['evidence for required counts within one webhook', NEVER_VERIFIES, '', []],
    ['it does not count from another', NEVER_VERIFIES, APART, ['web fail']],
    ['for default deny it does', 'true', APART, []],
  ])('%s', async (_, expression, spec, expected) => {
    const validations = `    - expression: "${expression}"`
    const policies = [
      policyWith(''),
      policyText(world.keys, { name: 'requiring', spec, validations }),
    ]
    expect((await audit([signedPod('web')], { policies })).found).toEqual(expected)
  })

  test('kube-system is judged where the webhooks cover it', async () => {
    const cluster = { webhooks: { safeSelectors: false } }
    const system = unsignedPod('dns', { namespace: 'kube-system' })
    expect((await audit([system], { cluster })).found).toEqual(['dns fail'])
  })

  test('kube-system is judged by the policies of image reviews alone', async () => {
    const policies = [
      policyWith(''),
      policyText(world.keys, { name: 'strict', attestors: ['other'] }),
    ]
    const cluster = { imageReview: { policies: ['signed'] } }
    const system = { namespace: 'kube-system' }
    const pods = [signedPod('good', system), unsignedPod('bad', system)]
    expect(await audit(pods, { policies, cluster })).toMatchObject({
      found: ['bad fail', 'bad not-covered', 'good not-covered'],
      code: 1,
    })
  })

  test('kube-system is not covered, and only break-glass makes that exit with 1', async () => {
    const system = unsignedPod('dns', { namespace: 'kube-system' })
    expect(await audit([system])).toMatchObject({ found: ['dns not-covered'], code: 0 })
    const open = storedNamespace('shop', { 'countersign.dev/break-glass': '' })
    expect(await audit([open, unsignedPod('web')])).toMatchObject({
      found: ['web not-covered'],
      code: 1,
    })
  })

  test.each<[string, () => Setup]>([
    [
      "a policy's",
      () => ({ policies: [policyWith('    namespaceSelector: {matchLabels: {tier: b}}')] }),
    ],
    [
      "the config's",
      () => ({ cluster: { webhooks: { namespaceSelector: selecting('tier', 'b') } } }),
    ],
  ])('%s selector is unknown without the Namespace', async (_, setup) => {
    expect((await audit([signedPod('web')], setup())).findings).toMatchObject([
      { type: 'unknown', message: expect.stringContaining('the dump lacks it') },
    ])
  })
})
