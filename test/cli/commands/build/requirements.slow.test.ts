import { describe, expect, test } from 'vitest'
import { describeRequirements } from '#cli/common/build/requirements/describe.ts'
import type { FunctionName, Purpose } from '#cli/common/build/requirements/types.ts'
import { notaryPolicy } from '#test/fakes/aws-signer.ts'
import { describeProject, listGrants, load } from './grants.ts'
import { ACCOUNT, ECR, KEY_ID, type Project } from './project.ts'

const OTHER = 'arn:aws:kms:us-east-1:444455556666'
const MRK = 'mrk-1234abcd12ab34cd56ef1234567890ab'
const kms = (settings: object) => ({ kms: { region: 'eu-west-1', ...settings } })
const controller = (tasks: object) => ({
  ...('replacements' in tasks && { replacements: {} }),
  controller: { server: 'https://api.shop.dev', tokenEnv: 'CONTROLLER', ...tasks },
})

test.each<{ name: string; keys: string[]; config?: object; grants: string[] }>([
  {
    name: 'a key id is in the region of the config and the account of the functions',
    keys: [KEY_ID],
    grants: [`kms:GetPublicKey arn:P:kms:eu-west-1:A:key/${KEY_ID}`],
  },
  {
    name: 'a key ARN is taken as it is, once',
    keys: [`${OTHER}:key/${KEY_ID}`, `${OTHER}:key/${KEY_ID}`],
    grants: [`kms:GetPublicKey ${OTHER}:key/${KEY_ID}`],
  },
  {
    name: 'an alias counts only in its own account and region',
    keys: ['alias/b', `${OTHER}:alias/team/theirs`, 'alias/a'],
    grants: [
      'kms:GetPublicKey arn:P:kms:eu-west-1:A:key/* alias/a alias/b',
      `kms:GetPublicKey ${OTHER}:key/* alias/team/theirs`,
    ],
  },
  {
    name: 'of a multi-region key, only the preferred replica is read',
    keys: [`${OTHER}:key/${MRK}`],
    config: kms({ preferRegion: 'eu-north-1' }),
    grants: [`kms:GetPublicKey arn:aws:kms:eu-north-1:444455556666:key/${MRK}`],
  },
  {
    name: 'verifyRemotely adds Verify',
    keys: [KEY_ID],
    config: kms({ verifyRemotely: true }),
    grants: [`kms:GetPublicKey kms:Verify arn:P:kms:eu-west-1:A:key/${KEY_ID}`],
  },
  {
    name: 'additional keys count like those of a policy',
    keys: ['alias/now'],
    config: kms({ additionalKeys: ['awskms:///alias/later'] }),
    grants: ['kms:GetPublicKey arn:P:kms:eu-west-1:A:key/* alias/later alias/now'],
  },
])('signing keys: $name', async ({ keys, config = {}, grants }) => {
  const policies = { signed: keys.map((key) => `awskms:///${key}`) }
  expect(await listGrants({ config, policies }, /signing-keys/)).toEqual(grants)
})

test('only the controller may read the key of a policy for the background', async () => {
  const { config, policies, hash } = await load({})
  const own = { ...controller({}).controller, audit: true, intervalMinutes: 10 }
  const clusters = config.clusters.map((each) => ({ ...each, controller: own }))
  const deployment = { config: { ...config, clusters }, policies: [], background: policies, hash }
  const readers = Object.entries(describeRequirements(deployment).functions)
    .filter(([, { permissions }]) => permissions.some(({ purpose }) => purpose === 'signing-keys'))
    .map(([name]) => name)
  expect(readers).toEqual(['controller'])
})

test('a pinned key needs no permission, and the sealing key still does', async () => {
  const deployment = await load({})
  const key = { keyId: 'alias/images', region: 'eu-west-1', spki: '' }
  const pinned = { fetchedAt: '', keys: [key] }
  Object.assign(deployment.config.kms, { pinned })
  expect(describeRequirements(deployment).functions.mutate?.permissions).toEqual([
    {
      purpose: 'sealing-key',
      actions: ['kms:GenerateMac'],
      resources: [`arn:\${AWS::Partition}:kms:eu-west-1:\${AWS::AccountId}:key/*`],
      aliases: ['alias/seal'],
      conditions: [
        { test: 'StringEquals', variable: 'kms:MacAlgorithm', values: ['HMAC_SHA_256'] },
      ],
    },
  ])
})

const AZURE = { tenantEnv: 'TENANT', clientIdEnv: 'CLIENT' }

test.each([
  {
    name: 'a secret',
    config: kms({ azure: { ...AZURE, clientSecretEnv: 'SECRET' } }),
    audiences: [],
  },
  {
    name: 'awsRole for keys',
    config: kms({ azure: { ...AZURE, awsRole: true } }),
    audiences: ['api://AzureADTokenExchange'],
  },
  {
    name: 'awsRole for registries in China',
    config: {
      registries: {
        credentials: [{ provider: 'azure', ...AZURE, awsRole: true, cloud: 'AzureChinaCloud' }],
      },
    },
    audiences: ['api://AzureADTokenExchangeChina'],
  },
])(
  'a login to Azure with $name may get tokens of STS for $audiences',
  async ({ config, audiences }) => {
    const { permissions, variables } = (await describeProject({ config })).functions.validate!
    expect(variables).toEqual(expect.arrayContaining(['TENANT', 'CLIENT']))
    expect(permissions.filter(({ purpose }) => purpose === 'azure-login')).toEqual(
      audiences.map((audience) => ({
        purpose: 'azure-login',
        actions: ['sts:GetWebIdentityToken'],
        resources: ['*'],
        conditions: [
          {
            test: 'ForAllValues:StringEquals',
            variable: 'sts:IdentityTokenAudience',
            values: [audience],
          },
        ],
      })),
    )
  },
)

test.each<[string, object | undefined, string[]]>([
  ['a signing profile', notaryPolicy(), ['signer:GetRevocationStatus *']],
  [
    'one whose root is from an expression',
    notaryPolicy({ notary: { certs: { expression: "'x'" } } }),
    ['signer:GetRevocationStatus *'],
  ],
  [
    'one without revocation',
    notaryPolicy({ annotations: { 'countersign.dev/notary-revocation': 'skip' } }),
    [],
  ],
  ['no signing profile', undefined, []],
])('AWS Signer may be called only if a policy asks it: %s', async (_, policy, grants) => {
  const project = policy
    ? { policies: {}, files: { 'policies/signer.yaml': JSON.stringify(policy) } }
    : {}
  for (const name of ['mutate', 'validate'] as const) {
    expect(await listGrants(project, /signer-revocation/, name)).toEqual(grants)
  }
})

test.each([
  { key: 'azurekms://shop.vault.azure.net/bundles/0a1b', logsIn: true },
  { key: 'gcpkms://projects/p/locations/eu/keyRings/r/cryptoKeys/k/versions/1', logsIn: false },
  { key: 'awskms:///alias/bundles', logsIn: false },
])('a controller that only syncs, with the bundle key $key', async ({ key, logsIn }) => {
  const policyBundle = { s3: 's3://bundles/prod.json', key: { kms: key } }
  const config = {
    ...kms({ azure: { ...AZURE, awsRole: true }, google: { serviceAccountKeyEnv: 'GOOGLE' } }),
    policyBundle,
  }
  const clusters = { prod: controller({ sync: true, webhookTokenEnv: 'WEBHOOK' }) }
  const { permissions, variables } = (await describeProject({ config, clusters })).functions
    .controller!
  expect(variables.includes('GOOGLE')).toBe(key.startsWith('gcpkms'))
  expect(variables.includes('TENANT')).toBe(logsIn)
  expect(permissions.some(({ purpose }) => purpose === 'azure-login')).toBe(logsIn)
})

const LOGIN = 'ecr:GetAuthorizationToken *'
const PUBLIC_LOGIN = 'ecr-public:GetAuthorizationToken sts:GetServiceBearerToken *'
const READ = 'ecr:BatchGetImage ecr:GetDownloadUrlForLayer'
const REPOSITORY = `arn:P:ecr:eu-west-1:${ACCOUNT}:repository`
const amazon = (fields: object) => ({
  registries: { credentials: [{ provider: 'amazon', ...fields }] },
})

test.each([
  {
    name: 'without hosts, every registry is read',
    fields: {},
    grants: [LOGIN, PUBLIC_LOGIN, `${READ} arn:P:ecr:*:*:repository/*`],
  },
  {
    name: 'a host limits reading to its account and region',
    fields: { hosts: [ECR] },
    grants: [LOGIN, `${READ} ${REPOSITORY}/*`],
  },
  {
    name: 'ECR Public needs only its login',
    fields: { hosts: ['public.ecr.aws'] },
    grants: [PUBLIC_LOGIN],
  },
  {
    name: 'only a cache may be filled',
    fields: { hosts: [ECR], pullThroughCaches: [`${ECR}/docker-hub`] },
    grants: [
      LOGIN,
      `${READ} ${REPOSITORY}/*`,
      `ecr:BatchImportUpstreamImage ecr:CreateRepository ${REPOSITORY}/docker-hub/*`,
    ],
  },
])('ECR: $name', async ({ fields, grants }) => {
  expect(await listGrants({ config: amazon(fields) }, /registry/)).toEqual(grants)
})

test.each([
  { name: 'with a prefix may be filled', endpoint: `${ECR}/hub`, fills: ['hub/*'] },
  { name: 'without a prefix is only read', endpoint: ECR, fills: [] },
  { name: 'that is elsewhere needs no right', endpoint: 'harbor.example.com/hub', fills: [] },
])('ECR: a mirror $name', async ({ endpoint, fills }) => {
  const mirrors = [{ origin: 'docker.io', endpoints: [endpoint] }]
  const config = { registries: { ...amazon({ hosts: [ECR] }).registries, mirrors } }
  expect(await listGrants({ config }, /registry/)).toEqual([
    LOGIN,
    `${READ} ${REPOSITORY}/*`,
    ...fills.map(
      (each) => `ecr:BatchImportUpstreamImage ecr:CreateRepository ${REPOSITORY}/${each}`,
    ),
  ])
})

test.each([
  { config: amazon({ pullThroughCaches: ['ghcr.io/cache'] }), says: 'not in a private ECR' },
  { config: amazon({ pullThroughCaches: [`${ECR}/*`] }), says: 'expected host/prefix' },
  {
    config: amazon({ hosts: ['public.ecr.aws'], pullThroughCaches: [`${ECR}/hub`] }),
    says: 'that hosts does not list',
  },
  { config: kms({ additionalKeys: ['awskms:///later'] }), says: 'is not a key id' },
])('a config is refused with: $says', async ({ config, says }) => {
  await expect(load({ config })).rejects.toMatchObject({
    errors: [{ message: expect.stringContaining(says) }],
  })
})

test.each([
  { sink: { bus: 'audit' }, arn: 'arn:P:events:eu-west-1:A:event-bus/audit' },
  { sink: { bus: 'audit', region: 'us-east-2' }, arn: 'arn:P:events:us-east-2:A:event-bus/audit' },
  {
    sink: { bus: `arn:aws:events:us-east-1:${ACCOUNT}:event-bus/audit` },
    arn: `arn:aws:events:us-east-1:${ACCOUNT}:event-bus/audit`,
  },
])('events go to $arn', async ({ sink, arn }) => {
  const config = { events: { sinks: [{ kind: 'eventbridge', ...sink }] } }
  expect(await listGrants({ config }, /events/)).toEqual([`events:PutEvents ${arn}`])
})

describe('each function gets only what it uses', () => {
  const everything = (tasks: object, config: object = {}): Project => ({
    config: {
      registries: {
        credentials: [
          { provider: 'amazon', hosts: [ECR] },
          { provider: 'github', tokenEnv: 'GITHUB' },
        ],
      },
      events: {
        phases: ['validate'],
        sinks: [
          { kind: 'eventbridge', bus: 'audit' },
          {
            kind: 'http',
            url: 'https://siem.shop.dev/',
            headers: [{ name: 'k', valueEnv: 'SINK' }],
          },
        ],
      },
      policyBundle: { s3: 's3://shop/a.json', key: { kms: 'awskms:///alias/p' } },
      ...config,
    },
    clusters: {
      prod: { imageReview: {}, ...controller(tasks) },
      test: { api: { server: 'https://test.shop.dev', tokenEnv: 'TEST_API' } },
    },
  })
  const VERIFY: Purpose[] = ['signing-keys', 'registry-login', 'registry-read']
  const BUNDLE: Purpose[] = ['policy-key', 'policy-bundle']
  const REVIEW = ['GITHUB', 'SINK', 'TEST_API']

  test.each<[FunctionName, object, Purpose[], string[]]>([
    ['mutate', { sync: true }, ['sealing-key', ...VERIFY, ...BUNDLE], [...REVIEW, 'SEAL']],
    [
      'validate',
      { sync: true },
      ['sealing-key', ...VERIFY, ...BUNDLE, 'events'],
      [...REVIEW, 'SEAL'],
    ],
    ['image-review', { sync: true }, [...VERIFY, ...BUNDLE], REVIEW],
    ['controller', { sync: true, webhookTokenEnv: 'HOOK' }, BUNDLE, ['CONTROLLER', 'HOOK']],
    ['controller', { audit: true }, [...VERIFY, ...BUNDLE], ['CONTROLLER', 'GITHUB']],
    ['controller', { replacements: true }, [...VERIFY, ...BUNDLE], ['CONTROLLER', 'GITHUB']],
    ['image-review', { replacements: true }, [...VERIFY, ...BUNDLE], REVIEW],
  ])('%s beside a controller with %j', async (name, tasks, purposes, variables) => {
    const withKey = (await describeProject(everything(tasks))).functions[name]
    expect(withKey?.permissions.map(({ purpose }) => purpose)).toEqual(purposes)
    const outcomes = { key: { secrets: [{ id: 'a', env: 'SEAL' }] } }
    const withSecret = (await describeProject(everything(tasks, { outcomes }))).functions[name]
    expect(withSecret?.variables).toEqual(variables.toSorted())
  })

  test.each<[FunctionName, object, boolean]>([
    ['controller', { audit: true }, true],
    ['controller', { replacements: true }, false],
    ['validate', { audit: true }, false],
  ])('%s beside a controller with %j may list tags: %s', async (name, tasks, mayList) => {
    const [grant] = await listGrants(everything(tasks), /registry-read/, name)
    expect(grant?.includes('ecr:ListImages')).toBe(mayList)
  })

  test('the bundle is one object of the bucket', async () => {
    expect(await listGrants(everything({ sync: true }), /policy-bundle/)).toEqual([
      's3:GetObject arn:P:s3:::shop/a.json',
    ])
  })

  test.each<[FunctionName, string]>([
    ['validate', 'alias/a alias/b alias/c'],
    ['image-review', 'alias/a'],
    ['controller', 'alias/c'],
  ])('%s reads the keys of its own policies: %s', async (name, aliases) => {
    const project = {
      policies: Object.fromEntries([...'abcd'].map((each) => [each, [`awskms:///alias/${each}`]])),
      clusters: {
        prod: { policies: ['a', 'b'], imageReview: { policies: ['a'] } },
        test: { policies: ['c'], ...controller({ audit: true }) },
      },
    }
    expect(await listGrants(project, /signing-keys/, name)).toEqual([
      `kms:GetPublicKey arn:P:kms:eu-west-1:A:key/* ${aliases}`,
    ])
  })
})

test.each([
  { name: 'the default', clusters: { a: {} }, seconds: [10, 10] },
  {
    name: 'the longest of the clusters',
    clusters: {
      a: { timeouts: { mutateSeconds: 20, validateSeconds: 3 } },
      b: { timeouts: { validateSeconds: 5 } },
    },
    seconds: [20, 5],
  },
  {
    name: 'that of a policy',
    clusters: { a: {} },
    spec: { webhookConfiguration: { timeoutSeconds: 25 } },
    seconds: [25, 25],
  },
])("the caller's timeout is $name", async ({ seconds, ...project }) => {
  const { mutate, validate } = (await describeProject(project)).functions
  expect([mutate?.callerTimeoutSeconds, validate?.callerTimeoutSeconds]).toEqual(seconds)
})

test('schedules and hosts are those of the clusters', async () => {
  const mtls = { mtls: { subjects: ['CN=a'] }, webhooks: { endpoint: 'https://mtls.shop.dev' } }
  const clusters = { a: mtls, b: controller({ audit: true, intervalMinutes: 5 }) }
  expect(await describeProject({ clusters })).toMatchObject({
    region: 'eu-west-1',
    endpoint: 'https://admission.shop.dev',
    mtlsHosts: ['mtls.shop.dev'],
    policyBundle: null,
    schedules: [{ cluster: 'b', intervalMinutes: 5, sync: false, audit: true }],
  })
})

describe('stored variables', () => {
  const SHARED = 'arn:aws:secretsmanager:us-east-1:444455556666:secret:shared-Ab12Cd'
  const config = {
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { credentials: [{ host: 'r.shop.dev', usernameEnv: 'USER', passwordEnv: 'PASS' }] },
    clusters: [
      { name: 'prod', tokens: ['a'.repeat(64)], imageReview: true, ...controller({ sync: true }) },
    ],
    secrets: {
      variables: {
        SEAL: { parameter: '/countersign/seal' },
        PASS: { secretsManager: SHARED, key: 'password' },
        CONTROLLER: { secretsManager: 'countersign/controller' },
      },
    },
  }
  const registry = [
    `secretsmanager:GetSecretValue ${SHARED}`,
    'kms:Decrypt arn:P:kms:us-east-1:444455556666:key/*',
  ]
  const seal = [
    'ssm:GetParameter arn:P:ssm:eu-west-1:A:parameter/countersign/seal',
    'kms:Decrypt arn:P:kms:eu-west-1:A:key/*',
  ]
  const login = [
    'secretsmanager:GetSecretValue arn:P:secretsmanager:eu-west-1:A:secret:countersign/controller-??????',
    'kms:Decrypt arn:P:kms:eu-west-1:A:key/*',
  ]

  test.each<[FunctionName, string[], string[]]>([
    ['mutate', [...registry, ...seal], ['USER']],
    ['validate', [...registry, ...seal], ['USER']],
    ['image-review', registry, ['USER']],
    ['controller', login, []],
  ])('%s may read only its own, and no template sets them', async (name, grants, variables) => {
    expect(await listGrants({ config }, /secrets/, name)).toEqual(grants)
    expect((await describeProject({ config })).functions[name]?.variables).toEqual(variables)
  })

  test('a key decrypts only through the service, and only those secrets', async () => {
    const { permissions = [] } = (await describeProject({ config })).functions['image-review'] ?? {}
    expect(permissions.find(({ actions }) => actions.includes('kms:Decrypt'))?.conditions).toEqual([
      {
        test: 'StringEquals',
        variable: 'kms:ViaService',
        values: ['secretsmanager.us-east-1.amazonaws.com'],
      },
      { test: 'StringLike', variable: 'kms:EncryptionContext:SecretARN', values: [SHARED] },
    ])
  })
})

test('each function may assume the roles of the logins that it uses, and no others', async () => {
  const arn = 'arn:aws:iam::111122223333:role/'
  const as = (name: string) => ({ eks: { roleArn: arn + name } })
  const prod = {
    server: 'https://prod.example',
    eks: { cluster: 'prod', region: 'eu-west-1' },
    cidrs: ['10.0.0.0/8'],
    imageReview: true,
    api: as('api'),
    pullSecrets: { ...as('secrets'), namespaces: ['shop'] },
    controller: { ...as('controller'), audit: true },
  }
  const { functions } = await describeProject({ clusters: { prod } })
  const roles = Object.entries(functions).map(([name, { permissions }]) => [
    name,
    permissions
      .filter(({ actions }) => actions.includes('sts:AssumeRole'))
      .flatMap(({ resources }) => resources.map((each) => each.replace(arn, ''))),
  ])
  expect(Object.fromEntries(roles)).toEqual({
    mutate: ['api', 'secrets'],
    validate: ['api', 'secrets'],
    'image-review': ['api'],
    controller: ['api', 'controller'],
  })
})

test.each([
  [{ vault: { address: 'https://vault.test', tokenEnv: 'VAULT' } }, true, undefined],
  [{ vault: { address: 'https://vault.test', aws: { role: 'a' } } }, false, true],
  [
    {
      google: {
        workloadIdentityProvider:
          'projects/1/locations/global/workloadIdentityPools/pool/providers/lambda',
      },
    },
    false,
    true,
  ],
])('the login %j needs a token: %s, or AWS credentials: %s', async (kms, needsToken, usesAws) => {
  const { functions } = await describeProject({ config: { kms: { region: 'eu-west-1', ...kms } } })
  const { variables, usesAwsIdentity } = functions.validate!
  expect([variables.includes('VAULT'), usesAwsIdentity]).toEqual([needsToken, usesAws])
})
