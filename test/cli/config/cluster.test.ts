import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { joinField } from '#cli/common/output/print.ts'
import { readConfig } from '#cli/config/files.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { findMissingVariables } from '#functions/adapters/ports.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { AdmissionError } from '#shared/errors.ts'
import { load, policyDocument } from '#test/shared/policy/documents.ts'

const API = { server: 'https://api.prod.example:6443', tokenEnv: 'PROD_TOKEN' }

/** A config with these fields beside the necessary ones, and with these in its only cluster. */
function configOf(fields: object = {}, cluster: object = {}) {
  return {
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: ['a'.repeat(64)], ...cluster }],
    ...fields,
  }
}

function errorsOf(thrown: unknown): string[] {
  if (!(thrown instanceof AdmissionError)) throw thrown
  expect(thrown.code).toBe('CONFIG_INVALID')
  return thrown.errors.map(joinField).map(({ path: where, message }) => `${where}: ${message}`)
}

function parseErrors(input: unknown): string[] {
  try {
    parseConfig(input)
    return []
  } catch (thrown) {
    return errorsOf(thrown)
  }
}

describe('clusters[].api and http', () => {
  test('are in the config as they are written, with defaults', () => {
    const http = { allow: ['scans.example.com'] }
    const config = parseConfig(configOf({ http }, { api: API }))
    expect(config.clusters[0]!.api).toEqual(API)
    expect(config.http).toEqual({ ...http, plainHttp: [], namespacedPolicies: false })
    expect(findMissingVariables(config, { SEAL: 'x' })).toEqual(['PROD_TOKEN'])
  })

  test.each<[string, object, string]>([
    [
      'a path that leaves itself',
      { server: 'https://a.example/k8s/../api' },
      'clusters[0].api.server: expected https://host[:port][/path] without user, query or fragment',
    ],
    [
      'a server without TLS',
      { server: 'http://a.example' },
      'clusters[0].api.server: expected https://host[:port][/path] without user, query or fragment',
    ],
    [
      'a login in the server',
      { server: 'https://a:b@a.example' },
      'clusters[0].api.server: expected https://host[:port][/path] without user, query or fragment',
    ],
    [
      'a token where its name belongs',
      { tokenEnv: 'eyJhbGciOi' },
      'clusters[0].api.tokenEnv: expected the NAME of an environment variable or binding (A-Z, 0-9, _); do not put secrets in this file',
    ],
    [
      'certificates that are given by the config itself',
      { ca: 'PEM' },
      'clusters[0].api.ca: unknown key; known keys: tokenEnv, tokenFile, eks, server, caFile',
    ],
  ])('%s is an error', (_, changes, error) => {
    expect(parseErrors(configOf({}, { api: { ...API, ...changes } }))).toEqual([error])
  })

  test.each([
    '169.254.169.254',
    '169.254.169.253',
    '169.254.169.254:80',
    'metadata.google.internal',
    '[fd00:ec2::254]',
    '[fe80::1]',
  ])('%s gives out credentials: a policy may never ask it', (host) => {
    for (const key of ['allow', 'plainHttp']) {
      expect(parseErrors(configOf({ http: { allow: [], [key]: [host] } }))).toEqual([
        `http.${key}[0]: serves instance credentials and cannot be allowed`,
      ])
    }
  })
})

describe("a cluster's server and caFile", () => {
  const SAID_ONCE = { server: 'https://rancher.example/k8s/clusters/c-1', caFile: 'ca.pem' }

  test.each<[string, object, object]>([
    ['takes both', {}, SAID_ONCE],
    ['keeps its own CA', { caFile: 'own.pem' }, { ...SAID_ONCE, caFile: 'own.pem' }],
    [
      'takes the CA for another path of the same host',
      { server: 'https://RANCHER.example:443/other/' },
      { server: 'https://RANCHER.example:443/other', caFile: 'ca.pem' },
    ],
    ['takes no CA for another host', { server: 'https://b.example' }, {}],
    ['takes no CA for another port', { server: 'https://rancher.example:6443' }, {}],
  ])('a login %s', (_, own, expected) => {
    const api = { tokenEnv: 'API', ...own }
    const { clusters } = parseConfig(configOf({}, { ...SAID_ONCE, api }))
    expect(clusters[0]!.api).toEqual({ ...api, ...expected })
  })

  test.each([
    ['api', { api: { tokenEnv: 'API' } }],
    ['caFile', { caFile: 'ca.pem', api: API }],
  ])('%s without a server is an error', (key, cluster) => {
    expect(parseErrors(configOf({}, cluster))).toEqual([
      `clusters[0].${key}: needs the URL of the API server: set server beside the cluster's name`,
    ])
  })
})

describe('logins with eks or tokenFile', () => {
  const { server } = API
  const eks = { cluster: 'prod', region: 'eu-west-1' }
  const context = 'arn:aws:eks:us-east-1:111122223333:cluster/of-context'
  const role = (name: string) => ({ eks: { roleArn: `arn:aws:iam::111122223333:role/${name}` } })
  const OWN = { eks: true }

  test.each<[string, object, object, object]>([
    ['its cluster', { eks, context }, OWN, eks],
    ['the ARN of its context', { context }, OWN, { cluster: 'of-context', region: 'us-east-1' }],
    ['its cluster, beside its role', { eks }, role('api'), { ...eks, ...role('api').eks }],
    ['itself', { context }, { eks, server: 'https://other.example' }, eks],
  ])('a login takes the EKS cluster from %s', (_, cluster, api, expected) => {
    const { clusters } = parseConfig(configOf({}, { server, ...cluster, api }))
    expect(clusters[0]!.api?.eks).toEqual(expected)
  })

  const secrets = (login: object) => ({ pullSecrets: { ...login, namespaces: ['shop'] } })
  const SHARED = 'uses the same identity as clusters[0].api'

  test.each<[string, object, string?]>([
    [
      'no EKS cluster',
      { eks: undefined, api: OWN },
      'api.eks: the EKS cluster of this login is not known',
    ],
    [
      'another server',
      { api: { ...OWN, server: `${server}/b` } },
      'api.eks: this login has a different server',
    ],
    ['two credentials', { api: { ...OWN, tokenFile: '/a' } }, 'api: give either tokenEnv, or'],
    ['a relative file', { api: { tokenFile: 'token' } }, 'api.tokenFile: expected an absolute'],
    ["the function's role twice", { api: OWN, ...secrets(OWN) }, `pullSecrets.eks: ${SHARED}`],
    [
      'one role twice',
      { api: role('one'), ...secrets(role('team/One')) },
      `pullSecrets.eks: ${SHARED}`,
    ],
    [
      'one file twice',
      { api: { tokenFile: '/run/a' }, controller: { tokenFile: '/run//./a', sync: true } },
      `controller.tokenFile: ${SHARED}`,
    ],
    [
      "the controller's role for the policies of its audit",
      { api: OWN, controller: { ...OWN, audit: true } },
      `controller.eks: ${SHARED}`,
    ],
    [
      "the controller's role for the policies of its refresh",
      { api: OWN, replacements: {}, controller: { ...OWN, replacements: true } },
      `controller.eks: ${SHARED}`,
    ],
    [
      'a list that would expire between two runs',
      {
        replacements: { validHours: 4 },
        controller: { ...OWN, replacements: true, intervalMinutes: 91 },
      },
      'replacements.validHours: the verified list would expire before the controller has run twice. With intervalMinutes: 91, set at least 5',
    ],
    [
      'a list that outlasts two runs',
      {
        replacements: { validHours: 4 },
        controller: { ...OWN, replacements: true, intervalMinutes: 90 },
      },
    ],
    ['the roles of two functions', { api: OWN, controller: { ...OWN, sync: true } }],
    ['a role for each', { api: role('api'), ...secrets(OWN), controller: { ...OWN, audit: true } }],
    ['a file for each', { api: { tokenFile: '/a' }, ...secrets({ tokenFile: '/b' }) }],
  ])('%s', (_, logins, error) => {
    const cluster = JSON.parse(JSON.stringify({ server, eks, cidrs: ['10.0.0.0/8'], ...logins }))
    expect(parseErrors(configOf({}, cluster))).toEqual(
      error ? [expect.stringContaining(`clusters[0].${error}`)] : [],
    )
  })
})

describe('caFile', () => {
  let folder: string
  let ca: string
  let key: string
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    ;({ ca, key } = await createDevCertificates({ hosts: ['localhost'] }))
  })
  afterAll(() => rm(folder, { recursive: true }))

  async function read(content: string | undefined) {
    const file = path.join(folder, 'countersign.yaml')
    await writeFile(file, JSON.stringify(configOf({}, { api: { ...API, caFile: 'ca.pem' } })))
    await rm(path.join(folder, 'ca.pem'), { force: true })
    if (content !== undefined) await writeFile(path.join(folder, 'ca.pem'), content)
    const { config } = await readConfig(file)
    return config.clusters[0]!.api
  }

  test('its certificates become part of the config, and no key that stands beside them', async () => {
    const api = await read(`# of prod\n${ca}${key}${ca}`)
    expect(api).toEqual({ ...API, caFile: 'ca.pem', ca: `${ca.trim()}\n${ca.trim()}\n` })
  })

  test("the cluster's is read only for a login, and its error is reported once", async () => {
    const file = path.join(folder, 'once.yaml')
    const cluster = { server: API.server, caFile: 'absent.pem' }
    await writeFile(file, JSON.stringify(configOf({}, cluster)))
    expect((await readConfig(file)).config.clusters[0]).toMatchObject(cluster)

    const logins = { api: { tokenEnv: 'API' }, controller: { tokenEnv: 'OTHER', audit: true } }
    await writeFile(file, JSON.stringify(configOf({}, { ...cluster, ...logins })))
    expect(await readConfig(file).then(() => [], errorsOf)).toEqual([
      expect.stringContaining('clusters[0].caFile: cannot read'),
    ])
  })

  test.each<[string, () => string | undefined, string]>([
    ['is not there', () => undefined, 'cannot read'],
    ['holds none', () => 'hello', 'holds no PEM certificate'],
    ['holds only a key', () => key, 'holds no PEM certificate'],
    [
      'holds one that is none',
      () => '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n',
      'holds a certificate that cannot be read',
    ],
    ['is too large', () => ca.repeat(200), 'has more than 65536 characters'],
  ])('%s', async (_, content, reason) => {
    const [error] = await read(content()).then(() => [], errorsOf)
    expect(error).toContain('clusters[0].api.caFile: ')
    expect(error).toContain(reason)
  })
})

describe('policies that need what the config does not give', () => {
  const rules = [
    { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
  ]
  const NO_API =
    'which is not part of an AdmissionReview: set api for the cluster with `countersign clusters add NAME --with api`, or remove the policy from its list'

  async function deploy(
    spec: object,
    fields: object = {},
    cluster: object = {},
  ): Promise<string[]> {
    const { policies, errors } = await load([policyDocument(spec)])
    expect(errors).toEqual([])
    const config = parseConfig(configOf(fields, cluster))
    return createDeployment(config, policies).then(() => [], errorsOf)
  }

  test.each<[string, object, string, string]>([
    [
      'namespaceObject',
      { validations: [{ expression: 'namespaceObject != null' }] },
      'namespaceObject',
      'spec.validations[0].expression',
    ],
    [
      'namespaceObject in a message',
      { validations: [{ expression: 'true', messageExpression: 'namespaceObject.metadata.name' }] },
      'namespaceObject',
      'spec.validations[0].messageExpression',
    ],
    [
      'namespaceObject in a condition',
      { matchConditions: [{ name: 'a', expression: 'has(namespaceObject.metadata)' }] },
      'namespaceObject',
      'spec.matchConditions[0].expression',
    ],
    [
      'resource.*',
      { variables: [{ name: 'a', expression: 'resource.get("v1", "pods", "a", "b")' }] },
      'resource.*',
      'spec.variables[0].expression',
    ],
  ])('%s needs a connection to each of its clusters', async (_, spec, what, where) => {
    expect(await deploy(spec)).toEqual([
      `clusters[0]: policy must-sign (0.json:1) needs ${what} in ${where}, ${NO_API}`,
    ])
    expect(await deploy(spec, {}, { api: API })).toEqual([])
  })

  const byLabel = {
    matchConstraints: { resourceRules: rules, namespaceSelector: { matchLabels: { env: 'prod' } } },
  }

  test('labels of namespaces need none where the webhook selects by them', async () => {
    expect(await deploy(byLabel)).toEqual([])
  })

  test('they need one in image reviews, which no selector stands in front of', async () => {
    expect(await deploy(byLabel, {}, { imageReview: true })).toEqual([
      expect.stringMatching(/^clusters\[0\]\.imageReview: .* needs labels of namespaces .*set api/),
    ])
    expect(await deploy(byLabel, {}, { imageReview: true, api: API })).toEqual([])
  })

  test('and in a namespaced policy, whose webhook selects by name', async () => {
    const { policies } = await load([policyDocument(byLabel)])
    const namespaced = policies.map((policy) => ({ ...policy, namespace: 'shop' }))
    await expect(createDeployment(parseConfig(configOf({}, {})), namespaced)).rejects.toThrow(
      `needs labels of namespaces in spec.matchConstraints.namespaceSelector, ${NO_API}`,
    )
  })

  test('a cluster that does not have the policy needs none', async () => {
    const spec = { validations: [{ expression: 'namespaceObject != null' }] }
    const { policies } = await load([policyDocument(spec, 'reads'), policyDocument({}, 'plain')])
    const config = parseConfig(configOf({}, { policies: ['plain'] }))
    await expect(createDeployment(config, policies)).resolves.toBeDefined()
  })

  test.each([
    { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } },
    {
      matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['a'] }],
    },
  ])('the name of a namespace is in every review: %j', async (namespaceSelector) => {
    expect(await deploy({ matchConstraints: { resourceRules: rules, namespaceSelector } })).toEqual(
      [],
    )
  })

  test('http.* needs hosts that may be asked', async () => {
    const spec = { validations: [{ expression: 'http.get("https://a.example/").ok == true' }] }
    expect(await deploy(spec)).toEqual([
      'http: policy must-sign (0.json:1) uses http.* in spec.validations[0].expression: list the hosts that policies may call in http.allow',
    ])
    expect(await deploy(spec, { http: { allow: ['a.example'] } })).toEqual([])
  })

  test('http.* of a namespaced policy needs the word of the operator, too', async () => {
    const document = policyDocument({
      validations: [{ expression: 'http.get("https://a.example/").ok == true' }],
    })
    const namespaced = {
      ...document,
      kind: 'NamespacedImageValidatingPolicy',
      metadata: { name: 'own', namespace: 'shop' },
    }
    const { policies } = await load([namespaced], { httpInNamespacedPolicies: true })
    const deployWith = (http: object) =>
      createDeployment(parseConfig(configOf({ http })), policies).then(() => [], errorsOf)
    expect(await deployWith({ allow: ['a.example'] })).toEqual([
      'http.namespacedPolicies: policy shop/own (0.json:1) uses http.* in spec.validations[0].expression: http calls are not allowed in namespaced policies: set http.namespacedPolicies to enable them, which lets every namespaced policy send data to the hosts of http.allow',
    ])
    expect(await deployWith({ allow: ['a.example'], namespacedPolicies: true })).toEqual([])
  })
})

describe('pin', () => {
  test('refuses another value, and names those that it takes', () => {
    expect(parseErrors(configOf({ pin: 'pod' })).join()).toMatch(/^pin: .*workloads.*pods/)
  })
})

test.each<[string, object, object, string?]>([
  ['is accepted without a version', {}, {}],
  ['is accepted from 1.36 on', { kubernetes: '1.36' }, {}],
  ['is refused before 1.36', { kubernetes: '1.35' }, {}, 'need Kubernetes 1.36 or newer'],
  ['is refused with a verified list', { replacements: {} }, {}, 'cannot use the verified list'],
  ['is refused with a Service', {}, { service: 'a/b' }, 'can call only URLs'],
  ['is accepted with service: false', {}, { service: false }],
])('webhooks.flavour: static %s', (_, cluster, more, reason) => {
  const errors = parseErrors(configOf({}, { ...cluster, webhooks: { flavour: 'static', ...more } }))
  expect(errors).toEqual(
    reason ? [expect.stringMatching(`flavour.*static webhooks ${reason}`)] : [],
  )
})
