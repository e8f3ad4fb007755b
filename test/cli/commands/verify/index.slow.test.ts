import { generateKeyPairSync } from 'node:crypto'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { formatSignCommand } from '#cli/commands/verify/sign-command.ts'
import { keylessSigner, localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import type { Attestor } from '#shared/signature/types.ts'
import { countersign } from '#test/cli/harness.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

const registry = await startRegistry()
const workspace = new Workspace()
afterAll(() => Promise.all([registry.close(), workspace.close()]))
afterEach(() => registry.failures.clear())

const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000))
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString()
const validity = [new Date(Date.now() - 86_400_000), new Date(Date.now() + 86_400_000)] as const
const ca = mintRoot({ keyName: 'index ca', validity })
const leaf = mint({ keyName: 'index leaf', issuer: ca, validity })

const target = { url: registry.url, repository: 'web' }
const NAME = `${registry.host}/web`
const BY_KEY = ['--key', workspace.write('key.pub', pem)]
const CONFIG = 'cosign signing-config create --out no-services.json &&'
const UNLOGGED = '--signing-config no-services.json'

type Sign = (descriptor: Descriptor) => Promise<unknown>
const withKey: Sign = (descriptor) =>
  signImage(target, { descriptor, reference: NAME }, [localSigner(privateKey)], 'tag')

let files = 0
function byPolicy(attestor: object, test = '> 0', validationConfigurations = {}): string[] {
  const expression = `images.containers.all(i, verifyImageSignatures(i, [attestors.team]) ${test})`
  const attestors = [{ name: 'team', ...attestor }]
  const policy = policyDocument({
    attestors,
    validations: [{ expression }],
    validationConfigurations,
  })
  return ['--policies', workspace.write(`policy-${files++}.json`, JSON.stringify(policy))]
}

interface Entry {
  sign?: Sign
  architecture?: string
  /** What the index says of the image besides its descriptor. */
  members?: object
}

let pushes = 0

/** Pushes the images and an index of them, as `docker buildx imagetools create` does. */
async function pushIndex(...entries: Entry[]) {
  const manifests = []
  for (const { sign, architecture = 'amd64', members } of entries) {
    const descriptor = await pushImage(target, { text: `image ${pushes++}`, architecture })
    await sign?.(descriptor)
    manifests.push({ ...descriptor, platform: { os: 'linux', architecture }, ...members })
  }
  const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  const index = await pushManifest(target, body, { tag: 'release' })
  return { index, digests: manifests.map(({ digest }) => digest) }
}

const run = (...args: string[]) =>
  countersign(['verify', `${NAME}:release`, '--plain-http', ...args], {
    env: { HOME: workspace.folder },
  })

async function verify(args = BY_KEY) {
  const { code, out } = await run(...args, '-o', 'json')
  const { verdict, attestors } = JSON.parse(out)
  return { code, verdict, index: attestors[0].index }
}

const REJECTED = { code: 1, verdict: 'rejected' }

describe.each<[string, Sign, () => string[], string]>([
  ['a cosign key', withKey, () => BY_KEY, `${CONFIG} cosign sign --key KEY ${UNLOGGED}`],
  [
    'a keyless identity',
    (descriptor) =>
      signImage(target, { descriptor, reference: NAME }, [keylessSigner(sigstore)], 'dsse'),
    () => [
      `--certificate-identity=${SUBJECT}`,
      `--certificate-oidc-issuer=${ISSUER}`,
      `--trusted-root=${workspace.write('root.json', JSON.stringify(sigstore.trustedRoot()))}`,
    ],
    'cosign sign',
  ],
  [
    'a Notary certificate',
    (descriptor) => signNotary(target, descriptor, [leaf, ca]),
    () => byPolicy({ notary: { certs: { value: pemOf(ca) } } }),
    'notation sign',
  ],
  [
    'a key with annotations, and signatures in another repository',
    (descriptor) =>
      signImage(
        { ...target, repository: 'signatures' },
        { descriptor, reference: NAME, annotations: { stage: 'prod' } },
        [localSigner(privateKey)],
        'tag',
      ),
    () => [
      ...BY_KEY,
      '--annotation=stage=prod',
      `--signature-repository=${registry.host}/signatures`,
    ],
    `${CONFIG} COSIGN_REPOSITORY='${registry.host}/signatures' cosign sign --key KEY -a stage=prod ${UNLOGGED}`,
  ],
])('with %s', (_, sign, args, command) => {
  test('an index of signed images is rejected with advice, until it is signed itself', async () => {
    const { index, digests } = await pushIndex({ sign }, { sign, architecture: 'arm64' })
    expect(await verify(args())).toEqual({
      ...REJECTED,
      index: {
        images: [
          { digest: digests[0], platform: 'linux/amd64', status: 'verified' },
          { digest: digests[1], platform: 'linux/arm64', status: 'verified' },
        ],
        command: `${command} '${NAME}@${index.digest}'`,
      },
    })
    await sign(index)
    expect(await verify(args())).toEqual({ code: 0, verdict: 'verified', index: undefined })
  })

  test('an index of unsigned images gets no advice', async () => {
    await pushIndex({}, { architecture: 'arm64' })
    expect(await verify(args())).toEqual({ ...REJECTED, index: undefined })
  })
})

test('the advice for a tag prefix turns off the signing config, also for a logged signature', () => {
  const attestor = { kind: 'cosign-keyless', source: { tagPrefix: 'sig-' } } as Attestor
  expect(formatSignCommand('shop/api', attestor)).toBe(
    'cosign sign --new-bundle-format=false --attachment-tag-prefix=sig- --use-signing-config=false shop/api',
  )
})

test('the text says so if every image is signed', async () => {
  await pushIndex({ sign: withKey }, { sign: withKey, architecture: 'arm64' })
  expect((await run(...BY_KEY)).out).toContain('The attestor has signed all images in it')
})

test('the text names each image, and warns of those that are not signed', async () => {
  const { index, digests } = await pushIndex({ sign: withKey }, { architecture: 'arm64' })
  const { code, out } = await run(...BY_KEY)
  expect(code).toBe(1)
  expect(out).toContain(`
  This is an image index. The attestor has signed 1 of the 2 images in it, but not the index itself:
    signed      ${digests[0]}  linux/amd64
    not signed  ${digests[1]}  linux/arm64
  A signature of the index admits every image in it, so first make sure that you trust the others.
  Only the signature of the index counts. Sign the index in the same way as those images, for example:
    ${CONFIG} cosign sign --key KEY ${UNLOGGED} '${NAME}@${index.digest}'
  With cosign 2, pass --tlog-upload=false in place of the signing config.

rejected
`)
})

const annotations = { 'vnd.docker.reference.type': 'attestation-manifest' }
const UNKNOWN = { os: 'unknown', architecture: 'unknown' }

test.each([
  ["BuildKit's attestations are no image", { annotations, platform: UNKNOWN }, []],
  ['an image that claims to be an attestation is listed', { annotations }, ['linux/amd64']],
  [
    'a platform with control characters is not printed',
    { platform: { os: '\u001b[2J', architecture: 'a' } },
    [undefined],
  ],
  ['an entry with an invalid digest is left out', { digest: '../other' }, []],
])('%s', async (_, members, platforms) => {
  await pushIndex({ sign: withKey, architecture: 'arm64' }, { members })
  const { index } = await verify()
  expect(index.images.map(({ platform }: { platform?: string }) => platform)).toEqual([
    'linux/arm64',
    ...platforms,
  ])
})

test('only the first 16 images of a large index are verified', async () => {
  const { digests } = await pushIndex({ sign: withKey }, ...Array(19).fill({}))
  registry.requests.length = 0
  const { index } = await verify()
  expect([index.images.length, index.omitted]).toEqual([16, 4])
  const asked = registry.requests.map(({ url }) => url).join()
  expect(digests.filter((digest) => asked.includes(digest.slice(7)))).toEqual(digests.slice(0, 16))
})

describe('an error while looking changes nothing', () => {
  const refuse = (on: string) =>
    registry.failures.add({ kind: 'status', status: 400 }, { on: new RegExp(on) })

  test('if the index cannot be read', async () => {
    const { index } = await pushIndex({ sign: withKey })
    refuse(`^GET .*/manifests/${index.digest}`)
    expect(await verify()).toEqual({ ...REJECTED, index: undefined })
  })

  test('if the signatures of one image cannot be read', async () => {
    const { digests } = await pushIndex({ sign: withKey }, { sign: withKey })
    refuse(digests[1]!.slice(7))
    expect(await verify()).toMatchObject({
      ...REJECTED,
      index: { images: [{ status: 'verified' }, { status: 'inconclusive' }] },
    })
  })
})

test('a block list gets no advice to sign', async () => {
  await pushIndex({ sign: withKey })
  const blocked = { cosign: { key: { data: pem }, ctlog: { insecureIgnoreTlog: true } } }
  expect((await verify(byPolicy(blocked, '== 0', { required: false }))).index).toBeUndefined()
})
