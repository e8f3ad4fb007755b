import { existsSync } from 'node:fs'
import path from 'node:path'
import { rootCertificates } from 'node:tls'
import { expect, test } from 'vitest'
import { checkTarget, type TargetName } from '#cli/common/build/targets/check.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { joinField } from '#cli/common/output/print.ts'
import { AdmissionError } from '#shared/errors.ts'
import { countersign } from '#test/cli/harness.ts'
import { ACCOUNT, KEY_ID, type Project, writeProject } from './project.ts'

const files = { 'ca.pem': rootCertificates[0] ?? '' }
const login = (tokenEnv: string, more = {}) => ({ server: 'https://k.shop.dev', tokenEnv, ...more })
const PRIVATE = { caFile: 'ca.pem' }
const mtls = { subjects: ['CN=prod'] }
const R2 = {
  policyBundle: { r2: { binding: 'BUNDLES', key: 'a.json' }, key: { kms: 'awskms:///alias/p' } },
}
const withApis = (count: number, prefix = 'API_') =>
  Object.fromEntries(
    Array.from({ length: count }, (_, at) => [`c${at}`, { api: login(`${prefix}${at}`) }]),
  )
const google = (name: string) => ({
  provider: 'google',
  serviceAccountKeyEnv: name.toUpperCase(),
  hosts: [`${name}.gcr.io`],
})

/** Clusters whose tokens are each in a secret of their own. */
const withSecrets = (count: number): Project => {
  const clusters = withApis(count)
  const variables = Object.entries(clusters).map(([name, { api }]) => [
    api.tokenEnv,
    { secretsManager: `countersign/${name}` },
  ])
  return { clusters, config: { secrets: { variables: Object.fromEntries(variables) } } }
}

async function check(target: TargetName, project: Project) {
  const file = await writeProject({ files, ...project })
  const { deployment } = await readDeployment(file)
  return checkTarget(target, { deployment, whole: deployment.config }, file)
}

async function listReasons(target: TargetName, project: Project): Promise<string[]> {
  try {
    await check(target, project)
    return []
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || thrown.code !== 'COMMAND_FAILED') throw thrown
    return thrown.errors.map((error) => joinField(error).message)
  }
}

test.each<Project & { name: string; lambda?: string[]; workers?: string[]; both?: string[] }>([
  { name: 'the smallest config' },
  {
    name: "a file with Azure's workload identity",
    config: {
      kms: {
        region: 'eu-west-1',
        azure: { tenantEnv: 'TENANT', clientIdEnv: 'CLIENT', tokenFileEnv: 'FILE' },
      },
    },
    both: ['kms.azure.tokenFileEnv: only a server'],
  },
  {
    name: "Vault's Kubernetes login",
    config: {
      kms: {
        region: 'eu-west-1',
        vault: { address: 'https://vault.test', kubernetes: { role: 'a' } },
      },
    },
    both: ['kms.vault.kubernetes: only a server'],
  },
  {
    name: "Vault's AWS login",
    config: {
      kms: { region: 'eu-west-1', vault: { address: 'https://vault.test', aws: { role: 'a' } } },
    },
  },
  {
    name: "Vault's AWS login at the global STS from GovCloud",
    config: {
      kms: {
        region: 'us-gov-west-1',
        vault: { address: 'https://vault.test', aws: { role: 'a' } },
      },
    },
    both: ["kms.vault.aws.region: Vault's STS is in us-east-1"],
  },
  {
    name: 'logins to Google that only a server has',
    config: {
      kms: { region: 'eu-west-1', google: { metadataServer: true } },
      registries: { credentials: [{ provider: 'google' }] },
    },
    both: [
      "kms.google: only a server has Google's metadata server",
      'registries.credentials[0]: only a server has application default credentials',
    ],
  },
  { name: 'a policy bundle in R2', config: R2, lambda: ['policyBundle.r2: only a Worker'] },
  {
    name: "a registry's private CA",
    config: { registries: { tls: [{ host: 'harbor.shop.dev', ...PRIVATE }] } },
    workers: ['registries.tls[0].caFile: Workers only'],
  },
  {
    name: 'private CAs',
    clusters: {
      prod: {
        api: login('API', PRIVATE),
        controller: login('CONTROLLER', { audit: true, ...PRIVATE }),
      },
    },
    workers: [
      'clusters[0].api.caFile: Workers only',
      'clusters[0].controller.caFile: Workers only',
    ],
  },
  {
    name: 'a private CA that two logins take from their cluster',
    clusters: {
      prod: {
        server: 'https://prod.example',
        ...PRIVATE,
        api: { tokenEnv: 'API' },
        controller: { tokenEnv: 'CONTROLLER', audit: true },
      },
    },
    workers: ['clusters[0].caFile: Workers only'],
  },
  {
    name: "a file with a cluster's token",
    clusters: { prod: { server: 'https://prod.example', api: { tokenFile: '/run/token' } } },
    both: ['clusters[0].api.tokenFile: only a server'],
  },
  {
    name: 'a private CA that no login uses',
    clusters: { prod: { server: 'https://prod.example', ...PRIVATE } },
  },
  {
    name: 'a path in an endpoint that two clusters share',
    config: { endpoint: 'https://shop.dev/admission' },
    clusters: { a: {}, b: {} },
    both: ['endpoint: the functions answer at the root'],
  },
  { name: 'a slash after the endpoint', config: { endpoint: 'https://shop.dev:443/' } },
  { name: 'port 8443', config: { endpoint: 'https://shop.dev:8443' }, lambda: ['not on 8443'] },
  { name: 'port 9000', config: { endpoint: 'https://shop.dev:9000' }, both: ['9000: remove'] },
  {
    name: 'mtls on the common host',
    clusters: { prod: { mtls } },
    lambda: ['does not ask for client'],
  },
  {
    name: 'mtls on a host of its own',
    clusters: { a: {}, b: { mtls, webhooks: { endpoint: 'https://mtls.shop.dev' } } },
  },
  {
    name: 'mtls on the host of a cluster without it',
    clusters: {
      a: { webhooks: { endpoint: 'https://b.shop.dev' } },
      b: { mtls, webhooks: { endpoint: 'https://b.shop.dev' } },
    },
    lambda: ['clusters[1].mtls: b.shop.dev does not ask for client'],
  },
  {
    name: 'mtls on a Function URL',
    clusters: { a: { mtls, webhooks: { endpoint: 'https://a.lambda-url.eu-west-1.on.aws' } } },
    lambda: ['does not ask for client'],
  },
  {
    name: 'mtls on workers.dev',
    clusters: { a: { mtls, webhooks: { endpoint: 'https://a.shop.workers.dev' } } },
    workers: ['use a host in your own zone'],
  },
  {
    name: 'a key, a registry and a bus in other partitions',
    policies: { signed: [`awskms:///arn:aws-cn:kms:cn-north-1:${ACCOUNT}:key/${KEY_ID}`] },
    config: {
      registries: {
        credentials: [
          { provider: 'amazon', hosts: [`${ACCOUNT}.dkr.ecr.us-gov-west-1.amazonaws.com`] },
        ],
      },
      events: { sinks: [{ kind: 'eventbridge', bus: 'audit', region: 'cn-north-1' }] },
    },
    both: ['of policy signed is in cn-north-1', 'is in us-gov-west-1', 'the bus is in cn-north-1'],
  },
  {
    name: 'a secret in another partition',
    clusters: { prod: { api: login('API') } },
    config: {
      secrets: {
        variables: { API: { parameter: `arn:aws-cn:ssm:cn-north-1:${ACCOUNT}:parameter/a` } },
      },
    },
    both: ['secrets.variables.API: the secret is in cn-north-1'],
  },
  {
    name: 'a key in another region',
    policies: { signed: [`awskms:///arn:aws:kms:us-east-1:${ACCOUNT}:key/${KEY_ID}`] },
  },
  {
    name: 'names of variables that Lambda refuses',
    clusters: { a: { api: login('AWS_SESSION_TOKEN') }, b: { api: login('_B') } },
    lambda: [
      'clusters[0].api.tokenEnv: Lambda reserves',
      'clusters[1].api.tokenEnv: Lambda refuses',
    ],
  },
  {
    name: 'three keys of Google',
    config: { registries: { credentials: ['eu', 'us', 'asia'].map(google) } },
    lambda: ['of mutate take at least 4808 bytes', 'of validate take at least 4808 bytes'],
  },
  {
    name: '129 variables that are read at run time',
    clusters: withApis(129, '_A_LONG_NAME_THAT_LAMBDA_REFUSES_'),
    config: {
      secrets: {
        variables: Object.fromEntries(
          Object.values(withApis(129, '_A_LONG_NAME_THAT_LAMBDA_REFUSES_')).map(({ api }) => [
            api.tokenEnv,
            { secretsManager: 'clusters', key: api.tokenEnv },
          ]),
        ),
      },
    },
  },
  { name: '55 secrets', ...withSecrets(55) },
  {
    name: '65 secrets',
    ...withSecrets(65),
    lambda: ['secrets: the permissions of mutate', 'secrets: the permissions of validate'],
  },
  { name: '127 variables and the check key', clusters: withApis(127) },
  {
    name: '128 variables and the check key',
    clusters: withApis(128),
    workers: ['would need 129 variables'],
  },
])('$name', async ({ both = [], lambda = both, workers = both, ...project }) => {
  const containing = (texts: string[]) => texts.map((text) => expect.stringContaining(text))
  expect(await listReasons('aws', project)).toEqual(containing(lambda))
  expect(await listReasons('cloudflare', project)).toEqual(containing(workers))
})

test.each([
  { clusters: 4, notes: 0 },
  { clusters: 5, notes: 2 },
])('$clusters tokens of unknown size cause $notes notes', async ({ clusters, notes }) => {
  expect(await check('aws', { clusters: withApis(clusters) })).toHaveLength(notes)
})

test('build gives all reasons with their places in the whole config, and writes nothing', async () => {
  const clusters = { a: { api: login('_A') }, b: { mtls } }
  const config = await writeProject({ config: R2, clusters })
  const out = path.join(path.dirname(config), 'dist')
  const flags = ['--config', config, '--out', out, '--cluster', 'b']
  const { code, err } = await countersign(['build', '--target', 'terraform', ...flags])
  expect(code).toBe(2)
  expect(err).toContain(`--target terraform does not support ${config}: 2 errors`)
  expect(err).toMatch(/countersign\.yaml:\d+:\d+.*policyBundle\.r2/s)
  expect(err).toContain('clusters[1].mtls')
  expect(existsSync(out)).toBe(false)
})
