import { createServer, type IncomingHttpHeaders } from 'node:http'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'

export interface EndpointRequest {
  params: URLSearchParams
  headers: IncomingHttpHeaders
  body: Buffer
}

export type Endpoint = (request: EndpointRequest) => Response

/** A server on loopback with a function for each path. One that throws answers 400. */
export async function startEndpoints(endpoints: Readonly<Record<string, Endpoint>>) {
  const calls: string[] = []
  /** Answers in place of the right ones, by path. */
  const errors = new Map<string, Endpoint>()
  const server = createServer(async (request, response) => {
    const { pathname, searchParams: params } = new URL(request.url!, 'http://localhost')
    const body = await readRequestBody(request)
    calls.push(pathname)
    const endpoint = errors.get(pathname) ?? endpoints[pathname]
    let answer: Response
    try {
      answer = endpoint?.({ params, headers: request.headers, body }) ?? refusal(404, 'not found')
    } catch (thrown) {
      answer = refusal(400, String(thrown))
    }
    response.writeHead(answer.status, Object.fromEntries(answer.headers))
    response.end(Buffer.from(await answer.arrayBuffer()))
  })
  const url = `http://127.0.0.1:${await listenLocally(server)}`
  return { url, calls, errors, close: () => closeServer(server) }
}

export const refusal = (status: number, message: string) => Response.json({ message }, { status })
