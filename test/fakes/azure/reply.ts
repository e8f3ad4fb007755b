import type { IncomingHttpHeaders } from 'node:http'
import type { RegistryReply } from '#cli/emulators/registry/routes.ts'

/** A request to one of Azure's hosts. */
export interface AzureRequest {
  method: string
  url: URL
  headers: IncomingHttpHeaders
  body: string
}

export function reply(status: number, body: object, headers = {}): RegistryReply {
  const all = { 'content-type': 'application/json', ...headers }
  return { status, headers: all, body: Buffer.from(JSON.stringify(body)) }
}
