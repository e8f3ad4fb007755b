import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { listImages } from '#cli/commands/demo/pod.ts'
import { type Admission, createApiServer } from '#cli/emulators/apiserver/server.ts'
import { type KmsEmulator, startKms } from '#cli/emulators/kms/server.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { FetchPort } from '#shared/ports.ts'
import { countersign } from '#test/cli/harness.ts'
import { publish } from '#test/fakes/publish.ts'
import { createRegistries } from '#test/fakes/registries.ts'
import type { Functions } from '#test/fakes/runtime.ts'
import { podWith } from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { PLATFORMS } from './platforms.ts'
import { initialised, type Project, shipped } from './projects.ts'
import { fetchAt } from './relay.ts'
import { deploy } from './runtimes.ts'

const REGISTRY = 'registry.example.com'
const KMS = 'kms.eu-central-1.amazonaws.com'
const OF_INIT = ['not signed by the key of this project']
const OF_INFRA = ['not signed by the release key', "not signed by the shop's key"]

const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
const stranger = localSigner(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey)

describeVariants(
  [
    { name: 'init', make: initialised([], 'Audit'), denies: false, says: OF_INIT },
    { name: 'init, set to Deny', make: initialised([], 'Deny'), denies: true, says: OF_INIT },
    {
      name: 'init --local-key',
      make: initialised(['--local-key'], 'Audit'),
      denies: false,
      says: OF_INIT,
    },
    {
      name: 'init --local-key, set to Deny',
      make: initialised(['--local-key'], 'Deny'),
      denies: true,
      says: OF_INIT,
    },
    { name: 'infra/', make: shipped, denies: true, says: OF_INFRA },
  ],
  ({ name }) => ['init', 'infra/'].includes(name),
)('the project of $name', ({ make, denies, says }) => {
  const registries = createRegistries()
  let folder: string
  let kms: KmsEmulator
  let project: Project

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-project-'))
    kms = await startKms()
    await kms.createKey({
      spec: 'HMAC_256',
      usage: 'GENERATE_VERIFY_MAC',
      alias: 'alias/countersign-seal',
    })
    project = await make(folder, kms)
    const rewrite = new URL('../../examples/cache/policies/use-cache.yaml', import.meta.url)
    if (!denies) await cp(rewrite, path.join(folder, 'policies/use-cache.yaml'))
    const config = path.join(folder, 'countersign.yaml')
    expect(await countersign(['build', '--config', config, '--out', folder])).toMatchObject({
      code: 0,
    })
  })
  afterAll(() => Promise.all([kms.close(), registries.close(), rm(folder, { recursive: true })]))

  /** An image that no function has seen. */
  async function newImage(cosign: Project['signers']) {
    const tagged = `${REGISTRY}/shop/web:${randomBytes(8).toString('hex')}`
    const { digest } = await publish(registries, tagged, { cosign })
    return { tagged, pinned: `${tagged}@${digest}` }
  }

  describe.each(Object.entries(PLATFORMS))('%s', (_, platform) => {
    let functions: Functions
    beforeAll(async () => {
      const fetch: FetchPort = (url, init) =>
        (new URL(url).host === KMS ? fetchAt(kms.url) : registries.fetch)(url, init)
      const env = { COUNTERSIGN_SEAL: randomBytes(32).toString('base64') }
      functions = await deploy(platform, folder, { env, fetch, tls })
    })
    afterAll(() => functions.close())

    async function create(
      image: string,
      { mutating = true, scope = 'ivpol' } = {},
    ): Promise<Admission> {
      const webhook = (phase: Phase) => ({
        name: `${phase}.countersign.dev`,
        url: `${functions.origins[phase]}/v1/${project.cluster}/${project.token}/${phase === 'mutate' ? scope : 'ivpol'}/${phase}`,
        timeoutSeconds: 20,
        failurePolicy: 'Fail' as const,
      })
      const server = createApiServer({
        ca: tls.ca,
        mutating: mutating ? webhook('mutate') : undefined,
        validating: webhook('validate'),
        now: Date.now,
      })
      return server.admit({ operation: 'CREATE', object: podWith([image]) }).finally(server.close)
    }

    /** The log record of the admission's last call. */
    async function recordOf({ calls }: Admission) {
      const isIt = (line: string) =>
        line.includes(`"uid":"${calls.at(-1)?.request.uid}"`) && line.includes('"event":"decision"')
      const lines = await functions.logged((all) => all.some(isIt))
      return JSON.parse(lines.find(isIt) ?? '{}')
    }

    // Only the projects that audit have a MutatingPolicy.
    test(`the route of MutatingPolicies ${denies ? 'changes nothing' : 'rewrites an image'}`, async () => {
      const { pinned } = await newImage(project.signers)
      const { calls } = await create(pinned, { scope: 'mpol' })
      const expected = denies ? pinned : pinned.replace('registry.', 'cache.')
      expect(calls.at(-1)?.request.object).toMatchObject({
        spec: { containers: [{ image: expected }] },
      })
    })

    test.each([
      { name: 'admitted by its seal, and pinned unless on trial', by: 'tagged', mutating: true },
      { name: 'verified by validate where there is no seal', by: 'pinned', mutating: false },
    ] as const)('a signed image is $name', async ({ by, mutating }) => {
      const image = await newImage(project.signers)
      const admission = await create(image[by], { mutating })
      expect(admission).toMatchObject({ allowed: true, message: '', warnings: [] })
      expect(auditOf(admission)).not.toMatch(/fail|error/)
      expect(listImages(admission.object)).toEqual([denies ? image.pinned : image[by]])
      // Not counted at the registry: mutate's search of the other layout may still be on its way.
      const { seal, calls } = await recordOf(admission)
      expect([seal, calls.registry === 0]).toEqual([mutating ? 'open' : 'absent', mutating])
    })

    test.each([
      { name: 'nobody', signers: [] },
      { name: 'a stranger', signers: [stranger] },
    ])(`an image signed by $name is ${denies ? 'denied' : 'audited'}`, async ({ signers }) => {
      const { tagged, pinned } = await newImage(signers)
      const admission = await create(tagged)
      const said = denies ? admission.message : auditOf(admission)
      for (const reason of says) expect(said).toContain(`${reason}: ${pinned}`)
      expect(admission.allowed).toBe(!denies)
    })
  })
})

function auditOf({ auditAnnotations }: Admission): string {
  return Object.entries(auditAnnotations).flat().join('\n')
}
