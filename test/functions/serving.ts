import { onTestFinished } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeNetwork } from '#functions/adapters/network-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import type { Phase } from '#shared/admission/response.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { policyText, type World } from '#test/fakes/world.ts'

const TOKEN = 'tokentokentokentokentokentoken22'

let pushes = 0

/** The metadata of a Pod that a ReplicaSet has created. */
export const IN_ROLLOUT = {
  ownerReferences: [
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'a', controller: true },
  ],
}

export const configWith = (world: World, registries: object) =>
  parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [world.registry.host], ...registries },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
  })

/** A Node server with one policy, and a signed image that it has not seen. */
export async function serve(
  world: World,
  { registries = {}, spec = '', validations = '', platform = {} as Partial<Platform> } = {},
) {
  const policies = await world.load([policyText(world.keys, { spec, validations })])
  const app = createApp(
    await createDeployment(configWith(world, registries), policies),
    {
      env: { SEAL: btoa('s'.repeat(32)) },
      log() {},
      hash: nodeHash,
      now: () => world.clock.now,
      maxBodyBytes: MAX_BODY_BYTES,
      ...nodeNetwork,
      ...platform,
    },
    ALL_PHASES,
  )
  const server = await startNodeServer({ app, host: '127.0.0.1' })
  onTestFinished(() => server.close())
  const image = await world.push(`app-${++pushes}`, ['release'])
  world.reset()
  const send = async (phase: Phase, name = image.tagged, metadata: object = {}) => {
    const url = `http://127.0.0.1:${server.port}/v1/prod/${TOKEN}/ivpol/${phase}?timeout=30s`
    const body = JSON.stringify(
      review({
        object: { ...pod(name), metadata: { name: 'web', namespace: 'shop', ...metadata } },
      }),
    )
    const headers = { 'content-type': 'application/json' }
    const answer = await fetch(url, { method: 'POST', headers, body })
    const { allowed, patch = '' } = JSON.parse(await answer.text()).response
    return { allowed, patch: atob(patch) }
  }
  const move = async () => (await pushImage(image.target, { text: 'unsigned', tag: '1.0' })).digest
  return { image, send, move }
}
