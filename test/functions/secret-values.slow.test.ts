import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { pod, review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { POD_RULE, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'

useHeldTimers()

const MARK = 'Tr0ub4dor'
const URL_VALUE = btoa(`postgres://app:${MARK}%zz@db/shop`)
const SECRET = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: 'db',
    namespace: 'shop',
    annotations: { 'kubectl.kubernetes.io/last-applied-configuration': `{"stringData":"${MARK}"}` },
  },
  type: 'Opaque',
  data: { url: URL_VALUE, short: btoa(MARK) },
}
const API = 'https://kubernetes.example'
const WITHHELD = 'is left out'

let world: World
let signed: string
beforeAll(async () => {
  world = await createWorld()
  signed = (await world.push('signed', ['release'])).pinned
})
afterAll(() => world.close())

/** Everything that leaves the functions about one request: responses, patches, log lines and events. */
async function listOutputs(
  documents: readonly object[],
  request: Partial<AdmissionRequest>,
  cluster: object = {},
  secret: object = SECRET,
): Promise<string> {
  const login = (tokenEnv: string) => ({ server: API, tokenEnv })
  const deployment = await deploymentOf(
    documents,
    {
      registries: { plainHttp: [world.registry.host] },
      events: { sinks: [{ kind: 'http', url: `${API}/sink` }, { kind: 'kubernetes' }] },
    },
    { api: login('API'), events: login('EVENTS'), ...cluster },
  )
  const outputs: string[] = []
  const fetchAny: typeof fetch = async (input, init) => {
    const url = String(input)
    if (!url.startsWith(API)) return fetch(input, init)
    if (url.endsWith('/secrets/db')) return Response.json(secret)
    if (url.includes('/secrets/')) return new Response('', { status: 403 })
    if (url.includes('/secrets'))
      return Response.json({ apiVersion: 'v1', kind: 'SecretList', metadata: {}, items: [secret] })
    if (url.includes('/configmaps/'))
      return Response.json({
        kind: 'ConfigMap',
        metadata: { name: 'a', namespace: 'shop' },
        data: { url: '/a%zz' },
      })
    outputs.push(await new Response(init?.body).text())
    return Response.json({})
  }
  const platform = {
    env: { ...ENV, API: 'a', EVENTS: 'e' },
    now: () => world.clock.now,
    log: (line: object) => outputs.push(JSON.stringify(line)),
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
    fetch: fetchAny,
  }
  const app = createApp(deployment, platform, ALL_PHASES)
  const { kind, resource } = request
  const body = JSON.stringify(
    review({
      ...(kind && resource && { requestKind: kind, requestResource: resource }),
      ...request,
    }),
  )
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  const deliveries: Promise<unknown>[] = []
  for (const route of ['ivpol/mutate', 'ivpol/validate', 'vpol/validate']) {
    const answer = await ask(app, `/v1/prod/${TOKEN}/${route}`, init, {
      waitUntil: (work) => void deliveries.push(work),
    })
    const { response } = JSON.parse(await answer.text())
    outputs.push(JSON.stringify(response), atob(response.patch ?? ''))
  }
  await Promise.all(deliveries)
  return outputs.join('\n')
}

function expectNoValue(outputs: string): void {
  for (const value of [MARK, URL_VALUE, btoa(MARK)]) expect(outputs).not.toContain(value)
}

const OFF = {
  validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
}
const about = (resource: string, group = '') => ({
  matchConstraints: {
    resourceRules: [{ ...POD_RULE, apiGroups: [group], operations: ['*'], resources: [resource] }],
  },
})
const ofSecret = (more: Partial<AdmissionRequest> = {}): Partial<AdmissionRequest> => ({
  kind: { group: '', version: 'v1', kind: 'Secret' },
  resource: { group: '', version: 'v1', resource: 'secrets' },
  object: SECRET,
  ...more,
})
const decode = (value: string) => `string(base64.decode(${value}))`
const fails = (secret: string) => `url(${decode(`${secret}.data.url`)}).getScheme() == "postgres"`
const denies = (more: object) => ({ validations: [{ expression: 'false', ...more }] })
const GET = 'resource.Get("v1", "secrets", "shop", "db")'

/** The places of a policy that compute a text, given an expression for a Secret. */
const PLACES: [string, (secret: string) => object][] = [
  ['an error in a validation', (secret) => ({ validations: [{ expression: fails(secret) }] })],
  [
    'an error about a part of a value',
    (secret) => ({
      validations: [{ expression: `{"a": true}[${decode(`${secret}.data.url`)}.split(":")[2]]` }],
    }),
  ],
  [
    'an error of a host function',
    (secret) => ({
      validations: [
        {
          expression: `dyn(resource.Get("v1", ${decode(`${secret}.data.short`)}, "a", "b")) == null`,
        },
      ],
    }),
  ],
  [
    'an error behind two variables',
    (secret) => ({
      variables: [
        { name: 'a', expression: secret },
        { name: 'b', expression: 'variables.a.data' },
      ],
      validations: [{ expression: `url(${decode('variables.b.url')}).getScheme() == ""` }],
    }),
  ],
  [
    'an error in a match condition',
    (secret) => ({ matchConditions: [{ name: 'c', expression: fails(secret) }] }),
  ],
  [
    'one that fails open',
    (secret) => ({
      failurePolicy: 'Ignore',
      matchConditions: [{ name: 'c', expression: fails(secret) }],
    }),
  ],
  ['a messageExpression', (secret) => denies({ messageExpression: decode(`${secret}.data.url`) })],
  ['an error in one', (secret) => denies({ messageExpression: `string(${fails(secret)})` })],
  [
    "kubectl's copy of the Secret",
    (secret) =>
      denies({
        messageExpression: `${secret}.metadata.annotations.map(k, string(${secret}.metadata.annotations[k])).join()`,
      }),
  ],
  [
    'an audit annotation',
    (secret) => ({
      auditAnnotations: [{ key: 'a', valueExpression: `string(${secret}.data.url)` }],
      ...denies({ message: `the annotation ${WITHHELD}` }),
    }),
  ],
  [
    'an error in one',
    (secret) => ({ auditAnnotations: [{ key: 'a', valueExpression: `string(${fails(secret)})` }] }),
  ],
]

test('a denial does not name an image that the policy has extracted from a Secret', async () => {
  const images = [{ name: 'own', expression: '[string(object.data.image)]' }]
  const validations = [{ expression: 'images.own.size() == 0', message: 'it has an image' }]
  const document = policyDocument({ ...OFF, ...about('secrets'), images, validations }, 'rule')
  const object = { ...SECRET, data: { image: 'private' } }
  expect(await listOutputs([document], ofSecret({ object }))).toContain(
    '"code":403,"reason":"Forbidden","message":"Policy rule failed: it has an image"',
  )
})

describeVariants([
  ['a ValidatingPolicy', (spec: object) => validatingDocument(spec)],
  ['an image policy', (spec: object) => policyDocument({ ...OFF, ...spec }, 'rule')],
])("no output has a Secret's value that %s has read", (_, createPolicy) => {
  describe.each<[string, string, object, () => Partial<AdmissionRequest>]>([
    ['from the request', 'object', about('secrets'), ofSecret],
    [
      'from the old object',
      'request.oldObject',
      about('*'),
      () => ofSecret({ operation: 'DELETE', object: null, oldObject: SECRET }),
    ],
    ['with resource.Get', GET, about('pods'), () => ({ object: pod(signed) })],
    [
      'with resource.List',
      'resource.List("v1", "sec" + "rets", "shop").items[0]',
      about('pods'),
      () => ({ object: pod(signed) }),
    ],
  ])('%s', (_, secret, constraints, request) => {
    test.each(PLACES)('through %s', async (_, place) => {
      for (const [validationActions, mode] of [
        [['Deny']],
        [['Audit', 'Warn']],
        [['Deny'], 'audit'],
      ]) {
        const policy = createPolicy({ ...constraints, ...place(secret), validationActions })
        const outputs = await listOutputs([policy], request(), { mode: mode ?? 'enforce' })
        expect(outputs).toContain(WITHHELD)
        expect(outputs).toContain('"event":"policy"')
        expectNoValue(outputs)
      }
    })
  })

  test('in an exception', async () => {
    const policy = createPolicy({ ...about('secrets'), ...denies({}) })
    const exception = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'e', namespace: 'shop' },
      spec: {
        policyRefs: [{ kind: policy.kind, name: 'rule' }],
        matchConditions: [{ name: 'c', expression: fails('object') }],
      },
    }
    const outputs = await listOutputs([policy, exception], ofSecret())
    expect(outputs).toContain(WITHHELD)
    expectNoValue(outputs)
  })

  test('from a TokenReview', async () => {
    const group = { group: 'authentication.k8s.io', version: 'v1' }
    const spec = {
      ...about('tokenreviews', group.group),
      ...denies({ messageExpression: 'string(object.spec.token)' }),
    }
    const outputs = await listOutputs([createPolicy(spec)], {
      kind: { ...group, kind: 'TokenReview' },
      resource: { ...group, resource: 'tokenreviews' },
      object: { spec: { token: MARK } },
    })
    expect(outputs).toContain(WITHHELD)
    expectNoValue(outputs)
  })
})

describe('an attestor that is read from a Secret', () => {
  const VALUE = { expression: decode(`${GET}.data.short`) }
  const VERIFIES = 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)'
  const NO_LOG = { ctlog: { insecureIgnoreTlog: true } }
  const keyless = { identities: [{ issuer: 'https://issuer.example', subject: 'a' }] }
  const run = (attestor: object, validation: object = {}, secret: object = SECRET) => {
    const spec = {
      attestors: [{ name: 'a', ...attestor }],
      validations: [{ expression: VERIFIES, ...validation }],
    }
    return listOutputs([policyDocument(spec)], { object: pod(signed) }, {}, secret)
  }

  test.each<[string, object]>([
    ['a key', { cosign: { key: VALUE, ...NO_LOG } }],
    [
      'a key whose expression fails',
      { cosign: { key: { expression: `string(${fails(GET)})` }, ...NO_LOG } },
    ],
    ['a certificate', { cosign: { certificate: { cert: VALUE }, ...NO_LOG } }],
    [
      'a chain',
      {
        cosign: {
          certificate: { certChain: VALUE },
          ctlog: { insecureIgnoreTlog: true, insecureIgnoreSCT: true },
        },
      },
    ],
    ['a trusted root', { cosign: { keyless, trustedRoot: VALUE } }],
    ['Notary certificates', { notary: { certs: VALUE } }],
  ])('is not quoted if it is no use as %s', async (_, attestor) => {
    const outputs = await run(attestor)
    expect(outputs).toContain('Policy must-sign error')
    expectNoValue(outputs)
  })

  const withKey = (name: 'release' | 'other') => ({
    ...SECRET,
    data: { short: btoa(world.keys[name]) },
  })

  test('leaves the message about unsigned images as it is', async () => {
    const messageExpression =
      '"unsigned: " + images.containers.filter(i, verifyImageSignatures(i, [attestors.a]) == 0).join()'
    const outputs = await run(
      { cosign: { key: VALUE, ...NO_LOG } },
      { messageExpression },
      withKey('other'),
    )
    expect(outputs).toContain(`Policy must-sign failed: unsigned: ${signed}`)
  })

  test("leaves a registry's outage in the message", async () => {
    world.registry.failures.add({ kind: 'down' })
    onTestFinished(() => world.registry.failures.clear())
    const outputs = await run({ cosign: { key: VALUE, ...NO_LOG } }, {}, withKey('release'))
    expect(outputs).toMatch(/Policy must-sign error: registry \S+ is unavailable/)
  })
})

describe('what cannot quote a Secret is not withheld', () => {
  test.each<[string, object, string]>([
    [
      'its name, type and the presence of a key',
      denies({
        messageExpression:
          'string(object.metadata.name) + " " + string(object.type) + " " + string(has(object.data.url))',
      }),
      'Policy rule failed: db Opaque true',
    ],
    [
      'an error about its labels',
      { validations: [{ expression: 'object.metadata.labels.team != ""' }] },
      'no such key: labels',
    ],
    [
      'the fixed message beside a messageExpression',
      denies({ message: 'use postgres', messageExpression: 'string(object.data.url)' }),
      'Policy rule failed: use postgres',
    ],
    [
      'the expression that failed',
      { validations: [{ expression: 'int(object.data.url) > 0' }] },
      "Policy rule error: expression 'int(object.data.url) > 0' ended in an error, which is left out because it could quote a Secret",
    ],
  ])('%s', async (_, spec, text) => {
    expect(
      await listOutputs([validatingDocument({ ...about('secrets'), ...spec })], ofSecret()),
    ).toContain(text)
  })

  test.each([
    [
      'an error about a ConfigMap',
      `url(resource.Get("v1", "configmaps", "shop", "a").data.url).getScheme() == ""`,
      'a%zz',
    ],
    [
      'a Secret that could not be read',
      'resource.Get("v1", "secrets", "shop", "other").type == ""',
      '403',
    ],
    [
      'an error about another kind, under a wildcard',
      'object.spec.missing == 1',
      'no such key: missing',
    ],
  ])('%s', async (_, expression, text) => {
    const policy = validatingDocument({ ...about('*'), validations: [{ expression }] })
    expect(await listOutputs([policy], { object: pod(signed) })).toContain(text)
  })
})
