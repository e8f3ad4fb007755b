import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { podWith } from '#test/fakes/world.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { countersign } from '../harness.ts'
import { folder, newImage, useWorld, write, writeKey } from './sign/world.ts'

useWorld()

let registry: LocalRegistry
let image: string

function configure(registries: object): void {
  write('countersign.yaml', {
    policies: 'policy.yaml',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [registry.host], ...registries },
    clusters: [{ name: 'prod', tokens: ['a'.repeat(64)] }],
  })
}

async function run(line: string) {
  const args = `${line} --config ~/countersign.yaml`.replace('IMAGE', image).split(' ')
  const { code, out, err } = await countersign(
    args.map((arg) => arg.replace(/^~/, folder)),
    { env: { HOME: folder, TUF_MIRROR: registry.url } },
  )
  return { code, said: out + err }
}

beforeAll(async () => {
  registry = await startRegistry({ referrersApi: false })
  image = await newImage(registry)
  const data = writeKey('release').publicKey.export({ type: 'spki', format: 'pem' })
  const attestors = [{ name: 'a', cosign: { key: { data }, ctlog: { insecureIgnoreTlog: true } } }]
  const expression = 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)'
  write('policy.yaml', policyDocument({ attestors, validations: [{ expression }] }, 'signed'))
  const containerStatuses = [{ name: 'c0', imageID: image }]
  const pod = podWith([image], { name: 'web', namespace: 'shop' })
  write('pod.json', pod)
  write('running.json', { ...pod, status: { phase: 'Running', containerStatuses } })
  configure({})
  const signed = await run('sign IMAGE --key ~/release.key --layout bundle')
  expect(signed.code, signed.said).toBe(0)
  const page = { status: 403, headers: { 'content-type': 'text/html' }, body: '<html>' }
  registry.failures.add({ kind: 'status', ...page }, { on: /referrers/ })
  return () => registry.close()
})

afterEach(() => {
  registry.requests.length = 0
})

describe.each([
  'verify IMAGE',
  'verify IMAGE --key ~/release.pub',
  'scan ~/pod.json --verify-images',
  'simulate -f ~/pod.json',
  'audit -f ~/running.json',
])('%s, with a page for the referrers API,', (line) => {
  test('fails and names the setting', async () => {
    configure({})
    const { code, said } = await run(line)
    expect([code > 0, said]).toEqual([true, expect.stringContaining('registries.noReferrersApi')])
  })

  test.each([
    ["the config's logins", {}],
    ["the user's logins", { credentials: [{ dockerConfigEnv: 'UNSET' }] }],
  ])('passes with the setting and %s', async (_, logins) => {
    configure({ noReferrersApi: [registry.host], ...logins })
    const { code, said } = await run(line)
    expect(code, said).toBe(0)
    expect(registry.requests.map(({ url }) => url).join()).toMatch(/manifests\/sha256-\w+,/)
  })
})

test('sign finds its signature with the setting', async () => {
  configure({ noReferrersApi: [registry.host] })
  const { said } = await run('sign IMAGE --key ~/release.key --layout bundle')
  expect(said).toContain('already signed')
})

test.each([
  [['registry.k8s.io'], 'remove the key'],
  [['registry.k8s.io:443', 'registry.example.com'], 'remove that host from the list'],
  [['registry.example.com'], undefined],
])(
  'lint notes registry.k8s.io in the setting %j, and still passes',
  async (noReferrersApi, step) => {
    configure({ noReferrersApi })
    const { code, said } = await run('lint')
    expect([code, /has the referrers API.*: (.*)/.exec(said)?.[1]]).toEqual([0, step])
  },
)
