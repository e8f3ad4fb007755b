import { freePort } from '#test/cluster/parts/ports.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'

/** The members of Vault's responses that tests read. */
interface VaultAnswer {
  auth: { client_token: string }
  data: { ttl: number; keys: string[] }
}

export interface RealVault {
  address: string
  rootToken: string
  /** Calls the API as root, and throws if that fails. Without a body it is a GET. */
  call(path: string, body?: object): Promise<VaultAnswer>
}

/** Vault in development mode, with a transit engine. */
export async function serveVault(workspace: Workspace): Promise<RealVault> {
  // Vault also listens on the next port, for its cluster, so nobody else may be given that one.
  const [port] = await Promise.all([freePort(), freePort()])
  const host = `127.0.0.1:${port}`
  const [address, rootToken] = [`http://${host}`, 'root-of-a-test']
  const call: RealVault['call'] = async (path, body) => {
    const response = await fetch(`${address}/v1/${path}`, {
      headers: { 'x-vault-token': rootToken },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${path}: ${text}`)
    return JSON.parse(text || '{}')
  }
  const flags = [`-dev-listen-address=${host}`, `-dev-root-token-id=${rootToken}`]
  // The token is valid only some time after the server reports that it is healthy.
  const mount = () => call('sys/mounts/transit', { type: 'transit' }).then(() => true)
  await workspace.serve('vault', ['server', '-dev', '-dev-no-store-token', ...flags], mount)
  return { address, rootToken, call }
}
