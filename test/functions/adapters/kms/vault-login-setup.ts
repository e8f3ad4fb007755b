import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { FetchPort } from '#shared/ports.ts'

export const SERVER = { address: 'https://vault.test', mount: 'transit', namespace: 'team' }
const KEY = { type: 'ecdsa-p256', latest_version: 1, keys: { 1: { public_key: 'pem' } } }
const ENV = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', TOKEN: 'stored' }

/** A Vault with a clock. Its tokens last 900 seconds, and are named by the second of their login. */
export function createWorld() {
  const world = { seconds: 0, authStatus: 200, keyStatus: 200, calls: [] as string[] }
  const fetch: FetchPort = async (url, { headers = {} }) => {
    const last = url.split('/').at(-1)
    if (last === 'k') {
      world.calls.push(`key with ${headers['x-vault-token']}`)
      return Response.json({ data: KEY }, { status: world.keyStatus })
    }
    world.calls.push(`${last} in ${headers['x-vault-namespace']}`)
    const auth = { client_token: `${world.seconds}`, lease_duration: 900 }
    const data = { ttl: 900, period: 900, renewable: true }
    return Response.json({ auth, data }, { status: world.authStatus })
  }
  const platform = { env: ENV, fetch, now: () => world.seconds * 1000 }
  return { world, platform: { ...platform, hash: nodeHash, maxBodyBytes: 0, log: () => undefined } }
}
