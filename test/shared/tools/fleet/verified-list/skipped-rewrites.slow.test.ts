import { describe, expect, test } from 'vitest'
import { stringsAt } from '#shared/json/fields.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { start, useWorld, world } from './refresh-setup.ts'

useWorld()

/** The policy rewrites this image, in `containers` only, to the signed one in the covered registry. */
const ORIGINAL = 'other.test/web:1.0@DIGEST'
const CACHED = 'HOST/web:1.0@DIGEST'

interface Images {
  containers: string[]
  initContainers?: string[]
  volumes?: string[]
}

async function isListed({ containers, initContainers = [], volumes = [] }: Images) {
  const { digest } = await world.push('web', ['release'])
  const fill = (image: string) =>
    image.replace('HOST', world.registry.host).replace('DIGEST', digest)
  const owner = { apiVersion: 'shop.test/v1', kind: 'App', name: 'web', uid: 'a', controller: true }
  const pod = {
    metadata: { name: 'web', namespace: 'shop', ownerReferences: [owner] },
    spec: {
      containers: containers.map((image, at) => ({ name: `app-${at}`, image: fill(image) })),
      initContainers: initContainers.map((image) => ({ name: 'init', image: fill(image) })),
      volumes: volumes.map((image) => ({ name: 'data', image: { reference: fill(image) } })),
    },
    status: { phase: 'Running' },
  }
  const cluster = await start({})
  cluster.interfere = (request) =>
    request === 'GET /api/v1/pods' ? Response.json({ items: [pod] }) : undefined
  const policy = rewriting('other.test', world.registry.host)
  const files = { documents: [{ ...policy, spec: { ...policy.spec, failurePolicy: 'Ignore' } }] }
  await cluster.deploy(files)
  expect(await cluster.refresh(files)).toMatchObject({ errors: [] })
  const entries = cluster.getRules().flatMap((rule) => stringsAt(rule, 'resourceNames'))
  return entries.some((entry) => entry.includes('other.test'))
}

describe('beside a rewrite that fails open, a refresh', () => {
  test.each<[string, Images]>([
    ['an image that would be rewritten', { containers: [ORIGINAL] }],
    ['it if an init container keeps it', { containers: [ORIGINAL], initContainers: [ORIGINAL] }],
    ['it if a volume keeps it', { containers: [ORIGINAL], volumes: [ORIGINAL] }],
    ['it if a volume has the new image', { containers: [ORIGINAL], volumes: [CACHED] }],
    ['it if another container has the new image', { containers: [ORIGINAL, CACHED] }],
  ])('does not list %s', async (_, images) => {
    expect(await isListed(images)).toBe(false)
  })

  test('lists an uncovered image that the policy leaves alone', async () => {
    expect(await isListed({ containers: [CACHED], initContainers: [ORIGINAL] })).toBe(true)
  })
})
