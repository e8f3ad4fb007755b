import { describe, expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  boundPolicy,
  DEPLOYMENT,
  manifest,
  POD,
  webhooks,
  yamlOf,
} from '#test/shared/tools/apiserver/input/manifests.ts'
import { type Files, scratch } from './scratch.ts'

const INJECTOR = { name: 'inject.example.com' }
const answering = (answer: object) => [{ '*': answer }]

describe('a failing Deployment and a dump of the webhooks', () => {
  const items = [
    webhooks(
      'Mutating',
      { name: 'slow.example.com', failurePolicy: 'Ignore', timeoutSeconds: 30 },
      INJECTOR,
      { name: 'opt-in.example.com', namespaceSelector: { matchLabels: { mesh: 'enabled' } } },
    ),
  ]
  const files = {
    app: [DEPLOYMENT],
    pod: [POD],
    services: [manifest('v1', 'Service', 'kubernetes')],
    dump: [{ apiVersion: 'v1', kind: 'List', items }],
  }

  testVariants(
    [
      [
        '',
        2,
        [
          'inject.example.com dump:28 mutates pods through Service mesh/injector if it is down, it denies the request after up to 10 s',
          'add up to 40 s',
          '--answer inject.example.com=down',
          'kubectl port-forward -n mesh service/injector 8443:443',
          'May also apply',
        ],
      ],
      [
        '--answer inject.example.com=down',
        1,
        [
          'Error from server (InternalError): Internal error occurred: failed calling webhook "inject.example.com"',
          'by replicaset-controller',
          'Cause (HTTP 500) mutating webhook inject.example.com (dump:28)',
        ],
      ],
      ['--answer *=timeout', 1, ['HTTP 504', 'after 30 s in mutating webhook slow.example.com']],
      [
        '-f @pod --answer *=delay:2s --timeout 3',
        1,
        ['Denied: CREATE Pod default/web,', 'Trace (3 s)'],
      ],
      [
        '--answer inject.example.com=deny:no',
        1,
        ['denied the request: no', 'unless mutating webhook slow'],
      ],
      [
        '--answer *=allow --answer slow.example.com=garbage',
        0,
        ['all 3 requests; 1 ignored failure; 1 unchecked namespaceSelector.'],
      ],
      ['-f @pod @services --complete', 1, ['service "injector" not found']],
      ['@services', 2, ['Suspects']],
      ['--no-controllers', 0, ['no rule covers CREATE deployments.apps']],
    ],
    oneIn(3),
  )('with %j exit with %i', async (flags, code, texts) => {
    const ran = await scratch(files).simulate(`-f @app @dump ${flags}`)
    for (const text of texts) expect(ran.said).toContain(text)
    expect(ran.code).toBe(code)
  })
})

describe('the report', () => {
  const hooks = [webhooks('Mutating', INJECTOR)]
  const answers = answering({
    patch: [{ op: 'replace', path: '/spec/containers/0/image', value: 'other' }],
  })

  test('shows a change in its step and in the final object', async () => {
    const { out } = await scratch({ pod: [POD], hooks, answers }).simulate(
      '-f @pod @hooks --answers @answers',
    )
    expect(out).toContain('~ spec.containers[0].image: "registry.example.com/web:1" → "other"')
    expect(out).toContain(
      '      - name: web\n  -     image: registry.example.com/web:1\n  +     image: other\n',
    )
  })

  test('names the expression that failed, and who changed the object before', async () => {
    const rule = boundPolicy('pods', "object.spec.containers[0].image != 'other'")
    const { said } = await scratch({ pod: [POD], hooks, answers, rule }).simulate(
      '-f @pod @hooks @rule --answers @answers',
    )
    expect(said).toMatch(
      /binding everywhere validations\[0\] is false \(rule:17, .* after a change by mutating webhook inject/,
    )
  })

  test('stays short and narrow with hundreds of webhooks, unless it is verbose', async () => {
    const many = Array.from({ length: 200 }, (_, index) => ({
      name: `h${index}.example.com`,
      resources: [index % 4 ? 'services' : 'pods'],
    }))
    const { simulate } = scratch({
      pod: [POD],
      hooks: JSON.stringify(webhooks('Validating', ...many)),
    })
    const { out } = await simulate('-f @pod @hooks')
    expect(out).toContain('150 in which no rule covers CREATE pods')
    expect(out.split('\n').length).toBeLessThan(120)
    expect(out).not.toMatch(/.{101}/)
    expect((await simulate('-f @pod @hooks -v')).out).toContain('h199.example.com')
  })

  test.each(['text', 'json', 'yaml'])(
    'in %s, a webhook cannot steer the terminal',
    async (format) => {
      const status = { message: 'a\u001b[32mb\r\u009b2J\u202ec' }
      const files = {
        pod: [POD],
        hooks,
        answers: JSON.stringify({ '*': { allowed: false, status } }),
      }
      const { code, out } = await scratch(files).simulate(
        `-f @pod @hooks --answers @answers -o ${format}`,
      )
      expect(code).toBe(1)
      expect(out.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u202e]/u)
    },
  )

  test('in JSON, has every step and keeps 64-bit integers', async () => {
    const pod = `${yamlOf(POD)}  terminationGracePeriodSeconds: 9007199254740993`
    const { out } = await scratch({ pod, hooks }).simulate(
      '-f @pod @hooks --answer *=delay:1s -o json',
    )
    const step = expect.objectContaining({ ...INJECTOR, ms: 1000, answeredBy: 'scripted' })
    expect(out).toContain('"terminationGracePeriodSeconds": 9007199254740993')
    expect(JSON.parse(out)).toMatchObject({
      verdict: 'admitted',
      requests: [{ status: { code: 201 }, steps: expect.arrayContaining([step]) }],
    })
  })

  test('in JSON, says why a webhook was skipped in its reason alone', async () => {
    const others = [webhooks('Mutating', { ...INJECTOR, resources: ['secrets'] })]
    const { out } = await scratch({ pod: [POD], others }).simulate('-f @pod @others -o json')
    expect(out).toContain('"reason": "no rule covers CREATE pods"')
    expect(out).not.toContain('"mismatch"')
  })
})

describe('no output shows', () => {
  const TOKEN = 'hunter22'.repeat(4)
  const ENCODED = btoa('hunter22"\n<')
  const secret = (fields: object) => manifest('v1', 'Secret', 'login', fields)
  const LOGIN = secret({ data: { password: ENCODED } })
  const hooks = [webhooks('Mutating', { ...INJECTOR, resources: ['secrets'] })]
  const ours = (clientConfig: object) => [webhooks('Mutating', { ...INJECTOR, clientConfig })]
  const path = `/v1/prod/${TOKEN}/ivpol/mutate`
  const cutting = (holder: string) => ({
    variables: [{ name: 'part', expression: `${holder}.data.password.substring(0, 9)` }],
  })

  testVariants<[string, Files, number]>(
    [
      [
        'a token in a failed call',
        { f: [POD], held: ours({ url: `https://cs.invalid${path}` }), answers: '"*": down' },
        1,
      ],
      ['a token in what is submitted', { f: ours({ url: `https://cs.invalid${path}` }) }, 0],
      [
        'a token in an error',
        { f: [POD], held: ours({ service: { namespace: 'a', name: 'b', path: `${path}/X` } }) },
        2,
      ],
      ['stringData', { f: [secret({ stringData: { password: 'hunter22' } })] }, 0],
      [
        'a value that a webhook quotes',
        {
          answers: answering({
            allowed: false,
            status: { message: `weak: ${atob(ENCODED)}` },
            warnings: [ENCODED],
          }),
        },
        1,
      ],
      [
        'a value that a webhook adds',
        {
          f: [secret({})],
          answers: answering({ patch: [{ op: 'add', path: '/data', value: { a: ENCODED } }] }),
        },
        0,
      ],
      [
        'a stored value in a refused patch',
        {
          f: [secret({ stringdata: { a: 'hunter2\n' } })],
          held: [{ ...LOGIN, metadata: { name: 'login', uid: '1' } }],
        },
        1,
      ],
      [
        'what CEL makes of a value',
        { held: boundPolicy('secrets', "variables.part == ''", cutting('object')) },
        1,
      ],
      [
        'a Secret that is a param',
        {
          f: [POD],
          held: [
            LOGIN,
            ...boundPolicy(
              'pods',
              "variables.part == ''",
              { ...cutting('params'), paramKind: { apiVersion: 'v1', kind: 'Secret' } },
              { paramRef: { name: 'login', parameterNotFoundAction: 'Allow' } },
            ),
          ],
        },
        1,
      ],
      [
        'a value that is not valid YAML',
        { f: `${yamlOf(secret({}))}stringData: {a: *hunter22}` },
        2,
      ],
    ],
    oneIn(3),
  )('%s', async (_, files, code) => {
    const { simulate, read } = scratch({
      f: [LOGIN],
      held: hooks,
      answers: '"*": allow',
      record: '',
      page: '',
      ...files,
    })
    const line = '-f @f @held --answers @answers --offline'
    const text = await simulate(`${line} -v --record @record --html @page`)
    const all = [
      text.said,
      (await simulate(`${line} -o json`)).said,
      read('record'),
      read('page'),
    ].join()
    expect(text.code, text.said).toBe(code)
    expect(all).toMatch(/\(hidden|must be quoted/)
    expect(all).not.toMatch(new RegExp(`hunter|${btoa('hunter')}`))
  })
})

describe('a Secret whose values are ordinary words', () => {
  const stringData = { a: 'default', b: 'shop-db', c: 'inject', d: 'true', e: 'swordfish' }
  const metadata = { name: 'shop-db', annotations: { original: JSON.stringify({ stringData }) } }
  const files = {
    f: [manifest('v1', 'Secret', 'shop-db', { metadata, stringData })],
    held: [
      webhooks('Mutating', { ...INJECTOR, resources: ['secrets'] }),
      ...boundPolicy('secrets', 'true'),
    ],
  }

  test.each([
    [
      {},
      [
        'defaults are filled in',
        'name: shop-db',
        'namespace: default',
        '[0] is true',
        '"webhook":"inject.',
      ],
    ],
    [
      { allowed: false, status: { message: 'weak: shop-db, "default", swordfish' } },
      ['webhook "inject.example.com" denied the request: weak: (hidden), "(hidden)", (hidden)'],
    ],
    [
      { patch: [{ op: 'add', path: '/metadata/labels', value: { copy: 'swordfish' } }] },
      ['copy: "(hidden)"'],
    ],
  ])('is hidden only where it may be quoted, with the answer %j', async (answer, texts) => {
    const { simulate } = scratch({ ...files, answers: answering(answer) })
    const { said } = await simulate('-f @f @held --answers @answers -v')
    for (const text of texts) expect(said).toContain(text)
    expect(said).not.toContain('swordfish')
  })
})
