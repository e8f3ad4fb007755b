import { createPublicKey } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { checkDirectly } from '#functions/check/direct.ts'
import { CHECK_BURST, CHECK_INTERVAL_MS } from '#functions/check/rate-limit.ts'
import { PROBE_POD } from '#shared/admission/probe.ts'
import { listCheckResults } from '#shared/admission/probe-checks.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { AdmissionError } from '#shared/errors.ts'
import { objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort, KmsPort } from '#shared/ports.ts'
import { createCheckPod } from '#shared/tools/fleet/inspect/check-pod.ts'
import type { ProbeOutcome } from '#shared/tools/fleet/inspect/probe.ts'
import { sampleRunningPods } from '#shared/tools/fleet/inspect/sample.ts'
import { askForVerdicts } from '#shared/tools/fleet/status/verdicts.ts'
import { GOOGLE_KEY } from '#test/fakes/cloud-keys.ts'
import { mint, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { review } from '#test/fakes/review.ts'
import { startSecrets } from '#test/fakes/secrets.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import {
  createWorld,
  NO_KMS,
  type PushedImage,
  podWith,
  policyText,
  START,
  type World,
} from '#test/fakes/world.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { dockerSecret, PASSWORD, serveTenants, TOKEN, USER } from '../pull-secrets-setup.ts'
import { PODS } from '../stale-webhooks-setup.ts'
import { listing, NAMESPACES, running, type Setup, startFunctions } from './setup.ts'

let world: World
let images: Record<'signed' | 'unsigned' | 'old' | 'other', PushedImage>

beforeAll(async () => {
  world = await createWorld()
  images = {
    signed: await world.push('shop/signed', ['release']),
    unsigned: await world.push('shop/unsigned', []),
    old: await world.push('shop/old', []),
    other: await world.push('shop/other', ['other']),
  }
})
afterAll(() => world.close())
beforeEach(() => world.reset())

const signed = (spec = '', validations = '') =>
  policyText(world.keys, {
    spec: `  matchImageReferences: [{glob: "${world.registry.host}/*"}]\n${spec}`,
    validations,
  })
const inKms = (reference = 'awskms:///arn:aws:kms:eu-central-1:111122223333:alias/release') =>
  signed().replace(/data: \|\n.*END PUBLIC KEY-----/s, `kms: ${reference}`)
const validating = (expression: string) =>
  requireTeam('rule', ['pods'], {
    validation: { expression },
    spec: { validationActions: ['Deny'] },
  })
const pods = (...names: (keyof typeof images)[]) => names.map((name) => running(name, images[name]))
const sealed = (pod: JsonObject) =>
  withMetadata(pod, { annotations: { 'countersign.dev/seal': 'v1' } })

/** A registry that refuses the paths with this text while `refusing.on` is set. */
function refuse(text: string, refusing = { on: true }): FetchPort {
  const denial = { errors: [{ code: 'DENIED' }] }
  return async (url, init) =>
    refusing.on && url.includes(text) ? Response.json(denial, { status: 403 }) : fetch(url, init)
}

function createKms(rights: { read: boolean }): KmsPort {
  const spki = new Uint8Array(
    createPublicKey(world.keys.release).export({ type: 'spki', format: 'der' }),
  )
  return {
    ...NO_KMS,
    async getPublicKey() {
      if (!rights.read) throw new AdmissionError('KMS_REFUSED', 'access denied')
      return {
        spki,
        arn: 'arn:aws:kms:eu-central-1:111122223333:key/1',
        keySpec: 'ECC_NIST_P256',
        keyUsage: 'SIGN_VERIFY',
        signingAlgorithms: ['ECDSA_SHA_256'],
      }
    },
  }
}
const UUID = '00000000-0000-4000-8000-000000000000'
const KMS = { kms: { region: 'eu-central-1' } }

type Row = [
  name: string,
  setup: () => Setup,
  pods: () => JsonObject[],
  said: string[],
  text?: RegExp,
]

const ROWS: Row[] = [
  ['a signed image', () => ({ policies: [signed()] }), () => pods('signed'), []],
  [
    'old unsigned workloads beside a signed one',
    () => ({ policies: [signed()] }),
    () => pods('unsigned', 'old', 'signed'),
    [],
  ],
  [
    'one old unsigned workload alone',
    () => ({ policies: [signed()] }),
    () => pods('unsigned'),
    ['note policy-rejects'],
    /countersign audit/,
  ],
  [
    'only unsigned workloads',
    () => ({ policies: [signed()] }),
    () => pods('unsigned', 'old'),
    ['fail policy-rejects'],
    /all 2 workloads/,
  ],
  [
    'a wrong key',
    () => ({ policies: [signed()] }),
    () => pods('other'),
    ['fail policy-rejects'],
    /policy signed rejects Pod shop\/other.*correct the key/,
  ],
  [
    'a wrong key in a policy that audits',
    () => ({ policies: [signed('  validationActions: [Audit]')] }),
    () => pods('other'),
    ['note policy-rejects'],
  ],
  [
    'a wrong key in audit mode',
    () => ({ policies: [signed()], cluster: { mode: 'audit' } }),
    () => pods('other'),
    ['note policy-rejects'],
  ],
  [
    'a wrong key in a policy that selects namespaces by label',
    () => ({
      policies: [
        signed('    namespaceSelector: {matchLabels: {tier: prod}}').replace(
          /( {2}matchImageReferences.*\n)(.*\n)/,
          '$2$1',
        ),
      ],
    }),
    () => pods('other'),
    ['fail policy-rejects'],
  ],
  [
    'unsigned images where no webhook looks',
    () => ({ policies: [signed()] }),
    () => [running('a', images.other, { namespace: 'kube-system' })],
    [],
  ],
  [
    'a registry that refuses',
    () => ({ policies: [signed()], platform: { fetch: refuse('/v2/shop') } }),
    () => pods('signed'),
    ['fail registry-fails'],
    /the functions cannot read from 127.*correct its password/,
  ],
  [
    'a registry that refuses under onMissing: deny',
    () => ({
      policies: [signed()],
      platform: { fetch: refuse('/v2/shop') },
      config: { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } },
    }),
    () => pods('signed'),
    ['fail registry-fails'],
    /the mutate function/,
  ],
  [
    'a repository that refuses an image that was verified before',
    () => ({ policies: [signed()], platform: { fetch: refuse('/shop/old') } }),
    () => [...pods('signed'), sealed(running('old', images.old))],
    ['fail registry-fails'],
  ],
  [
    'a repository that refuses one old workload',
    () => ({ policies: [signed()], platform: { fetch: refuse('/shop/old') } }),
    () => pods('old', 'signed'),
    ['note registry-fails'],
  ],
  [
    'a registry that is not allowed',
    () => ({ policies: [signed()], config: { registries: {} } }),
    () => pods('signed'),
    ['fail registry-fails'],
    /registries\.allow/,
  ],
  [
    'a Pod with a mistyped tag',
    () => ({ policies: [signed()] }),
    () => [podWith([`${images.signed.reference}:typo`])],
    [],
  ],
  [
    'a key that may not be read',
    () => ({ policies: [inKms()], config: KMS, platform: { kms: createKms({ read: false }) } }),
    () => pods('signed'),
    ['fail key-fails'],
    /attestor release.*awskms:.*alias\/release.*kms:GetPublicKey/,
  ],
  [
    'such a key while nothing runs',
    () => ({ policies: [inKms()], config: KMS, platform: { kms: createKms({ read: false }) } }),
    () => [],
    ['fail key-fails'],
  ],
  [
    'a sealing key that is not set',
    () => ({ policies: [signed()], platform: { env: { SEAL: '' } } }),
    () => pods('signed'),
    ['fail key-fails'],
    /sealing key.*SEAL/,
  ],
  [
    'a typo in an image policy',
    () => ({
      policies: [
        signed('', '    - expression: images.containers.all(i, object.spec.container.size() > 0)'),
      ],
    }),
    () => pods('signed'),
    ['fail policy-fails'],
    /container/,
  ],
  [
    'a typo in a ValidatingPolicy while nothing runs',
    () => ({ policies: [validating('object.spec.container.size() > 0')] }),
    () => [],
    ['fail policy-fails'],
    /ValidatingPolicy rule .*policy-0\.yaml/,
  ],
  [
    'a typo in a MutatingPolicy',
    () => ({ policies: [labelling('label', 'a', 'object.spec.container[0].name')] }),
    () => pods('signed'),
    ['fail policy-fails'],
    /MutatingPolicy label/,
  ],
  [
    'a label that no workload has',
    () => ({ policies: [validating("object.metadata.labels['taem'] != ''")] }),
    () => pods('signed', 'old'),
    ['fail policy-fails'],
  ],
  [
    'a label that only the test Pod lacks',
    () => ({ policies: [validating("object.metadata.labels['team'] != ''")] }),
    () => [running('a', images.old, { labels: { team: 'a' } })],
    [],
  ],
  [
    'such a label while nothing runs',
    () => ({ policies: [validating("object.metadata.labels['team'] != ''")] }),
    () => [],
    ['note policy-fails'],
  ],
  [
    'a ValidatingPolicy that rejects what runs',
    () => ({ policies: [validating('false')] }),
    () => pods('signed', 'old'),
    [],
  ],
]

describe('checks', () => {
  const sigstore = new LocalSigstore(START / 1000 - 60)
  const keyless = (subject: string) => ({
    cosign: {
      keyless: { identities: [{ issuer: ISSUER, subject }] },
      trustedRoot: { value: JSON.stringify(sigstore.trustedRoot()) },
    },
  })
  const root = mintRoot({ subject: NOTARY_NAME('root') })
  const otherRoot = mintRoot({ subject: NOTARY_NAME('other'), keyName: 'other' })
  test.each([
    ['the keyless signer', keyless(SUBJECT), []],
    ['another keyless signer', keyless('https://other.example'), ['fail policy-rejects']],
    ["the Notary signer's root", { notary: { certs: { value: pemOf(root) } } }, []],
    ['another root', { notary: { certs: { value: pemOf(otherRoot) } } }, ['fail policy-rejects']],
  ])('a policy that trusts %s', async (_, attestor, expected) => {
    const image = await world.push('notary' in attestor ? 'notary' : 'keyless', [])
    const chain = [mint({ issuer: root, subject: NOTARY_NAME('leaf') }), root]
    if ('notary' in attestor) await signNotary(image.target, image.descriptor, chain)
    else await signImage(image.target, image, [keylessSigner(sigstore, {})], 'tag')
    const policy = policyDocument({
      matchConstraints: PODS,
      attestors: [{ name: 'a', ...attestor }],
      validations: [
        { expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)' },
      ],
    })
    const { check } = await startFunctions(world, { policies: [policy] })
    expect((await check([running('a', image)])).said).toEqual(expected)
  })

  test.each([
    ['are of an earlier release', 0, /too old to try .*: signed$/],
    ['have had too many checks', CHECK_BURST, /too many checks.*: signed$/],
  ])('status only notes a wrong key if the functions %s', async (_, earlier, message) => {
    const { check, send, subject } = await startFunctions(world, { policies: [signed()] })
    for (let count = 0; count < earlier; count++) await check(pods('signed'))
    const client = new KubeClient(async (_path, { body }) => {
      const pod = JSON.parse(String(body))
      // An earlier release ignores the annotation.
      const { warnings } = await send(earlier > 0 ? pod : withMetadata(pod, { annotations: {} }))
      const warning = warnings
        .replaceAll('…', '')
        .split('\n')
        .map((each) => `299 - ${JSON.stringify(each)}`)
      return Response.json(pod, { headers: { warning: warning.join(', ') } })
    }, new AbortController().signal)
    const sample = await sampleRunningPods(
      { ...subject, client: listing(pods('other')), now: 0 },
      NAMESPACES,
    )
    const isOwn = () => true
    const group = {
      name: '',
      phase: 'validate' as const,
      webhooks: [],
      isOwnAnswer: isOwn,
      isOwnReport: isOwn,
      isOurWebhook: isOwn,
    }
    const outcome: ProbeOutcome = { group, result: 'answered', text: '', reports: [] }
    const { problems } = await askForVerdicts({ ...subject, client }, sample, [outcome])
    expect(problems).toMatchObject([
      { level: 'note', type: 'policy-not-tried', message: expect.stringMatching(message) },
    ])
  })

  test.each([
    ['stands in for a registry that refuses', '/v2/shop', []],
    ['refuses, while the registry does not', '/v2/copy', []],
    ['refuses, and so does the registry', '/v2/', ['fail registry-fails']],
  ])('a mirror that %s', async (_, refused, expected) => {
    const { host } = world.registry
    const mirrors = [{ origin: `${host}/shop`, endpoints: ['mirror.example.com/copy'] }]
    const toCopy: FetchPort = async (url, init) =>
      url.includes(refused)
        ? refuse(refused)(url, init)
        : fetch(
            url
              .replace('https://mirror.example.com', `http://${host}`)
              .replace('/v2/copy', '/v2/shop'),
            init,
          )
    const { check } = await startFunctions(world, {
      policies: [signed()],
      config: { registries: { plainHttp: [host], mirrors } },
      platform: { fetch: toCopy },
    })
    expect((await check(pods('signed'))).said).toEqual(expected)
  })

  test.each(ROWS)('%s', async (_, setup, list, expected, text) => {
    const { check } = await startFunctions(world, setup())
    const { said, problems } = await check(list())
    expect(said, JSON.stringify(problems)).toEqual(expected)
    if (text) expect(`${problems[0]!.message}: ${problems[0]!.fix}`).toMatch(text)
  })

  test('ECR that refuses gets the statement for its repository policy', async () => {
    const host = '444455556666.dkr.ecr.eu-west-1.amazonaws.com'
    const login = { authorizationData: [{ authorizationToken: btoa('AWS:x'), expiresAt: 2e9 }] }
    const { check } = await startFunctions(world, {
      policies: [signed().replace(world.registry.host, host)],
      config: { registries: { credentials: [{ provider: 'amazon' }] } },
      platform: {
        env: { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
        fetch: async (url) =>
          url.includes(host)
            ? Response.json({ errors: [{ code: 'DENIED' }] }, { status: 403 })
            : Response.json(login),
      },
    })
    const { problems } = await check([
      running('a', { pinned: `${host}/shop/api@${images.old.digest}` }),
    ])
    expect(problems).toMatchObject([
      {
        level: 'fail',
        fix: expect.stringMatching(
          /444455556666.*repository policy of shop\/api.*ecr:BatchGetImage/,
        ),
      },
    ])
  })

  test('no cache hides a lost right, and a failed check harms no review', async () => {
    const [rights, refusing] = [{ read: true }, { on: false }]
    const platform = { kms: createKms(rights), fetch: refuse('/v2/shop', refusing) }
    const { check, send, logs } = await startFunctions(world, {
      policies: [inKms()],
      config: KMS,
      platform,
    })
    const isAdmitted = async () => (await send(podWith([images.signed.pinned]))).allowed
    rights.read = false
    expect((await check(pods('signed'))).said).toEqual(['fail key-fails'])
    expect(new Set(logs.map(({ level, event, _aws }) => `${level} ${event} ${_aws}`))).toEqual(
      new Set(['info check undefined']),
    )
    rights.read = true
    expect(await isAdmitted()).toBe(true)
    rights.read = false
    refusing.on = true
    expect((await check(pods('signed'))).said).toEqual(['fail key-fails', 'fail registry-fails'])
    expect(await isAdmitted()).toBe(true)
  })

  test('a stored secret is read anew, and its variable is in no warning', async () => {
    const secrets = await startSecrets()
    onTestFinished(() => secrets.close())
    secrets.values.set('seal', btoa('s'.repeat(32)))
    const { check, send } = await startFunctions(world, {
      policies: [signed()],
      config: {
        secrets: { variables: { SEAL: { secretsManager: 'seal' } }, region: 'eu-central-1' },
      },
      platform: { env: secrets.env },
    })
    await send(podWith([images.signed.pinned]))
    expect((await check([])).said).toEqual([])
    secrets.values.clear()
    const warnings: string[] = []
    const watched: typeof send = async (pod) => {
      const reply = await send(pod)
      warnings.push(reply.warnings)
      return reply
    }
    const { problems } = await check([], { send: watched })
    expect(problems.map(({ message }) => message)).toContain(
      'the functions cannot read the stored variable SEAL',
    )
    expect(warnings.join()).not.toContain('SEAL ')
  })

  test('past the rate limit nothing is called or concluded, until time has passed', async () => {
    const { check, app } = await startFunctions(world, { policies: [signed()] })
    for (let count = 0; count < CHECK_BURST; count++) await check(pods('signed'))
    world.registry.requests.length = 0
    const { findings, said } = await check(pods('other'))
    expect([said, findings.map(({ state }) => state), world.registry.requests]).toEqual([
      [],
      ['ok', 'not-tried', 'not-tried'],
      [],
    ])
    const send = (pod: JsonObject) => checkDirectly(app, { cluster: 'prod', pod })
    expect((await check(pods('other'), { send })).said).toEqual(['fail policy-rejects'])
    world.clock.now += 2 * CHECK_INTERVAL_MS
    expect((await check(pods('other'))).said).toEqual(['fail policy-rejects'])
  })

  test.each(['rejected', 'error'])(
    'the result %s proves nothing if the next Pod is past the limit',
    async (state) => {
      const platform = { fetch: refuse(state === 'error' ? '/v2/shop' : 'nothing') }
      const { check } = await startFunctions(world, { policies: [signed()], platform })
      for (let count = 2; count < CHECK_BURST; count++) await check(pods('signed'))
      const { problems } = await check(pods('unsigned', 'old', 'signed'))
      expect(problems.map(({ level }) => level)).toEqual(['note'])
    },
  )

  test("a question uses its own namespace's pull secrets, and never those of another", async () => {
    const image = await world.push('private/app', ['release'])
    const auths = { [world.registry.host]: { username: USER, password: PASSWORD } }
    const { post, calls } = await serveTenants(world, {
      objects: [dockerSecret('a', 'login', auths)],
    })
    const own = podWith([image.pinned], { name: 'web', namespace: 'a' })
    const object = {
      ...own,
      spec: { ...objectAt(own, 'spec'), imagePullSecrets: [{ name: 'login' }] },
    }
    const asked = {
      name: 'a/web',
      namespace: { name: 'a', labels: {} },
      object,
      images: [image.pinned],
    }
    const askFrom = async (namespace: string) => {
      calls.length = 0
      const request = {
        name: PROBE_POD,
        namespace,
        dryRun: true,
        object: createCheckPod(asked, namespace),
      }
      const { body } = await post(`prod/${TOKEN}/ivpol/mutate`, review(request))
      const results = listCheckResults(JSON.parse(body).response.warnings.join('\n'), () => true)
      return [
        results.find(({ type }) => type === 'policy')?.state,
        calls.some(({ user }) => user === USER),
      ]
    }
    expect([await askFrom('a'), await askFrom('b')]).toEqual([
      ['ok', true],
      ['error', false],
    ])
  })

  test('a policy that reads from outside is withheld for a Pod of another namespace', async () => {
    const { check, send } = await startFunctions(world, {
      policies: [validating("http.Get('https://cmdb.example.com/') != null")],
      config: { http: { allow: ['cmdb.example.com'] } },
      platform: { fetch: async () => Response.json({}) },
    })
    const onlyInDefault: typeof send = async (pod) =>
      stringAt(pod, 'metadata', 'namespace') === 'default'
        ? send(pod)
        : { allowed: false, message: 'forbidden', warnings: '' }
    const { findings, answers } = await check(pods('signed'), {
      send: onlyInDefault,
      fallback: 'default',
    })
    expect(findings).toMatchObject([{ name: 'vpol:rule', state: 'not-tried' }])
    expect(
      answers.flatMap(({ results }) => results).findLast(({ isRelayed }) => isRelayed)?.state,
    ).toBe('withheld')
  })

  test.each([
    [
      'hashivault://release',
      { vault: { address: 'https://vault.example.com', tokenEnv: 'SECRET' } },
      /Vault policy/,
    ],
    [
      'azurekms://shop.vault.azure.net/release',
      { azure: { tenantEnv: 'ID', clientIdEnv: 'ID', clientSecretEnv: 'SECRET' } },
      /Crypto User/,
    ],
    [GOOGLE_KEY, { google: { metadataServer: true } }, /cloudkms\.viewer/],
  ])('%s that refuses is named with its right', async (reference, kms, fix) => {
    const token = { access_token: 'token', token_type: 'Bearer', expires_in: 3600 }
    const denial = {
      errors: ['permission denied'],
      error:
        reference === GOOGLE_KEY
          ? { code: 403, status: 'PERMISSION_DENIED' }
          : { code: 'Forbidden' },
    }
    const headers = { 'metadata-flavor': 'Google' }
    const { check } = await startFunctions(world, {
      policies: [inKms(reference)],
      config: { kms },
      platform: {
        env: { SECRET: 'secret', ID: UUID },
        fetch: async (url) =>
          url.includes('/token')
            ? Response.json(token, { headers })
            : Response.json(denial, { status: 403 }),
      },
    })
    expect((await check([])).problems).toMatchObject([
      { level: 'fail', type: 'key-fails', fix: expect.stringMatching(fix) },
    ])
  })

  test('the token that Vault has issued for a check is given back', async () => {
    const paths: string[] = []
    const auth = { client_token: 'issued', lease_duration: 3600 }
    const { check } = await startFunctions(world, {
      policies: [inKms('hashivault://release')],
      config: { kms: { vault: { address: 'https://vault.example.com', aws: { role: 'own' } } } },
      platform: {
        env: { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
        async fetch(url) {
          paths.push(url.split('/').at(-1)!)
          return url.endsWith('/login')
            ? Response.json({ auth })
            : Response.json({}, { status: 404 })
        },
      },
    })
    await check([])
    expect(paths.toSorted().join()).toBe('login,login,release,release,revoke-self,revoke-self')
  })

  test('a direct check of an unknown cluster gets no answer', async () => {
    const { check, app } = await startFunctions(world, { policies: [signed()] })
    const send = (pod: JsonObject) => checkDirectly(app, { cluster: 'other', pod })
    expect((await check([], { send })).answers).toMatchObject([{ allowed: false, results: [] }])
  })

  test('the sample has a bound, names idle policies, and says whether it saw all Pods', async () => {
    const idle = signed().replace('name: signed', 'name: idle').replace('/*', '/typo/*')
    const { subject } = await startFunctions(world, { policies: [signed(), idle] })
    const sample = async (count: number) => {
      const paths: string[] = []
      const many = Array.from({ length: count }, (_, at) =>
        running(`p${at}`, images.old, {
          namespace: 'default',
          owner: ['apps/v1', 'StatefulSet', `s${at}`],
        }),
      )
      const client = listing([...many, sealed(running('last', images.signed))], paths)
      const found = await sampleRunningPods({ ...subject, client, now: 0 }, NAMESPACES)
      const [group] = found.groups
      return [
        found.seen,
        paths.length,
        group!.pods.length,
        group!.pods[0]!.name,
        found.idle.map(({ name }) => name),
      ]
    }
    expect(await sample(10)).toEqual(['all', 1, 5, 'shop/last', ['idle']])
    expect(await sample(3000)).toEqual(['some', 2, 5, 'shop/last', ['idle']])
  })
})
