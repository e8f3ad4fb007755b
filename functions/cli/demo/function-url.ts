import { Hono } from 'hono/tiny'
import type { App } from '#functions/door/app.ts'
import type { HttpEvent, HttpResult } from '#functions/entries/lambda/handler.ts'

/** Emulates a Lambda Function URL: maps each request to an event and the result to a response. */
export function functionUrl(invoke: (event: HttpEvent) => Promise<HttpResult>): App {
  const app: App = new Hono()
  app.all('*', async ({ req, env }) => {
    const { pathname, search } = new URL(req.url)
    const { statusCode, headers, body } = await invoke({
      version: '2.0',
      rawPath: pathname,
      rawQueryString: search.slice(1),
      headers: req.header(),
      requestContext: { http: { method: req.method, sourceIp: env.address ?? '' } },
      body: await req.text(),
    })
    return new Response(body, { status: statusCode, headers })
  })
  return app
}
