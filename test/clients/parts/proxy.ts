import { createServer, request as forward } from 'node:http'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'

/** A proxy before a registry. */
export interface RegistryProxy {
  host: string
  /** `HEAD /v2/app/manifests/1` for each request so far. */
  requests: string[]
}

/** Passes requests on unchanged, except those for which `redirect` gives an address. */
export async function serveProxy(
  workspace: Workspace,
  upstream: string,
  redirect: (path: string) => string | undefined = () => undefined,
): Promise<RegistryProxy> {
  const requests: string[] = []
  const server = createServer((request, response) => {
    const { method, url = '/', headers } = request
    requests.push(`${method} ${url}`)
    const location = redirect(url)
    if (location !== undefined) return void response.writeHead(303, { location }).end()
    const passed = forward(`http://${upstream}${url}`, { method, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
    })
    request.pipe(passed.on('error', () => response.destroy()))
  })
  workspace.onClose(() => closeServer(server))
  return { host: `127.0.0.1:${await listenLocally(server)}`, requests }
}
