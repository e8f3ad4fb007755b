import { generateKeyPairSync } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { logInToGoogle } from '#functions/adapters/google/login.ts'
import { CredentialCache } from '#functions/adapters/login/cache.ts'
import { readSecret } from '#functions/adapters/variables.ts'
import type { GoogleLogin } from '#shared/deployment/config.ts'
import type { AdmissionError } from '#shared/errors.ts'
import type { FetchPort } from '#shared/ports.ts'
import {
  ACCOUNT,
  AWS_ROLE,
  describeExternalAccount,
  PROVIDER,
  SERVICE_ACCOUNT_KEY,
  TARGET,
  TARGET_URL,
  USER,
} from '#test/fakes/google/logins.ts'
import { startGoogle } from '#test/fakes/google/server.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'

const OAUTH = 'https://oauth2.googleapis.com'
const STS = 'https://sts.googleapis.com'
const IAM = 'https://iamcredentials.googleapis.com'
const ADC = 'application_default_credentials.json'
const HOUR_MS = 3_600_000

/** `@` in a variable or a file stands for the folder with the files. */
interface Setup {
  login?: GoogleLogin
  env?: Record<string, string>
  files?: Record<string, string | object>
  fetch?: FetchPort
}

async function start({ login = {}, env = {}, files = {}, fetch }: Setup) {
  const clock = { now: Date.now() }
  const now = () => clock.now
  const google = await startGoogle(now)
  const folder = mkdtempSync(path.join(tmpdir(), 'countersign-google-'))
  onTestFinished(() => {
    rmSync(folder, { recursive: true })
    return google.close()
  })
  const place = (value: unknown) => JSON.stringify(value).replaceAll('"@', `"${folder}`)
  const write = (name: string, content: string | object) => {
    mkdirSync(path.dirname(path.join(folder, name)), { recursive: true })
    writeFileSync(path.join(folder, name), typeof content === 'string' ? content : place(content))
  }
  for (const [name, content] of Object.entries(files)) write(name, content)
  const platform = { env: JSON.parse(place(env)), fetch: fetch ?? google.fetch, now }
  const cache = new CredentialCache(now)
  const read = async (name: string) => readSecret(platform.env, name)
  /** What the token grants, or the code and message of the error. */
  const logIn = (use: 'kms' | 'registry' = 'kms') =>
    logInToGoogle(login, { use, platform, cache, read, signal: new AbortController().signal }).then(
      ({ token }) => google.logins.grants.get(token),
      ({ code, message }: AdmissionError) => `${code}: ${message}`,
    )
  return { google, clock, write, logIn }
}

const inFile = (credentials: string | object, more: Setup['files'] = {}): Setup => ({
  env: { ...AWS_ROLE, GOOGLE_APPLICATION_CREDENTIALS: '@/credentials.json' },
  files: { 'credentials.json': credentials, token: 'projected-s3cr3t\n', ...more },
})
const federated = (more?: object) => describeExternalAccount({ file: '@/token' }, more)
const KEY = {
  login: { serviceAccountKeyEnv: 'KEY' },
  env: { KEY: JSON.stringify(SERVICE_ACCOUNT_KEY) },
}
const withKey = (pem: string) => inFile({ ...SERVICE_ACCOUNT_KEY, private_key: pem })
const PKCS8 = { type: 'pkcs8', format: 'pem' } as const
const ROLE = { login: { workloadIdentityProvider: PROVIDER }, env: AWS_ROLE }
const METADATA = { login: { metadataServer: true } }

describe('a login to Google', () => {
  testVariants<Setup & { name: string; as: string; asks: string[] }>(
    [
      { name: "a service account's key", ...KEY, as: ACCOUNT, asks: [OAUTH] },
      { name: 'the AWS role', ...ROLE, as: 'aws-role', asks: [STS] },
      {
        name: 'AWS keys without a region',
        ...ROLE,
        env: { ...AWS_ROLE, AWS_REGION: '' },
        as: 'aws-role',
        asks: [STS],
      },
      {
        name: 'the AWS role and impersonation',
        ...ROLE,
        login: { ...ROLE.login, impersonate: TARGET },
        as: TARGET,
        asks: [STS, IAM],
      },
      {
        name: 'the metadata server',
        ...METADATA,
        as: 'workload',
        asks: ['http://metadata.google.internal'],
      },
      {
        name: 'the metadata server that GCE_METADATA_HOST names',
        env: { GCE_METADATA_HOST: 'localhost:988' },
        as: 'workload',
        asks: ['http://localhost:988'],
      },
      { name: 'a token file', ...inFile(federated()), as: 'federated', asks: [STS] },
      {
        name: 'a member of a JSON file',
        ...inFile(
          describeExternalAccount({
            file: '@/token',
            format: { type: 'json', subject_token_field_name: 'id_token' },
          }),
          { token: { id_token: 'projected-s3cr3t' } },
        ),
        as: 'federated',
        asks: [STS],
      },
      {
        name: 'a token file and a regional endpoint',
        ...inFile(federated({ token_url: 'https://sts.europe-west3.rep.googleapis.com/v1/token' })),
        as: 'federated',
        asks: ['https://sts.europe-west3.rep.googleapis.com'],
      },
      {
        name: 'a token file and impersonation',
        ...inFile(federated({ service_account_impersonation_url: TARGET_URL })),
        as: TARGET,
        asks: [STS, IAM],
      },
      {
        name: 'a credential file for AWS, whose own URLs are not used',
        ...inFile(
          describeExternalAccount({
            environment_id: 'aws1',
            url: 'https://other.example/',
            regional_cred_verification_url: 'https://other.example/',
          }),
        ),
        as: 'aws-role',
        asks: [STS],
      },
      {
        name: 'a key file, whose token_uri is not used',
        ...inFile({ ...SERVICE_ACCOUNT_KEY, token_uri: 'https://other.example/token' }),
        as: ACCOUNT,
        asks: [OAUTH],
      },
      {
        name: 'what gcloud writes to impersonate',
        ...inFile({
          type: 'impersonated_service_account',
          service_account_impersonation_url: TARGET_URL,
          source_credentials: USER,
        }),
        as: TARGET,
        asks: [OAUTH, IAM],
      },
    ],
    oneIn(3),
  )('by $name gets a token for each use, and keeps it', async ({ as, asks, ...setup }) => {
    const { google, clock, logIn } = await start(setup)
    expect(await logIn()).toEqual({ principal: as, scopes: ['cloudkms'] })
    await logIn()
    expect(google.origins).toEqual(asks)
    const scopes = ['cloud-platform.read-only', 'devstorage.read_only']
    expect(await logIn('registry')).toEqual({ principal: as, scopes })
    clock.now += HOUR_MS - 30_000
    expect(await logIn()).toMatchObject({ principal: as })
    expect(google.origins).toEqual([...asks, ...asks, ...asks])
  })

  test.each<Setup & { name: string }>([
    { name: 'HOME', env: { HOME: '@' }, files: { [`.config/gcloud/${ADC}`]: USER } },
    { name: 'APPDATA', env: { APPDATA: '@' }, files: { [`gcloud/${ADC}`]: USER } },
    { name: 'CLOUDSDK_CONFIG', env: { CLOUDSDK_CONFIG: '@', HOME: '@' }, files: { [ADC]: USER } },
  ])("finds gcloud's file by $name, and prefers it to the workload's login", async (setup) => {
    for (const login of [{}, METADATA.login, { ...ROLE.login, impersonate: TARGET }]) {
      const { google, logIn } = await start({ ...setup, login })
      expect(await logIn()).toMatchObject({ principal: 'user' })
      expect(google.origins).toEqual([OAUTH])
    }
  })

  test('takes a private key with CRLF and blanks around it', async () => {
    const pem = ` \n${SERVICE_ACCOUNT_KEY.private_key.replaceAll('\n', '\r\n')} `
    expect(await (await start(withKey(pem))).logIn()).toMatchObject({ principal: ACCOUNT })
  })

  test('reads the token file again for each exchange', async () => {
    const { google, clock, write, logIn } = await start(inFile(federated()))
    await logIn()
    google.logins.subjectToken = 'renewed'
    write('token', 'renewed')
    clock.now += HOUR_MS
    expect(await logIn()).toMatchObject({ principal: 'federated' })
  })

  test.each<Setup & { name: string; says: string }>([
    { name: 'no credentials', env: { HOME: '@' }, says: 'no Google credentials: give kms.google' },
    {
      name: 'JSON in place of a path',
      env: { GOOGLE_APPLICATION_CREDENTIALS: JSON.stringify(USER) },
      says: 'the file in GOOGLE_APPLICATION_CREDENTIALS cannot be read (ENOENT)',
    },
    { name: 'a damaged file', ...inFile('{"a": "s3cr3t'), says: 'is not a Google credential file' },
    ...Object.entries({
      'an EC key': generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export(PKCS8),
      'a key of 1024 bits': generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey.export(
        PKCS8,
      ),
      'junk in a key': SERVICE_ACCOUNT_KEY.private_key.replace('\nM', '\ns3cr3t!M'),
    }).map(([name, pem]) => ({
      name,
      ...withKey(String(pem)),
      says: 'has no RSA key of at least 2048 bits',
    })),
    { name: 'half a user', ...inFile({ ...USER, client_id: 1 }), says: 'has no client_id' },
    { name: 'an empty token file', ...inFile(federated(), { token: '\n' }), says: 'has no token' },
    {
      name: 'a missing token file',
      ...inFile(describeExternalAccount({ file: '@/none' })),
      says: '/none cannot be read (ENOENT)',
    },
    {
      name: 'a token with a line break',
      env: { CLOUDSDK_AUTH_ACCESS_TOKEN: 's3cr3t\nx' },
      says: 'has characters that no token has',
    },
    {
      name: 'a quota project that is none',
      ...inFile({ ...USER, quota_project_id: 'a\nb' }),
      says: 'quota_project_id',
    },
    ...[{ url: 'https://other.example/s3cr3t' }, { executable: { command: 's3cr3t' } }].map(
      (source) => ({
        name: `the source ${Object.keys(source)}`,
        ...inFile(describeExternalAccount(source)),
        says: 'URLs are not called and programs are not run',
      }),
    ),
    ...[
      'https://sts.googleapis.com.other.example/v1/token',
      'https://sts.googleapis.com@other.example/v1/token',
      'https://sts.storage.googleapis.com/v1/token',
      'http://sts.googleapis.com/v1/token',
    ].map((url) => ({
      name: `the token_url ${url}`,
      ...inFile(federated({ token_url: url })),
      says: "has a token_url that is not Google's",
    })),
    {
      name: 'impersonation at another host',
      ...inFile(
        federated({ service_account_impersonation_url: TARGET_URL.replace('.com/', '.example/') }),
      ),
      says: "has a service_account_impersonation_url that is not Google's",
    },
  ])('with $name calls nobody and shows no secret', async ({ says, ...setup }) => {
    const { google, logIn } = await start(setup)
    const told = await logIn()
    expect(told).toMatch(/^CONFIG_INVALID: /)
    expect(told).toContain(says)
    expect(told).not.toContain('s3cr3t')
    expect(google.origins).toEqual([])
  })

  test.each<Setup & { name: string; says: string }>([
    {
      name: 'another AWS role',
      ...ROLE,
      env: { ...AWS_ROLE, AWS_SECRET_ACCESS_KEY: 'other' },
      says: 'sts.googleapis.com/v1/token: answered 400 invalid_grant',
    },
    {
      name: "another account's name in a key",
      ...inFile({ ...SERVICE_ACCOUNT_KEY, client_email: TARGET }),
      says: 'answered 400 invalid_grant',
    },
    {
      name: 'another token',
      ...inFile(federated(), { token: 'other-s3cr3t' }),
      says: 'answered 400 invalid_grant',
    },
    {
      name: 'a service account that it may not impersonate',
      login: { metadataServer: true, impersonate: ACCOUNT },
      says: `${ACCOUNT}:generateAccessToken: answered 403 PERMISSION_DENIED`,
    },
  ])('is refused for $name', async ({ says, ...setup }) => {
    const told = await (await start(setup)).logIn()
    expect(told).toMatch(/^KMS_REFUSED: /)
    expect(told).toContain(says)
    expect(told).not.toContain('s3cr3t')
  })

  test("says how to log in where the metadata server's name does not resolve", async () => {
    const fetch = () => Promise.reject(Object.assign(new TypeError(), { code: 'ENOTFOUND' }))
    const { logIn } = await start({ ...METADATA, fetch })
    expect(await logIn()).toMatch(/^KMS_UNAVAILABLE: .*gcloud auth application-default login/)
  })

  const flavor = { 'metadata-flavor': 'Google' }
  test.each([
    { name: 'is down', failure: { kind: 'down' } },
    { name: 'redirects', failure: { kind: 'redirect', to: 'https://other.example/' } },
    { name: 'answers HTML', failure: { kind: 'status', status: 200, headers: flavor, body: '<' } },
    { name: 'has no token', failure: { kind: 'status', status: 200, headers: flavor, body: '{}' } },
    {
      name: "is not Google's",
      failure: { kind: 'status', status: 200, body: '{"access_token":"s3cr3t"}' },
    },
  ] as const)('cannot tell if the metadata server $name, and asks again', async ({ failure }) => {
    const { google, logIn } = await start(METADATA)
    const stop = google.failures.add(failure)
    expect(await logIn()).toMatch(/^KMS_UNAVAILABLE: .*metadata\.google\.internal(?!.*s3cr3t)/)
    stop()
    expect(await logIn()).toMatchObject({ principal: 'workload' })
    expect(new Set(google.origins).size).toBe(1)
  })
})

test.each([
  [
    'a subject that is too long',
    'google.subject exceeds the 127 bytes limit',
    /map google.subject to a shorter/,
  ],
  ['another reason', 'the audience is wrong', /400 invalid_request$/],
])(
  "a refusal for %s gets only the advice that fits, without Google's text",
  async (_, why, says) => {
    const body = { error: 'invalid_request', error_description: `s3cr3t: ${why}` }
    const { logIn } = await start({
      ...ROLE,
      fetch: async () => Response.json(body, { status: 400 }),
    })
    for (const use of ['kms', 'registry'] as const) {
      const said = await logIn(use)
      expect(said).toMatch(says)
      expect(said).not.toContain('s3cr3t')
    }
  },
)
