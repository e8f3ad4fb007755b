import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { OpenLogin } from './open.ts'

/** A client that may write with this login. Throws if its credential is not available. */
export async function connectLogin(
  { server, token, fetch }: OpenLogin,
  signal: AbortSignal,
): Promise<KubeClient> {
  await token(signal)
  // The token may be renewed between two requests.
  return new KubeClient(async (path, init) => {
    const authorization = `Bearer ${await token(init.signal ?? signal)}`
    return fetch(server + path, { ...init, headers: { ...init.headers, authorization } })
  }, signal)
}
