import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createController } from '#functions/controller.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { hashOf } from '#test/fakes/review.ts'
import { runningPod } from '#test/fakes/running.ts'
import { createWorld, policyText } from '#test/fakes/world.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { pushScans, rewriteList, VULN } from '#test/shared/signature/attestation/setup.ts'
import { keyPair, openStage, pemOf } from '#test/shared/signature/setup.ts'

test("a later run reads no older scan's manifest again, unless it is another cluster's", async () => {
  const stage = await openStage({ referrersApi: false })
  onTestFinished(() => stage.close())
  const image = await stage.image()
  const scans = [1, 2, 3, 4, 5].map((at) => ({ name: `${at}`, scanned: at, created: at }))
  await pushScans(stage, image, scans)
  await rewriteList(stage.target, image)
  const key = { data: pemOf(keyPair('P-256').publicKey) }
  const expression =
    'images.containers.all(i, verifyAttestationSignatures(i, attestations.scan, [attestors.scanner]) > 0)'
  const policy = policyDocument({
    attestors: [{ name: 'scanner', cosign: { key, ctlog: { insecureIgnoreTlog: true } } }],
    attestations: [{ name: 'scan', intoto: { type: VULN } }],
    validations: [{ expression }],
  })
  const login = { server: 'https://api.shop.test', tokenEnv: 'KUBE', audit: true }
  const deployment = await deploymentOf([policy], {
    registries: { plainHttp: [stage.registry.host] },
    clusters: ['prod', 'lab'].map((name) => ({ name, tokens: [hashOf(name)], controller: login })),
  })
  const { digest } = image.descriptor
  const pods = [runningPod('web', [[`${image.reference}@${digest}`, '']])]
  const controller = createController(deployment, {
    env: { KUBE: 'secret' },
    fetch: async (address, init) =>
      address.startsWith(stage.registry.url)
        ? fetch(address, init)
        : Response.json({ items: address.includes('/pods') ? pods : [] }),
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 1000,
  })
  const read = []
  for (const cluster of ['prod', 'prod', 'lab']) {
    stage.registry.requests.length = 0
    const { audit } = await controller(cluster, new AbortController().signal)
    expect(audit).toMatchObject({ pods: 1, findings: 0, unknown: 0 })
    const urls = stage.registry.requests.map(({ url }) => url)
    read.push(
      urls.filter((url) => url.includes('manifests/sha256:') && !url.endsWith(digest)).length,
    )
  }
  expect(read).toEqual([5, 1, 5])
})

test('each run asks anew about pinned digests, and only the registries that it knows', async () => {
  const world = await createWorld()
  onTestFinished(() => world.close())
  const { pinned, digest } = await world.push('app', ['release'])
  const server = 'https://api.shop.test'
  const spec = '  matchImageReferences: [{glob: "*/app*"}]'
  const deployment = await deploymentOf([parse(policyText(world.keys, { spec }))], {
    registries: { plainHttp: [world.registry.host] },
    clusters: [
      {
        name: 'prod',
        tokens: [hashOf('a'.repeat(40))],
        controller: { server, tokenEnv: 'KUBE', audit: true },
      },
    ],
  })
  const images = [pinned, `registry.shop.test/other:1@${digest}`]
  const pods = Array.from({ length: 12 }, (_, at) =>
    runningPod(
      `web-${at}`,
      images.map((image) => [image, '']),
    ),
  )
  const hosts = new Set<string>()
  const controller = createController(deployment, {
    env: { KUBE: 'secret' },
    async fetch(address, init) {
      hosts.add(new URL(address).origin)
      if (address.startsWith(world.registry.url)) return fetch(address, init)
      return Response.json({ items: address.includes('/pods') ? pods : [] })
    },
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 1000,
  })
  const run = () => controller('prod', new AbortController().signal)
  expect(await run()).toMatchObject({ audit: { findings: 0, unknown: 0 }, warnings: [] })

  const stored = world.registry.repositories.get('app')
  stored?.tags.delete('1.0')
  const { audit, warnings, errors } = await run()
  expect({ audit, errors }).toMatchObject({ audit: { findings: 0, warnings: 12 }, errors: [] })
  expect(warnings[0]).toContain(`audit: shop/Pod/web-0: no tag points to ${pinned} any more`)
  expect(warnings.slice(10)).toEqual([expect.stringContaining('audit: 2 more warnings')])

  stored?.manifests.delete(digest)
  expect(await run()).toMatchObject({ audit: { findings: 12, unknown: 0 }, warnings: [] })
  expect([...hosts]).toEqual([server, world.registry.url])
})

test('in a cluster with static webhooks, a sync that has the token restores no webhooks', async () => {
  const token = 'a'.repeat(40)
  const server = 'https://api.shop.test'
  const controller = { server, tokenEnv: 'KUBE', sync: true, webhookTokenEnv: 'HOOK' }
  const deployment = await deploymentOf([policyDocument()], {
    clusters: [
      { name: 'prod', tokens: [hashOf(token)], webhooks: { flavour: 'static' }, controller },
    ],
  })
  const writes: string[] = []
  const run = createController(deployment, {
    env: { KUBE: 'secret', HOOK: token },
    async fetch(address, init) {
      if ((init?.method ?? 'GET') !== 'GET') writes.push(address)
      const isNamespaces = new URL(address).pathname === '/api/v1/namespaces'
      return Response.json({ items: isNamespaces ? [{ metadata: { name: 'default' } }] : [] })
    },
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 1000,
  })
  expect(await run('prod', new AbortController().signal)).toMatchObject({
    sync: { outcome: 'drift', hadDrift: true },
    warnings: [
      expect.stringContaining('install the files of `countersign webhooks --cluster prod'),
      expect.stringContaining('no static webhooks answered'),
    ],
    errors: [],
  })
  expect(writes).toEqual([expect.stringMatching(/\/default\/pods\?.*dryRun=All/)])
})
