import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect } from 'vitest'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { deploymentOf, TOKEN } from '#test/contract/deploy.ts'
import { pod, review } from '#test/fakes/review.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

const SCRIPT = `
const { handler } = await import(process.argv[1])
await handler(JSON.parse(process.argv[2]), {})
`

const EVENT = JSON.stringify({
  version: '2.0',
  rawPath: `/v1/prod/${TOKEN}/ivpol/mutate`,
  headers: { 'content-type': 'application/json' },
  requestContext: { http: { method: 'POST' } },
  body: JSON.stringify(review({ object: pod(`127.0.0.1:1/app@sha256:${'a'.repeat(64)}`) })),
})

const ROLE = 'arn:aws:iam::123456789012:role/countersign'
const PROFILES = `
[profile keys]
aws_access_key_id = PROFILE
aws_secret_access_key = test
[profile role]
role_arn = ${ROLE}
source_profile = keys
`

/** The access keys that have signed a call to KMS. */
const signers: string[] = []

/** KMS, STS and a container's credentials in one. The access key says who gave it out. */
const aws = createServer(async (request, response) => {
  const action = /Action=(\w+)/.exec(String(await readRequestBody(request)))?.[1]
  const keys = { AccessKeyId: action ?? 'CONTAINER', SecretAccessKey: 'test' }
  const Expiration = '2100-01-01T00:00:00Z'
  if (request.headers['x-amz-target'] !== undefined) {
    signers.push(/Credential=(\w+)/.exec(request.headers.authorization ?? '')?.[1] ?? '')
    response.end(JSON.stringify({ Mac: Buffer.alloc(32).toString('base64') }))
  } else if (action === undefined) {
    response.end(JSON.stringify({ ...keys, Token: 'test', Expiration }))
  } else {
    const tag = ([name, inner]: string[]) => `<${name}>${inner}</${name}>`
    const members = Object.entries({ ...keys, SessionToken: 'test', Expiration }).map(tag)
    const result = tag([`${action}Result`, tag(['Credentials', members.join('')])])
    response.end(tag([`${action}Response`, result]))
  }
})

let folder: string
let url: string
beforeAll(async () => {
  const host = `127.0.0.1:${await listenLocally(aws)}`
  url = `http://${host}`
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-credentials-'))
  const deployment = await deploymentOf([policyDocument()], {
    outcomes: { key: { kms: `awskms://${host}/alias/seal` } },
    kms: { region: 'eu-west-1', endpoints: [url] },
  })
  await bundleFunctions({ deployment, outDir: folder, names: ['lambda/mutate'] })
  await writeFile(path.join(folder, 'config'), PROFILES)
  await writeFile(path.join(folder, 'token'), 'test')
})
afterAll(async () => {
  await closeServer(aws)
  await rm(folder, { recursive: true })
})

testVariants<[string, () => NodeJS.ProcessEnv, string]>(
  [
    ['a profile', () => ({ AWS_PROFILE: 'keys' }), 'PROFILE'],
    ['a container', () => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: url }), 'CONTAINER'],
    ['a role that a profile assumes', () => ({ AWS_PROFILE: 'role' }), 'AssumeRole'],
    [
      'a web identity',
      () => ({ AWS_WEB_IDENTITY_TOKEN_FILE: 'token', AWS_ROLE_ARN: ROLE }),
      'AssumeRoleWithWebIdentity',
    ],
  ],
  oneIn(3),
)('a Lambda bundle calls KMS with the credentials of %s', async (_, variables, signer) => {
  const env = {
    HOME: folder,
    AWS_CONFIG_FILE: 'config',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL: url,
    AWS_REGION: 'eu-west-1',
    ...variables(),
  }
  const entry = path.join(folder, 'lambda/mutate/index.mjs')
  const args = ['--input-type=module', '-e', SCRIPT, entry, EVENT]
  await promisify(execFile)(process.execPath, args, { env, cwd: folder })
  expect(signers.splice(0)).toEqual([signer])
})
