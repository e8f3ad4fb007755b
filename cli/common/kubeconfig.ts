import type { RequestOptions } from 'node:https'
import { isIP } from 'node:net'
import { checkServerIdentity } from 'node:tls'
import { createNodeFetch } from '#functions/adapters/http/fetch.ts'
import { KubeClient, type KubeTransport } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { FetchInit } from '#shared/ports.ts'
import { type Access, type Context, readContext } from './kubeconfig/context.ts'
import { type Credential, createLogin } from './kubeconfig/credentials.ts'

/** The `--kubeconfig` flag and its help, for `command.option(...KUBECONFIG_OPTION)`. */
export const KUBECONFIG_OPTION = [
  '--kubeconfig <file>',
  'the kubeconfig, in place of KUBECONFIG or ~/.kube/config',
] as const

/**
 * A client for a cluster of the config, by its `context` or else its name. kubectl reads the
 * kubeconfig, and the credentials stay in this process's memory. Throws `CLUSTER_REFUSED` if kubectl
 * or the context is missing, or the login fails. `io.signal` ends the client's requests.
 */
export async function connectCluster(
  cluster: Pick<ClusterConfig, 'name' | 'context'>,
  io: Access['io'],
  { kubeconfig }: { kubeconfig?: string | undefined } = {},
): Promise<KubeClient> {
  const access = { name: cluster.context ?? cluster.name, kubeconfig, io }
  return new KubeClient(await createTransport(await readContext(access), access), io.signal)
}

/** Logs in, which may run a plugin. */
export async function createTransport(context: Context, access: Access): Promise<KubeTransport> {
  const { cluster, user, server } = context
  const base = server.origin + server.pathname.replace(/\/$/, '')
  // Like kubectl, this sends no credentials over plain HTTP.
  const login = createLogin(
    server.protocol === 'https:' ? context : { ...context, user: {} },
    access,
  )
  // A plugin may wait for a person, which takes longer than a request may.
  let credential: Credential = await login.get()
  const ca = cluster['certificate-authority-data']
  const naming = toNameOptions(cluster['tls-server-name'])
  const fetch = createNodeFetch({
    ...(ca && { ca }),
    env: access.io.env,
    proxyUrl: cluster['proxy-url'],
    amend: (request: RequestOptions) => {
      const { authorization, cert, key } = credential
      Object.assign(request, { cert, key }, naming)
      request.rejectUnauthorized = cluster['insecure-skip-tls-verify'] !== true
      Object.assign(request.headers ?? {}, toImpersonationHeaders(user))
      if (authorization) Object.assign(request.headers ?? {}, { authorization })
    },
  })
  const send = async (path: string, init: FetchInit) => {
    const used = await login.get()
    credential = used
    return { used, response: await fetch(base + path, init) }
  }
  return async (path, init) => {
    const { used, response } = await send(path, init)
    if (response.status !== 401 || !login.discard(used)) return response
    await response.body?.cancel()
    return (await send(path, init)).response
  }
}

/** TLS cannot send an IP address as the server's name. Like kubectl, this then only checks the certificate for it. */
function toNameOptions(name: string | undefined): RequestOptions {
  if (!name) return {}
  if (isIP(name) === 0) return { servername: name }
  return { servername: '', checkServerIdentity: (_, cert) => checkServerIdentity(name, cert) }
}

function toImpersonationHeaders(user: Context['user']): Record<string, string | string[]> {
  const extra = Object.entries(user['as-user-extra'] ?? {})
  return {
    ...(user.as && { 'impersonate-user': user.as }),
    ...(user['as-uid'] && { 'impersonate-uid': user['as-uid'] }),
    ...(user['as-groups'] && { 'impersonate-group': user['as-groups'] }),
    ...Object.fromEntries(
      extra.map(([name, values]) => [`impersonate-extra-${encodeURIComponent(name)}`, values]),
    ),
  }
}
