import type { App, Incoming } from '#functions/door/exchange.ts'
import { answerRequest } from '#functions/runtimes/web.ts'

/** What an adapter may add to a request. */
export type Told = Partial<Omit<Incoming, 'method' | 'url' | 'header'>>

/** An app's response to a path or URL, asked as a Worker asks. */
export function ask(app: App, url: string, init?: RequestInit, told?: Told): Promise<Response> {
  return answerRequest(app, new Request(new URL(url, 'https://door.example'), init), told)
}
