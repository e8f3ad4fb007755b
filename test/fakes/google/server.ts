import { createServer } from 'node:http'
import { InjectedFailures } from '#cli/emulators/registry/failures.ts'
import { answer } from '#cli/emulators/registry/routes.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import type { FetchPort } from '#shared/ports.ts'
import { FakeCloudKms } from './kms.ts'
import { FakeLogins } from './logins.ts'
import type { Answer, Call } from './types.ts'

/** Google's logins and Cloud KMS on one loopback port. Their paths tell them apart. */
export interface FakeGoogle {
  /** `http://127.0.0.1:<port>`, for `kms.google.endpoint`. */
  readonly url: string
  /** For `GCE_METADATA_HOST`. */
  readonly host: string
  readonly logins: FakeLogins
  readonly kms: FakeCloudKms
  /** Matched against strings such as `POST /token`. */
  readonly failures: InjectedFailures
  readonly requests: Call[]
  /** Every origin that `fetch` was asked for. */
  readonly origins: string[]
  /** Changes each answer, as a faulty network would. */
  tamper?: (body: Answer['body']) => object
  /** Leads every URL to this server. */
  readonly fetch: FetchPort
  close(): Promise<void>
}

export async function startGoogle(now: () => number = Date.now): Promise<FakeGoogle> {
  const server = createServer(async (request, response) => {
    const { method = '', url: target = '/', headers } = request
    const body = (await readRequestBody(request)).toString('utf8')
    const call = { method, url: new URL(target, google.url), headers, body }
    const { logins, kms, requests, failures, tamper = (each) => each } = google
    requests.push(call)
    const reply = () => {
      const { status, body } = logins.handle(call) ?? kms.handle(call, logins.findGrant(call))
      const headers = { 'content-type': 'application/json', 'metadata-flavor': 'Google' }
      return { status, headers, body: Buffer.from(JSON.stringify(tamper(body))) }
    }
    answer(response, method, target, reply, failures.take(`${method} ${call.url.pathname}`))
  })
  const host = `127.0.0.1:${await listenLocally(server)}`
  const google: FakeGoogle = {
    url: `http://${host}`,
    host,
    logins: new FakeLogins(now),
    kms: new FakeCloudKms(),
    failures: new InjectedFailures(),
    requests: [],
    origins: [],
    fetch(text, init) {
      const { origin, pathname, search } = new URL(text)
      google.origins.push(origin)
      return fetch(`${google.url}${pathname}${search}`, init)
    },
    close: () => closeServer(server),
  }
  return google
}
