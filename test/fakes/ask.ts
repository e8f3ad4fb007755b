import type { App, Bindings } from '#functions/middleware/http.ts'
import { handleRequest } from '#functions/runtimes/web.ts'

/** What a runtime may add to a request. */
export type Told = Partial<Bindings>

/** An app's response to a path or URL, asked as a Worker asks. */
export function ask(app: App, url: string, init?: RequestInit, told?: Told): Promise<Response> {
  return handleRequest(app, new Request(new URL(url, 'https://functions.example'), init), told)
}
