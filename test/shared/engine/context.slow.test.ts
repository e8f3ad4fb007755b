import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import type { Decision } from '#shared/admission/types.ts'
import { createClusterClient } from '#shared/cluster/client.ts'
import type { ContextPorts } from '#shared/cluster/types.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { NAMESPACE_TTL_MS } from '#shared/limits/cluster.ts'
import { type LocalClusterApi, startClusterApi } from '#test/fakes/cluster-api.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  admit,
  callFor,
  createWorld,
  podWith,
  policyText,
  requestFor,
  START,
  type World,
} from '#test/fakes/world.ts'
import { checks, when } from '#test/shared/engine/validating/setup.ts'
import { load, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'

useHeldTimers()

const IMAGE = `registry.example/app@sha256:${'a'.repeat(64)}`
const POD = podWith([IMAGE])
const NAMESPACE = {
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name: 'shop', labels: { env: 'prod' }, annotations: { owner: 'team-a' } },
}
const CONFIG_MAP = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'policy-cm', namespace: 'shop' },
  data: { env: 'prod' },
}

let world: World
let api: LocalClusterApi
let context: ContextPorts
beforeAll(async () => {
  world = await createWorld()
  api = await startClusterApi()
})
afterAll(async () => {
  await world.close()
  await api.close()
})
beforeEach(async () => {
  api.errors.clear()
  api.requests.length = 0
  api.put(NAMESPACE)
  api.put(CONFIG_MAP)
  world.clock.now = START
  const client = createClusterClient({
    server: api.url,
    token: () => api.token,
    fetch: await trustingFetch(api.ca),
    now: () => world.clock.now,
    random: () => 0,
  })
  context = { cluster: (name) => (name === 'prod' ? client : undefined) }
})

interface Parts {
  name?: string
  /** YAML lines of the spec. */
  spec?: string
  /** A validation, and what a denial says. */
  says?: string
  expression?: string
}

/** A policy that verifies nothing: what it says is what the test is about. */
function policy({ name = 'p', spec = '', expression = 'true', says = '"no"' }: Parts): string {
  const text = policyText(world.keys, {
    name,
    spec: `  validationConfigurations: {mutateDigest: false, verifyDigest: false, required: false}\n${spec}`,
    validations: `    - expression: >-
        ${expression}
      messageExpression: >-
        ${says}`,
  })
  return text
}

async function engine(
  texts: readonly string[],
  options: Partial<EngineOptions> = {},
): Promise<Engine> {
  return world.engine(texts, { context: async () => context, ...options })
}

async function validate(parts: Parts, object: JsonObject = POD): Promise<Decision> {
  return (await engine([policy(parts)])).validate(requestFor(object), callFor())
}

const messageOf = ({ status }: Decision) => status?.message

function selecting(terms: string): string {
  return `  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: ['*'], resources: [pods, namespaces]}
    namespaceSelector: ${terms}`
}

/** A whole policy whose namespace selector decides whether everything is denied. */
function denyWhere(terms: string, rest = ''): string {
  return policyText(world.keys, {
    name: 'p',
    validations: '    - expression: "false"\n      message: matched',
  })
    .replace(/ {2}matchConstraints:\n {4}resourceRules:\n.*\n/, `${selecting(terms)}\n`)
    .replace(
      'spec:\n',
      `spec:\n  validationConfigurations: {mutateDigest: false, verifyDigest: false, required: false}\n${rest}`,
    )
}

describe('namespaceSelector', () => {
  test.each<[string, string, string | undefined, number]>([
    ['a label that matches', '{matchLabels: {env: prod}}', 'Policy p failed: matched', 1],
    ['a label that does not', '{matchLabels: {env: dev}}', undefined, 1],
    [
      'an expression',
      '{matchExpressions: [{key: env, operator: NotIn, values: [dev]}]}',
      'Policy p failed: matched',
      1,
    ],
    [
      'the name alone',
      '{matchLabels: {kubernetes.io/metadata.name: shop}}',
      'Policy p failed: matched',
      0,
    ],
    [
      'a name that decides before the labels',
      '{matchLabels: {env: prod, kubernetes.io/metadata.name: blog}}',
      undefined,
      0,
    ],
  ])('%s', async (_, terms, message, calls) => {
    const it = await engine([denyWhere(terms)])
    const decision = await it.validate(requestFor(POD), callFor())
    expect(messageOf(decision)).toBe(message)
    expect(api.requests).toHaveLength(calls)
  })

  const UNKNOWN = /failed to execute matching: .*set clusters\[\]\.api/
  const PROD = '{matchLabels: {env: prod, tier: web}}'
  test.each<[string, string, object, RegExp]>([
    ['is judged where the URL names it', PROD, { policies: ['p'] }, /^Policy p failed: matched$/],
    [
      'is judged with one of the same selector, however that is written',
      '{matchLabels: {tier: web, env: prod}, matchExpressions: []}',
      { policies: ['p', 'q'] },
      /Policy p failed: matched.*Policy q failed: matched/s,
    ],
    [
      'is an error beside another selector',
      '{matchLabels: {env: dev}}',
      { policies: ['p', 'q'] },
      UNKNOWN,
    ],
    ['is an error beside a policy without one', '{}', { policies: ['p', 'q'] }, UNKNOWN],
    ['is an error where the URL names none', PROD, { policies: [] }, UNKNOWN],
    [
      'is an error where no webhook has applied the selector',
      PROD,
      { policies: ['p'], webhookSelects: false },
      UNKNOWN,
    ],
  ])('without a connection, a policy %s', async (_, other, call, message) => {
    const texts = [denyWhere(PROD), denyWhere(other).replace('name: p\n', 'name: q\n')]
    const it = await engine(texts, { context: async () => ({}) })
    const decision = await it.validate(requestFor(POD), {
      ...callFor(),
      webhookSelects: true,
      ...call,
    })
    expect([decision.allowed, messageOf(decision)]).toEqual([false, expect.stringMatching(message)])
  })

  test("reads no namespace for a request that the policy's rules do not match", async () => {
    const text = denyWhere('{matchLabels: {env: prod}}').replace(
      'resources: [pods, namespaces]',
      'resources: [services]',
    )
    expect((await (await engine([text])).validate(requestFor(POD), callFor())).allowed).toBe(true)
    expect(api.requests).toEqual([])
  })

  test('a Namespace is matched by its labels in the request', async () => {
    const it = await engine([denyWhere('{matchLabels: {env: prod}}')])
    const other = { ...NAMESPACE, metadata: { name: 'new', labels: { env: 'dev' } } }
    const [own, not] = await Promise.all(
      [NAMESPACE, other].map((object) => it.validate(requestFor(object), callFor())),
    )
    expect(messageOf(own!)).toContain('Policy p')
    expect(not!.allowed).toBe(true)
    expect(api.requests).toEqual([])
  })

  test.each<[string, () => void, string]>([
    [
      'the token may not read it',
      () => api.errors.set('/api', { status: 403 }),
      'namespace "shop" is not known: GET /api/v1/namespaces/shop: the token has no RBAC permission to read this (403)',
    ],
    [
      'the API server is unreachable',
      () => api.errors.set('/api', 'cut'),
      `namespace "shop" is not known: GET ${'HOST'}/api/v1/namespaces/shop: connection failed (ECONNRESET)`,
    ],
    ['it does not exist', () => api.remove(NAMESPACE), 'namespace "shop" does not exist'],
  ])(
    'a Pod is denied, whatever the failurePolicy, if its namespace is unknown because %s',
    async (_, break_, reason) => {
      break_()
      const it = await engine([denyWhere('{matchLabels: {env: dev}}', '  failurePolicy: Ignore\n')])
      const decision = await it.validate(requestFor(POD), callFor())
      const host = new URL(api.url).host
      expect(decision.allowed).toBe(false)
      expect(messageOf(decision)).toBe(
        `Policy p error: failed to execute matching: ${reason.replace('HOST', host)}`,
      )
    },
  )

  test('a Pod is denied if there is no connection to read its namespace', async () => {
    const it = await engine([denyWhere('{matchLabels: {env: dev}}')])
    const decision = await it.validate(requestFor(POD), callFor({ cluster: 'other' }))
    expect(messageOf(decision)).toBe(
      'Policy p error: failed to execute matching: namespace "shop" is not known: cannot read from the cluster: set clusters[].api in the config',
    )
  })

  test('the namespace is cached until its TTL ends', async () => {
    const it = await engine([denyWhere('{matchLabels: {env: prod}}')])
    const ask = async () => (await it.validate(requestFor(POD), callFor())).allowed
    expect(await ask()).toBe(false)
    api.put({ ...NAMESPACE, metadata: { name: 'shop', labels: { env: 'dev' } } })
    expect(await ask()).toBe(false)
    world.clock.now += NAMESPACE_TTL_MS
    expect(await ask()).toBe(true)
    expect(api.requests).toHaveLength(2)
  })
})

describe('namespaceObject', () => {
  const OWNER = 'namespaceObject.metadata.annotations["owner"]'

  test.each<[string, Parts, string | undefined]>([
    ['in a validation', { expression: `${OWNER} == "team-a"` }, undefined],
    ['in a message', { expression: 'false', says: OWNER }, 'Policy p failed: team-a'],
    [
      'in a variable',
      {
        spec: `  variables: [{name: owner, expression: '${OWNER}'}]`,
        expression: 'false',
        says: 'variables.owner',
      },
      'Policy p failed: team-a',
    ],
    [
      'in a match condition',
      {
        spec: `  matchConditions: [{name: c, expression: '${OWNER} == "team-b"'}]`,
        expression: 'false',
      },
      undefined,
    ],
    [
      'in an extractor',
      {
        spec: `  images: [{name: own, expression: '[${OWNER}]'}]`,
        expression: 'false',
        says: 'images.own[0]',
      },
      'Policy p failed: team-a',
    ],
    [
      'with the label of its name',
      {
        expression: 'false',
        says: 'namespaceObject.metadata.labels["kubernetes.io/metadata.name"]',
      },
      'Policy p failed: shop',
    ],
  ])('%s', async (_, parts, message) => {
    const decision = await validate(parts)
    expect(messageOf(decision)).toBe(message)
    expect(api.requests).toEqual(['GET /api/v1/namespaces/shop'])
  })

  test('is not read if the match conditions do not hold', async () => {
    const spec = '  matchConditions: [{name: c, expression: \'request.name == "x"\'}]'
    expect((await validate({ spec, expression: `${OWNER} == "x"` })).allowed).toBe(true)
    expect(api.requests).toEqual([])
  })

  test('is null outside namespaces and where there is none', async () => {
    const outside = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec: POD.spec! }
    const parts = { expression: 'namespaceObject == null' }
    expect((await validate(parts, outside)).allowed).toBe(true)
    expect(api.requests).toEqual([])
    api.remove(NAMESPACE)
    expect((await validate(parts)).allowed).toBe(true)
  })

  test('is an error, not null, if the namespace cannot be read', async () => {
    api.errors.set('/api', { status: 403 })
    const decision = await validate({ expression: 'namespaceObject == null' })
    expect(messageOf(decision)).toBe(
      'Policy p error: failed to evaluate policy: namespace "shop" is not known: GET /api/v1/namespaces/shop: the token has no RBAC permission to read this (403)',
    )
  })

  test.each([
    ['shop', true, 1],
    ['lab', false, 0],
  ])('is read for an exception of %s only in that namespace', async (namespace, ...expected) => {
    const exception = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'own', namespace },
      spec: {
        policyRefs: [{ kind: 'ValidatingPolicy', name: 'rule' }],
        ...when(`namespaceObject.metadata.name == "${namespace}"`),
      },
    }
    const documents = [validatingDocument(checks('false')), exception]
    const { policies } = await load(documents)
    const it = await engine([], { policies })
    const { allowed } = await it.validate(requestFor(POD), callFor({ scope: 'vpol' }))
    expect([allowed, api.requests.length]).toEqual(expected)
  })

  test('is read once for both phases', async () => {
    const it = await engine([policy({ expression: `${OWNER} == "team-a"` })])
    const { mutated, validated } = await admit(it, POD)
    expect([mutated.allowed, validated.allowed]).toEqual([true, true])
    expect(api.requests).toHaveLength(1)
  })
})

describe('resource', () => {
  const GET = 'resource.get("v1", "configmaps", "shop", "policy-cm")'

  test.each<[string, string, string | undefined]>([
    ['an object', `${GET}.data.env == "prod"`, undefined],
    [
      'in the older spelling',
      `resource.Get("v1", "configmaps", request.namespace, "policy-cm").data.env == "prod"`,
      undefined,
    ],
    [
      'one that is not there',
      'dyn(resource.get("v1", "configmaps", "shop", "other")) == null',
      undefined,
    ],
    [
      'a list',
      'resource.list("v1", "configmaps", "shop").items.exists(i, i.metadata.name == "policy-cm")',
      undefined,
    ],
    [
      'a list by labels',
      'resource.List("v1", "configmaps", "shop", {"app": "none"}).items.size() == 0',
      undefined,
    ],
    [
      'by kind',
      'resource.get(resource.toGVR("v1", "ConfigMap"), "shop", "policy-cm").data.env == "dev"',
      'Policy p failed: no',
    ],
  ])('%s', async (_, expression, message) => {
    expect(messageOf(await validate({ expression }))).toBe(message)
  })

  test('is asked once for all policies and expressions of a review', async () => {
    const texts = ['a', 'b'].map((name) =>
      policy({
        name,
        spec: `  variables: [{name: cm, expression: '${GET}'}]`,
        expression: `variables.cm.data.env == "prod" && ${GET}.size() > 0`,
      }),
    )
    const decision = await (await engine(texts)).validate(requestFor(POD), callFor())
    expect(decision.allowed).toBe(true)
    expect(api.requests).toHaveLength(1)
    expect(decision.record).toMatchObject({ calls: { cluster: 1, http: 0 } })
  })

  test('is asked again by validate, whatever mutate sealed', async () => {
    const it = await engine([policy({ expression: `${GET}.data.env == "prod"` })])
    const { validated } = await admit(it, POD, {
      between: (object) => {
        api.put({ ...CONFIG_MAP, data: { env: 'dev' } })
        return object
      },
    })
    expect(validated.record).toMatchObject({ seal: 'open' })
    expect(messageOf(validated)).toBe('Policy p failed: no')
  })

  test('is also read under onMissing: deny', async () => {
    const outcomes = { onMissing: 'deny', lifetimeMs: 60_000 } as const
    const it = await engine([policy({ expression: `${GET}.data.env == "prod"` })], { outcomes })
    expect((await admit(it, POD)).validated.allowed).toBe(true)
  })

  test.each([
    ['403', { status: 403 }],
    ['503', { status: 503 }],
    ['malformed JSON', 'malformed JSON'],
    ["a proxy's HTML page", 'html'],
  ] as const)('denies with an error, and is not null, after %s', async (_, error) => {
    api.errors.set('/api', error)
    const decision = await validate({
      expression: 'dyn(resource.get("v1", "configmaps", "shop", "x")) == null',
    })
    expect(decision.allowed).toBe(false)
    expect(messageOf(decision)).toMatch(
      /^Policy p error: failed to evaluate policy: resource\.Get: GET /,
    )
  })

  test('after an outage the next review asks again', async () => {
    const it = await engine([policy({ expression: `${GET}.data.env == "prod"` })])
    api.errors.set('/api', { status: 503 })
    expect((await it.validate(requestFor(POD), callFor())).allowed).toBe(false)
    api.errors.clear()
    expect((await it.validate(requestFor(POD), callFor())).allowed).toBe(true)
  })

  test('a namespaced policy reads its namespace', async () => {
    const text = policy({
      expression: 'resource.get("v1", "configmaps", "policy-cm").data.env == "prod"',
    })
      .replace('kind: ImageValidatingPolicy', 'kind: NamespacedImageValidatingPolicy')
      .replace('  name: p\n', '  name: p\n  namespace: shop\n')
    const it = await engine([text])
    const decision = await it.validate(requestFor(POD), callFor({ scope: 'nivpol' }))
    expect(messageOf(decision)).toBeUndefined()
    expect(api.requests).toEqual(['GET /api/v1/namespaces/shop/configmaps/policy-cm'])
  })
})

describe.each([
  ['an image policy', 'ivpol'],
  ['a ValidatingPolicy', 'vpol'],
] as const)('a lookup in a match condition of %s', (_, scope) => {
  const ENV = 'resource.Get("v1", "configmaps", "shop", "policy-cm").data.env'
  const off = { mutateDigest: false, verifyDigest: false, required: false }
  const decide = async (conditions: string[], more = {}, request = requestFor(POD)) => {
    const spec = {
      matchConditions: conditions.map((expression, at) => ({ name: `c${at}`, expression })),
      validations: [{ expression: 'false', message: 'matched' }],
      ...more,
    }
    const document =
      scope === 'vpol'
        ? validatingDocument(spec, 'p')
        : policyDocument({ ...spec, validationConfigurations: off }, 'p')
    return (await engine([JSON.stringify(document)])).validate(request, callFor({ scope }))
  }

  test.each<[string, string[], string | undefined, number]>([
    ['applies the policy if it holds', [`${ENV} == "prod"`], 'Policy p failed: matched', 1],
    ['skips the policy if it does not', [`${ENV} == "dev"`], undefined, 1],
    ['is not made if a later condition is false', [`${ENV} == "prod"`, '1 == 2'], undefined, 0],
    [
      'may depend on another lookup',
      [`resource.Get("v1", "configmaps", "shop", ${ENV}).data.on == "yes"`],
      'Policy p failed: matched',
      2,
    ],
  ])('%s', async (_, conditions, message, requests) => {
    api.put({ ...CONFIG_MAP, metadata: { name: 'prod', namespace: 'shop' }, data: { on: 'yes' } })
    expect([messageOf(await decide(conditions)), api.requests.length]).toEqual([message, requests])
  })

  test('is made once, although a validation makes it too', async () => {
    const { allowed } = await decide([`${ENV} == "prod"`], {
      validations: [{ expression: `${ENV} == "prod"` }],
    })
    expect([allowed, api.requests.length]).toEqual([true, 1])
  })

  test.each([
    ['denies', 'Fail', false, 0],
    ['admits with a warning under failurePolicy: Ignore', 'Ignore', true, 1],
  ])('that gets no answer %s', async (_, failurePolicy, allowed, warnings) => {
    context = {}
    const decision = await decide([`${ENV} == "dev"`], { failurePolicy })
    expect([decision.allowed, decision.warnings.length]).toEqual([allowed, warnings])
  })

  test('that gets no answer denies an update that may bring the object under the policy', async () => {
    context = {}
    const labelled = (env: string) => ({ ...POD, metadata: { name: 'web', labels: { env } } })
    const update = {
      ...requestFor(labelled('prod')),
      operation: 'UPDATE' as const,
      oldObject: labelled('dev'),
    }
    expect((await decide([`object.metadata.labels.env == ${ENV}`], {}, update)).allowed).toBe(false)
  })
})

describe('time.now() and random()', () => {
  test('give the same value throughout one review', async () => {
    const expression = `time.now() == timestamp("2026-03-01T12:00:00Z")
        && random() == random() && random("[a-c]{20}") == random("[a-c]{20}")
        && resource.get("v1", "configmaps", "shop", "policy-cm").size() > 0 && random() == variables.first`
    const spec = "  variables: [{name: first, expression: 'random()'}]"
    expect(messageOf(await validate({ spec, expression }))).toBeUndefined()
  })

  test('need no connection to a cluster', async () => {
    const text = policy({
      expression: `yaml.parse("a: [1]").a[0] == 1
        && gzip.decompress(gzip.compress("x")) == "x" && random("[0-9]{4}").matches("^[0-9]{4}$")`,
    })
    const decision = await (await world.engine([text])).validate(requestFor(POD), callFor())
    expect(messageOf(decision)).toBeUndefined()
  })
})
