import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import {
  boundPolicy,
  manifest,
  POD,
  webhooks,
  yamlOf,
} from '#test/shared/tools/apiserver/input/manifests.ts'
import { HOOKS, utf16 } from './inputs-setup.ts'
import { type Files, scratch } from './scratch.ts'

describe('inputs', () => {
  test.each([
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${JSON.stringify(POD)}`)],
    ['UTF-16 from PowerShell', utf16(`\ufeff${yamlOf(POD).replaceAll('\n', '\r\n')}`)],
    ['big-endian UTF-16 without a mark', utf16(yamlOf(POD)).swap16()],
  ])('standard input may be %s', async (_, bytes) => {
    const { code, said } = await scratch({}).simulate('-f -', { input: Readable.from([bytes]) })
    expect([code, said]).toEqual([0, expect.stringContaining('CREATE Pod default/web STDIN:1')])
  })

  test.each([
    ['-f @pod -f @hooks', true],
    ['-f @hooks -f @pod', false],
  ])('%s is told that its webhooks come too late: %s', async (line, isReported) => {
    const { said } = await scratch({ pod: [POD], hooks: HOOKS }).simulate(line)
    expect(said.includes('do not apply to the objects before them')).toBe(isReported)
  })

  test.each([
    ['-f @pod @app', true],
    ['-f @pod -f @app', false],
    ['-f @pod --existing @app', false],
    ['-f @pod @dump @hooks', false],
  ])('%s is told that a manifest was not submitted: %s', async (line, isReported) => {
    const app = manifest('v1', 'ConfigMap', 'a')
    const dump = [{ ...app, metadata: { name: 'a', uid: '1' } }, manifest('v1', 'Namespace', 'b')]
    const { said } = await scratch({ pod: [POD], app: [app], dump, hooks: HOOKS }).simulate(line)
    expect(/cluster: ConfigMap a \(app\).* Not submitted: 1 object/.test(said)).toBe(isReported)
    expect(said.includes('Not submitted')).toBe(isReported)
  })

  test.each([
    ['1.36', false],
    ['1.37', true],
  ])('in Kubernetes %s, an access review skips webhooks: %s', async (version, isSkipped) => {
    const rules = [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*'] }]
    const hooks = [webhooks('Validating', { name: 'all.example.com', rules })]
    const spec = { user: 'dev', nonResourceAttributes: { path: '/', verb: 'get' } }
    const review = [{ apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec }]
    const line = `-f @review --existing @hooks --kubernetes ${version} -o json`
    const { said } = await scratch({ review, hooks }).simulate(line)
    expect(said).toContain('all.example.com')
    expect(said.includes('not called for token and access reviews')).toBe(isSkipped)
  })

  test.each([
    ['1.36', 0],
    ['1.37', 2],
  ])('in Kubernetes %s, a resize exits with %i', async (version, expected) => {
    const sized = (cpu: string) => [
      {
        ...POD,
        spec: { containers: [{ name: 'web', image: 'web', resources: { requests: { cpu } } }] },
      },
    ]
    const line = `-f @now --existing @before --subresource resize --kubernetes ${version}`
    const { code, said } = await scratch({ now: sized('2'), before: sized('1') }).simulate(line)
    expect([code, said.includes('resize of a Pod is not modelled')]).toEqual([expected, code === 2])
  })

  test.each([
    [
      '--user alice --group dev',
      "request.userInfo.username == 'alice' && request.userInfo.groups == ['dev', 'system:authenticated']",
    ],
    ['-n shop --dry-run', "request.namespace == 'shop' && request.dryRun"],
    ['--dry-run=server', 'request.dryRun'],
    ['--dry-run=none', '!request.dryRun'],
    ['--old @pod', "request.operation == 'UPDATE'"],
    ['--operation delete', "request.operation == 'DELETE' && request.name == 'web'"],
    ['--all', "request.operation == 'DELETE' && !has(request.name)"],
    ['--subresource exec --body {"command":["sh"]}', "object.command == ['sh']"],
    ['--patch @patch', "object.metadata.labels.a == 'b'"],
    [
      '--patch [{"op":"add","path":"/metadata/labels","value":{"a":"c"}}]',
      "object.metadata.labels.a == 'c'",
    ],
    ['--patch-type apply', "request.options.fieldManager == 'kubectl'"],
  ])('%s reaches a policy', async (flags, holds) => {
    const files = {
      pod: [POD],
      rule: boundPolicy('*/*', `!(${holds})`),
      patch: 'metadata: {labels: {a: b}}',
    }
    const { code, said } = await scratch(files).simulate(`-f @pod @rule ${flags}`)
    expect([code, said]).toEqual([1, expect.stringContaining('failed expression')])
  })

  test.each<[string, object, number, string]>([
    ['', { ...POD, spek: {} }, 1, "the API server's decoding (pod:9)"],
    ['--validate warn', { ...POD, spek: {} }, 0, 'Warnings - unknown field "spek"'],
    [
      '',
      { ...POD, metadata: undefined },
      1,
      'The Pod "" is invalid: metadata.name: Required value',
    ],
    ['--patch-type apply', POD, 0, 'Admitted: CREATE Pod'],
    ['--patch-type apply --old @pod', POD, 0, 'UPDATE Pod'],
    ['', POD, 0, 'With --complete, objects that were not given are treated as absent.'],
    ['--kubernetes v1.31.2-eks-1', POD, 0, 'Admitted'],
    ['--kubernetes 1.99', POD, 0, 'Kubernetes 1.99 is treated as 1.'],
    ['--validate=false', { ...POD, spek: {} }, 0, 'Admitted'],
    ['-n shop', POD, 0, 'Assumptions - namespace shop exists'],
    ['-n shop --complete', POD, 1, 'Error from server (NotFound): namespaces "shop" not found'],
  ])('with %j the API server has its say on case %#', async (flags, object, code, text) => {
    const ran = await scratch({ pod: [object] }).simulate(`-f @pod ${flags}`)
    expect([ran.code, ran.said]).toEqual([code, expect.stringContaining(text)])
  })
})

describe('an output', () => {
  test('may replace the recording of an earlier run in a folder that is read', async () => {
    const { simulate } = scratch({ 'pod.yaml': [POD] })
    await simulate('-f @ --record @answers.yaml')
    expect((await simulate('-f @ --record @answers.yaml')).code).toBe(0)
  })
})

describe('bad input', () => {
  test.each<[string, string, Files[string]?]>([
    ['@missing', 'cannot read missing: no such file'],
    ['-', 'STDIN is empty'],
    ['- --old -', 'only once'],
    ['@x', 'is not UTF-8 text', Uint8Array.of(97, 0xe9, 97)],
    ['@x', 'x:2:1 key "a" occurs twice', 'a: 1\na: 2'],
    ['@x', 'nested deeper than 500', `{"a":${'['.repeat(5000)}${']'.repeat(5000)}}`],
    ['-f @x', 'x:2:7 no matches for kind "Widget"', [manifest('example.com/v1', 'Widget', 'a')]],
    [
      '@x',
      'x:9:18 ValidatingWebhookConfiguration',
      [webhooks('Validating', { name: 'a.b.c', sideEffects: 'Few' })],
    ],
    ['@x', 'differs from another of the same name', [webhooks('Mutating')]],
    ['--answer inject=deny', 'no webhook is named inject; did you mean "inject.example.com"?'],
    ['--answer *=maybe', "expected a webhook's name, = and allow"],
    ['--answers @x', 'x:1:1 no webhook is named other', 'other: allow'],
    ['--forward mesh/other=localhost:1', 'no webhook calls mesh/other'],
    ['--forward mesh/injector=http://localhost:1', 'expected namespace/name=https://'],
    ['--operation GET', 'expected one of CREATE'],
    ['--operation CONNECT', 'needs a --subresource'],
    ['--operation CREATE --old @pod', 'a CREATE has no --old'],
    ['--all --patch {}', 'a patch is an UPDATE'],
    ['--patch-type json', 'needs --patch'],
    ['--patch {"a":', '--patch:1:'],
    ['--timeout soon', 'expected a duration'],
    ['--kubernetes latest', 'expected a version'],
    ['--bundles @', 'no function bundle at'],
  ])('%s ends with: %s', async (flags, message, x = '') => {
    const { code, out, said } = await scratch({ pod: [POD], hooks: HOOKS, x }).simulate(
      `-f @pod @hooks ${flags}`,
    )
    expect([code, out, said]).toEqual([2, '', expect.stringContaining(message)])
  })
})
