import { generateKeyPairSync } from 'node:crypto'
import { createServer } from 'node:http'
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { parseReference } from '#shared/image/reference.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { credentialsFrom, parseDockerConfig } from '#shared/registry/credentials.ts'
import { startResolving } from '#shared/registry/resolve.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { signatureTag } from '#shared/signature/layouts/cosign.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { anyHabits, drawCases, FrontEnd, type Habits, READER } from '#test/fakes/front-end.ts'
import { attestorOf, NO_KMS, never } from '#test/shared/signature/setup.ts'
import { REGISTRIES, serveRegistry } from './parts/registries.ts'

const LAYOUTS = ['tag', 'dsse'] as const

const cases = await drawCases(
  fc.record({
    habits: anyHabits,
    program: fc.constantFrom(...REGISTRIES),
    layout: fc.constantFrom(...LAYOUTS),
    isPinned: fc.boolean(),
  }),
  20,
)

describe.skipIf([...REGISTRIES, 'crane'].some(isMissing))('behind a front end', () => {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const upstreams = new Map<string, string>()
  /** What follows `shop/<layout>` in the name of its signature's manifest. */
  const signatures = new Map<string, string>()
  /** By repository. */
  const digests = new Map<string, string>()
  const counts = { cases: 0, readByCrane: 0, verified: 0 }
  let workspace: Workspace
  let frontEnd: FrontEnd
  let [host, storage, dockerConfig] = ['', '', '']

  /** Serves whichever front end the running test has set. */
  async function listen(): Promise<string> {
    const server = createServer(async ({ method = 'GET', url, headers }, response) => {
      const { accept, authorization } = headers
      const sent = { ...(accept && { accept }), ...(authorization && { authorization }) }
      try {
        const answer = await frontEnd.fetch(`http://${headers.host}${url}`, {
          method,
          headers: sent,
        })
        const body = Buffer.from(await answer.arrayBuffer())
        response.writeHead(answer.status, Object.fromEntries(answer.headers)).end(body)
      } catch {
        // That is how a front end cuts a connection.
        response.destroy()
      }
    })
    workspace.onClose(() => closeServer(server))
    return `127.0.0.1:${await listenLocally(server)}`
  }

  beforeAll(async () => {
    workspace = new Workspace()
    ;[host, storage] = [await listen(), await listen()]
    dockerConfig = JSON.stringify({ auths: { [host]: READER } })
    workspace.write('.docker/config.json', dockerConfig)
    for (const program of REGISTRIES) {
      const url = `http://${await serveRegistry(workspace, program)}`
      upstreams.set(program, url)
      await pushImage({ url, repository: 'shop/unsigned' }, { text: 'unsigned', tag: '1' })
      for (const layout of LAYOUTS) {
        const target = { url, repository: `shop/${layout}` }
        const descriptor = await pushImage(target, { text: layout, tag: '1' })
        digests.set(`${host}/${target.repository}`, descriptor.digest)
        const image = { descriptor, reference: `${host}/${target.repository}` }
        const [pushed] = await signImage(target, image, [localSigner(privateKey)], layout)
        const name = layout === 'tag' ? `:${signatureTag(descriptor.digest)}` : `@${pushed?.digest}`
        signatures.set(`${program} ${layout}`, name)
      }
    }
  })
  afterAll(() => workspace.close())

  /** True if crane reads the image's manifest, and the manifest and blob of its signature. */
  async function readWithCrane(repository: string, signature: string): Promise<boolean> {
    const crane = (...args: string[]) => workspace.run('crane', [...args, '--insecure'])
    if ((await crane('manifest', `${repository}:1`)).code !== 0) return false
    const { code, stdout } = await crane('manifest', repository + signature)
    if (code !== 0) return false
    return (await crane('blob', `${repository}@${JSON.parse(stdout).layers[0].digest}`)).code === 0
  }

  async function verify(image: string, { referrers }: Habits): Promise<string> {
    const [now, signal] = [Date.now, never()]
    const registry = createRegistryClient({
      fetch: nodeFetch,
      now,
      credentials: credentialsFrom(parseDockerConfig(dockerConfig, 'config.json')),
      plainHttpHosts: [host, storage],
      noReferrersApi: referrers === 'a page' ? [host] : [],
      callTimeoutMs: 60_000,
    }).session(signal)
    const verifier = createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) })
    const attestor = await attestorOf(publicKey)
    return startResolving(registry, parseReference(image))
      .then((found) => verifier.verifyImage(found, attestor, { cluster: '', registry, signal }))
      .then((verdict) => ('error' in verdict ? verdict.error.message : verdict.status), String)
  }

  test.each(cases)('what crane reads is verified: case %#', async (scene) => {
    const { habits, program, layout, isPinned } = scene
    const upstream = upstreams.get(program) ?? ''
    const places = { origin: `http://${host}`, storage: `http://${storage}`, upstream }
    const repository = `${host}/shop/${layout}`
    frontEnd = new FrontEnd(places, habits)
    const isRead = await readWithCrane(repository, signatures.get(`${program} ${layout}`) ?? '')
    frontEnd = new FrontEnd(places, habits)
    const signed = isPinned ? `${repository}@${digests.get(repository)}` : `${repository}:1`
    const verdicts = [await verify(signed, habits), await verify(`${host}/shop/unsigned:1`, habits)]
    counts.cases++
    counts.readByCrane += Number(isRead)
    counts.verified += Number(verdicts[0] === 'verified')
    const about = fc.stringify(scene)
    if (isRead) expect(verdicts, about).toEqual(['verified', 'rejected'])
    expect(verdicts[0], about).not.toBe('rejected')
    expect(frontEnd.leaks, about).toEqual([])
  })

  test('crane reads in most cases, so that the comparison means something', async (context) => {
    await context.annotate(JSON.stringify(counts))
    expect(counts.readByCrane).toBeGreaterThan(counts.cases / 2)
  })
})
