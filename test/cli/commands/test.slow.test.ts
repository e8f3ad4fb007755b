import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { minimal } from '#test/cli/config/parse-setup.ts'
import {
  image,
  PEM,
  pod,
  policy,
  result,
  run,
  testFile,
  USUAL,
  useRegistry,
} from './test-project.ts'

useRegistry()

describe('countersign test', () => {
  test('passes when every result is as expected', async () => {
    const results = result('good', 'pass') + result('default/bad', 'fail')
    expect(await run({ ...USUAL(), 'kyverno-test.yaml': testFile(results) })).toMatchObject({
      code: 0,
      err: '',
      out: `signatures @/kyverno-test.yaml
  ✓ signed  Pod/good  pass
  ✓ signed  Pod/bad   fail

1 test: 2 passed, 0 failed
`,
    })
  })

  test.each([
    [
      'an unsigned image that was expected to pass',
      result('bad', 'pass'),
      '✗ signed  Pod/bad  fail, expected pass\n      not signed\n',
    ],
    [
      'a signed image that was expected to fail',
      result('good', 'fail'),
      '✗ signed  Pod/good  pass, expected fail\n      success\n',
    ],
    [
      'a resource that the test does not have',
      result('other', 'fail'),
      '✗ signed  Pod/other  missing, expected fail\n      the test has no resource Pod/other\n',
    ],
    [
      'a resource of another kind',
      result('bad', 'fail').replace('kind: Pod', 'kind: Job'),
      'the test has no resource Job/bad\n',
    ],
    [
      'a policy that the test does not have',
      result('bad', 'fail').replace('signed', 'typo'),
      'the test has no image policy named typo; it has signed\n',
    ],
    [
      'no result at all',
      '',
      'error the test has no expected result for its policies, so it could never fail\n',
    ],
  ])('fails for %s', async (_, results, says) => {
    const { code, out } = await run({ ...USUAL(), 'kyverno-test.yaml': testFile(results) })
    expect(code).toBe(1)
    expect(out).toContain(says)
  })

  test('fails where there is no test', async () => {
    const { code, err } = await run({ 'policy.yaml': policy() })
    expect({ code, err }).toEqual({ code: 2, err: 'countersign test: no kyverno-test.yaml in @\n' })
  })

  test.each([
    [
      'in the test file',
      { 'kyverno-test.yaml': 'policies: [policy.yaml]\nresult: []\n' },
      '@/kyverno-test.yaml:2:1  result: unknown field "result"',
    ],
    [
      'in a policy',
      { 'policy.yaml': policy({ spec: '  typo: 1' }) },
      '@/policy.yaml:9:3  spec.typo: unknown field "typo"',
    ],
    ['in a resource', { 'resources.yaml': 'a: [\n' }, '@/resources.yaml:2:1'],
    [
      'checks that nobody makes',
      { 'kyverno-test.yaml': testFile(result('good', 'pass'), 'checks: [{}]\n') },
      'checks: checks are not supported: write results',
    ],
  ])('tells what is wrong %s', async (_, files, says) => {
    const { code, out } = await run({
      ...USUAL(),
      'kyverno-test.yaml': testFile(result('good', 'pass')),
      ...files,
    })
    expect(code).toBe(1)
    expect(out).toContain(says)
  })

  test('a policy that is not about a resource passes it, and is not with --strict', async () => {
    const files = {
      ...USUAL(),
      'policy.yaml': policy().replace(
        'resourceRules',
        'objectSelector: { matchLabels: { a: b } }\n    resourceRules',
      ),
      'kyverno-test.yaml': testFile(result('good', 'pass') + result('bad', 'skip')),
    }
    const { code, out } = await run(files)
    expect(code).toBe(0)
    expect(out).toContain(
      '2 passed (2 only because the policy does not match the resource), 0 failed',
    )
    expect((await run(files, '--strict')).code).toBe(1)
  })

  test('results of other kinds of policies are left out', async () => {
    const other =
      '  - { policy: labels, isGeneratingPolicy: true, kind: Pod, resources: [good], result: fail }\n'
    const more = {
      'policy.yaml': `${policy()}---\napiVersion: policies.kyverno.io/v1\nkind: GeneratingPolicy\nmetadata: { name: labels }\nspec: {}\n`,
    }
    const { code, out } = await run({
      ...USUAL(),
      ...more,
      'kyverno-test.yaml': testFile(result('good', 'pass') + other),
    })
    expect(code).toBe(0)
    expect(out).toContain('1 result of other policies left out')
  })

  test('exceptions skip', async () => {
    const exception = `apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: { name: legacy, namespace: shop }
spec:
  policyRefs: [{ name: signed, kind: ImageValidatingPolicy }]
  matchConditions: [{ name: a, expression: object.metadata.name == "bad" }]
`
    const files = { ...USUAL(), 'exception.yaml': exception }
    const tested = testFile(
      result('bad', 'skip') + result('good', 'pass'),
      'exceptions: [exception.yaml]\n',
    )
    const { code, out } = await run({ ...files, 'kyverno-test.yaml': tested })
    expect(out).toContain('2 passed, 0 failed')
    expect(code).toBe(0)
  })

  test('policies for Pod controllers are tested with the policy they follow from', async () => {
    const deployment = (name: string, from: string) => `apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name} }
spec: { template: { spec: { containers: [{ name: a, image: "${image(from)}" }] } } }
`
    const results =
      result('good', 'pass').replace('Pod', 'Deployment') +
      result('bad', 'fail').replace('Pod', 'Deployment')
    const { code } = await run({
      'policy.yaml': policy(),
      'resources.yaml': `${deployment('good', 'signed')}---\n${deployment('bad', 'unsigned')}`,
      'kyverno-test.yaml': testFile(results),
    })
    expect(code).toBe(0)
  })

  test('namespaced policies are about their namespace', async () => {
    const files = {
      'policy.yaml': policy({
        kind: 'NamespacedImageValidatingPolicy',
        metadata: ', namespace: shop',
      }),
      'resources.yaml': `${pod('bad', 'unsigned', ', namespace: shop')}---\n${pod('elsewhere', 'unsigned', ', namespace: blog')}`,
      'kyverno-test.yaml': testFile(result('shop/bad', 'fail') + result('blog/elsewhere', 'skip')),
    }
    const { code, out } = await run(files)
    expect(out).toContain('✓ shop/signed  Pod/shop/bad        fail')
    expect(code).toBe(0)
  })

  test('tags fail where digests are wanted, and are pinned with --pin', async () => {
    const files = {
      ...USUAL(),
      'policy.yaml': policy().replace('verifyDigest: false', 'verifyDigest: true'),
    }
    const wanted = { ...files, 'kyverno-test.yaml': testFile(result('good', 'fail')) }
    expect((await run(wanted)).code).toBe(0)
    const { code, out } = await run(
      { ...files, 'kyverno-test.yaml': testFile(result('good', 'pass')) },
      '--pin',
    )
    expect(out).toContain('1 passed')
    expect(code).toBe(0)
  })

  test.each([
    [{}, 'Deny', 'fail'],
    [{ pin: 'workloads' }, 'Deny', 'pass'],
    [{ pin: 'workloads' }, 'Audit', 'fail'],
  ])(
    'with %j and a pinning policy with %s, --pin makes a Deployment %s a policy that needs its digest',
    async (settings, action, expected) => {
      const demanding = policy()
        .replace('verifyDigest: false', 'mutateDigest: false')
        .replace(/apiGroups: \[.*?\]/, 'apiGroups: [apps]')
        .replace(/resources: \[.*?\]/, 'resources: [deployments]')
      const template = {
        metadata: { labels: { a: 'b' } },
        spec: { containers: [{ name: 'a', image: image('signed') }] },
      }
      const files = {
        'policy.yaml': `${demanding}---\n${policy({ name: 'pinning', spec: `  validationActions: [${action}]` })}`,
        'resources.yaml': JSON.stringify({
          apiVersion: 'apps/v1',
          kind: 'Deployment',
          metadata: { name: 'web' },
          spec: { template },
        }),
        'kyverno-test.yaml': testFile(result('web', expected).replace('Pod', 'Deployment')),
        'countersign.yaml': JSON.stringify({ ...minimal, ...settings }),
      }
      const { out, err } = await run(files, '--pin', '--config', '@/countersign.yaml')
      expect(out, err).toContain('1 passed, 0 failed')
    },
  )

  test.each(['Deny', 'Audit'])(
    "without --pin, a tag fails a policy with %s that needs a digest, as in Kyverno's CLI",
    async (action) => {
      const spec = { containers: [{ name: 'a', image: image('signed') }] }
      const metadata = { name: 'web' }
      const objects = [
        { apiVersion: 'v1', kind: 'Pod', metadata, spec },
        { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { template: { spec } } },
      ]
      const failing = result('web', 'fail')
      const { out, err } = await run({
        'policy.yaml': policy({ spec: `  validationActions: [${action}]` }).replace(
          'verifyDigest: false',
          'verifyDigest: true',
        ),
        'resources.yaml': objects.map((each) => JSON.stringify(each)).join('\n---\n'),
        'kyverno-test.yaml': testFile(failing + failing.replace('Pod', 'Deployment')),
      })
      expect(out, err).toContain('2 passed, 0 failed')
    },
  )

  test('policies about JSON are tested with a payload', async () => {
    const json = `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata: { name: signed }
spec:
  evaluation: { mode: JSON }
  validationConfigurations: { verifyDigest: false }
  images: [{ name: bar, expression: "[object.foo.bar]" }]
  attestors:
    - name: release
      cosign: { key: { data: ${PEM()} }, ctlog: { insecureIgnoreTlog: true } }
  validations:
    - expression: images.bar.all(i, verifyImageSignatures(i, [attestors.release]) > 0)
`
    const tested = (expected: string) => `apiVersion: cli.kyverno.io/v1alpha1
kind: Test
policies: [policy.yaml]
jsonPayload: payload.json
results: [{ policy: signed, isImageValidatingPolicy: true, kind: "", result: ${expected} }]
`
    const files = (from: string, expected: string) => ({
      'policy.yaml': json,
      'payload.json': JSON.stringify({ foo: { bar: image(from) } }),
      'kyverno-test.yaml': tested(expected),
    })
    const good = await run(files('signed', 'pass'))
    expect(good.out).toContain('✓ signed  payload.json  pass')
    expect((await run(files('unsigned', 'fail'))).code).toBe(0)
    expect((await run(files('unsigned', 'pass'))).code).toBe(1)
  })

  test('policies read what the test says is in the cluster', async () => {
    const spec = `  variables:
    - name: cm
      expression: resource.get("v1", "configmaps", object.metadata.namespace, "settings")`
    const validations = '    - expression: variables.cm.data.env == object.metadata.labels.env\n'
    const files = {
      'policy.yaml': policy({ spec, validations }),
      'resources.yaml': `${pod('good', 'signed', ', labels: { env: prod }')}---\n${pod('bad', 'signed', ', labels: { env: dev }')}`,
      'cluster.yaml': `apiVersion: cli.kyverno.io/v1alpha1
kind: ClusterResource
spec:
  resources: [{ apiVersion: v1, kind: ConfigMap, metadata: { name: settings, namespace: default }, data: { env: prod } }]
`,
      'kyverno-test.yaml': testFile(
        result('good', 'pass') + result('bad', 'fail'),
        'clusterResources: [cluster.yaml]\n',
      ),
    }
    const { code, out } = await run(files)
    expect(out).toContain('2 passed, 0 failed')
    expect(code).toBe(0)
  })

  test('namespaces have the labels that the test gives them, and their name without', async () => {
    const selecting = policy().replace(
      'resourceRules',
      'namespaceSelector: { matchLabels: { team: a } }\n    resourceRules',
    )
    const values = 'values: { namespaceSelector: [{ name: shop, labels: { team: a } }] }\n'
    const files = {
      'policy.yaml': selecting,
      'resources.yaml': `${pod('bad', 'unsigned', ', namespace: shop')}---\n${pod('else', 'unsigned', ', namespace: blog')}`,
      'kyverno-test.yaml': testFile(
        result('shop/bad', 'fail') + result('blog/else', 'skip'),
        values,
      ),
    }
    const { code, out } = await run(files)
    expect(out).toContain('2 passed (1 only because')
    expect(code).toBe(0)
  })

  const labelled = 'namespaceSelector: [{ name: shop, labels: { team: a } }, { name: blog }]\n'
  const head = 'apiVersion: cli.kyverno.io/v1alpha1\nkind: Values\nmetadata: { name: values }\n'
  test.each([
    ['its fields beside metadata, as Kyverno has them', head + labelled],
    ['no apiVersion and kind', labelled],
    ['its fields under spec', `${head}spec:\n  ${labelled}`],
    ['whole Namespaces', `${head}namespaces: [{ metadata: { name: shop, labels: { team: a } } }]`],
    [
      'variables for other kinds of policies',
      `${head}${labelled}globalValues: { request.mode: dev }\npolicies: [{ name: other }]\n`,
    ],
  ])('reads a values file with %s', async (_, values) => {
    const selector = 'namespaceSelector: { matchLabels: { team: a } }\n    resourceRules'
    const files = {
      'policy.yaml': policy().replace('resourceRules', selector),
      'resources.yaml': pod('bad', 'unsigned', ', namespace: shop'),
      'values.yaml': values,
      'kyverno-test.yaml': testFile(result('shop/bad', 'fail'), 'variables: values.yaml\n'),
    }
    expect(await run(files)).toMatchObject({ code: 0, out: expect.stringContaining('1 passed') })
  })

  test('names a field that no values file has', async () => {
    const { code, out } = await run({
      ...USUAL(),
      'values.yaml': `${head}namespaceSelectors: []\n`,
      'kyverno-test.yaml': testFile(result('bad', 'fail'), 'variables: values.yaml\n'),
    })
    expect([code, out]).toEqual([1, expect.stringMatching(/values\.yaml:4:1.*namespaceSelectors/)])
  })

  test('writes its results to a file, and still exits with the verdict', async () => {
    const files = { ...USUAL(), 'kyverno-test.yaml': testFile(result('bad', 'pass')) }
    const ran = await run(files, '-o', 'json', '--output-file', '@/results.json')
    expect([ran.code, ran.out]).toEqual([1, ''])
    expect(JSON.parse(await readFile(`${ran.folder}/results.json`, 'utf8')).failed).toBe(1)
  })

  test('lists in JSON why a test could not be run', async () => {
    const { out } = await run({ ...USUAL(), 'kyverno-test.yaml': 'a: [' }, '-o', 'json')
    expect(JSON.parse(out).tests[0].faults).toMatchObject([{ message: expect.any(String) }])
  })

  test('prints JSON and JUnit', async () => {
    const files = {
      ...USUAL(),
      'kyverno-test.yaml': testFile(result('good', 'pass') + result('bad', 'pass')),
    }
    const json = JSON.parse((await run(files, '-o', 'json')).out)
    expect(json).toMatchObject({ passed: 1, failed: 1, errors: 0 })
    expect(json.tests[0].rows[1]).toEqual({
      policy: 'signed',
      resource: 'Pod/bad',
      expected: 'pass',
      got: 'fail',
      ok: false,
      message: 'not signed',
    })
    const { out } = await run(files, '-o', 'junit')
    expect(out).toContain(
      '<testsuite name="signatures" tests="2" failures="1" errors="0" skipped="0" file="@/kyverno-test.yaml">',
    )
    expect(out).toContain(
      '<testcase classname="signed" name="Pod/bad pass"><failure message="expected pass, got fail: not signed"/></testcase>',
    )
  })
})
