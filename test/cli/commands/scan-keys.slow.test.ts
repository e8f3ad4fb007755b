import { createServer } from 'node:http'
import { afterAll, expect, test } from 'vitest'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderPolicy, SIGNING_KEY } from '#cli/common/sample-policies/init.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { countersign } from '../harness.ts'
import { saved } from './saved-project.ts'

const world = await createWorld()
const { host } = world.registry
const image = await world.push('shop/api', ['release'])

/** KMS as it answers somebody who may not read the key. */
const kms = createServer((_, response) =>
  response
    .writeHead(400, { 'content-type': 'application/x-amz-json-1.1' })
    .end('{"__type":"AccessDeniedException"}'),
)
const port = await listenLocally(kms)
afterAll(() => Promise.all([world.close(), closeServer(kms)]))

const NO_LOGIN = { AWS_EC2_METADATA_DISABLED: 'true', AWS_ENDPOINT_URL: `http://127.0.0.1:${port}` }
const LOGIN = { ...NO_LOGIN, AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' }

test.each<[string, Record<string, string>, string?]>([
  ['may not read the key', LOGIN],
  ['has no login to AWS', NO_LOGIN],
  ['has no token for Vault', NO_LOGIN, 'hashivault://release'],
])(
  'scan cannot tell, and says what to do, if the user %s',
  async (_, env, kmsKey = SIGNING_KEY) => {
    const { at } = await saved({
      'countersign.yaml': JSON.stringify({
        policies: 'policies',
        pin: 'pods',
        endpoint: 'https://admission.shop.test',
        outcomes: { key: { kms: 'awskms:///alias/seal' } },
        kms: {
          region: 'eu-central-1',
          vault: { address: NO_LOGIN.AWS_ENDPOINT_URL, tokenEnv: 'TOKEN' },
        },
        registries: { plainHttp: [host] },
        clusters: [{ name: 'prod', tokens: ['a'.repeat(64)] }],
      }),
      'policies/signed.yaml': renderPolicy({ kmsKey, images: [`${host}/shop/*`], action: 'Deny' }),
      'policies/default-deny.yaml': renderDefaultDeny().replace('[Audit]', '[Deny]'),
      'pod.json': JSON.stringify(podWith([image.tagged])),
    })
    const line = ['scan', at('pod.json'), '--verify-images', '--config', at('countersign.yaml')]
    const { code, out } = await countersign([...line, '-o', 'json'], {
      env: { ...env, HOME: at('.') },
    })
    const advice = { verdict: 'unknown', message: expect.stringContaining('--dry-run=server') }
    expect([code, JSON.parse(out).objects[0].findings]).toMatchObject([
      2,
      [
        { ...advice, policy: 'signed-images' },
        { ...advice, policy: 'default-deny' },
      ],
    ])
  },
)
