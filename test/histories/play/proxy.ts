import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { stringifyJson } from '#shared/json.ts'
import type { FetchResponse } from '#shared/ports.ts'
import type { ApiServer, Reply } from './api-server.ts'
import { toResponse } from './network.ts'

export function toKubeResponse({ code, body, warnings = [] }: Reply): FetchResponse {
  const warning = warnings.map((each) => `299 - ${JSON.stringify(each)}`).join(', ')
  return toResponse(code, { 'content-type': 'application/json', warning }, stringifyJson(body))
}

/** Serves an API server's transport on loopback, for the commands that read a kubeconfig. */
export class KubeProxy {
  readonly #api: Pick<ApiServer, 'transport'>

  readonly #server = createServer(async (request, response) => {
    const { accept = '*/*', 'content-type': type = 'application/json' } = request.headers
    const reply = await this.#api.transport(request.url!, {
      method: request.method!,
      headers: { accept, 'content-type': type },
      body: await text(request),
    })
    response.writeHead(reply.status, { warning: reply.headers.get('warning')! })
    response.end((await reply.body!.getReader().read()).value)
  })

  constructor(api: Pick<ApiServer, 'transport'>) {
    this.#api = api
  }

  /** Starts to listen, so it can be called only once. */
  async viewKubeconfig(): Promise<object> {
    const server = `http://127.0.0.1:${await listenLocally(this.#server)}`
    return { clusters: [{ cluster: { server } }] }
  }

  close(): Promise<void> {
    return closeServer(this.#server)
  }
}
