import { createHash } from 'node:crypto'
import { createServer, type IncomingMessage } from 'node:http'
import { stringify } from 'yaml'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'

export const CHART_LAYER = 'application/vnd.cncf.helm.chart.content.v1.tar+gzip'

export interface ChartReply {
  status?: number
  headers?: Record<string, string>
  body?: string | Uint8Array
}

export function digestOf(content: string | Uint8Array): string {
  return `sha256:${createHash('sha256').update(content).digest('hex')}`
}

/** A Helm repository on loopback, which serves charts as an OCI registry too. */
export class ChartRepository {
  /** `127.0.0.1:<port>`. */
  host = ''
  url = ''
  readonly requests: { path: string; authorization: string | undefined }[] = []
  /** By path, with or without a query. A test may replace any of them. */
  readonly replies = new Map<string, ChartReply>()
  /** The `Authorization` header that every path but `/token` demands. */
  login: { header: string; challenge: string } | undefined
  readonly #entries: Record<string, object[]> = {}
  readonly #tags: Record<string, string[]> = {}
  readonly #server = createServer((request, response) => {
    const { status = 200, headers, body } = this.#answer(request)
    response.writeHead(status, headers).end(body)
  })

  static async start(): Promise<ChartRepository> {
    const repository = new ChartRepository()
    repository.host = `127.0.0.1:${await listenLocally(repository.#server)}`
    repository.url = `http://${repository.host}`
    return repository
  }

  /** Lists an archive in the index, with these changes to its entry. */
  add(name: string, version: string, archive: Uint8Array, changes: object = {}): void {
    const file = `${name}-${version}.tgz`
    const entry = { name, version, urls: [file], digest: digestOf(archive).slice(7), ...changes }
    this.#entries[name] = [entry, ...(this.#entries[name] ?? [])]
    const index = { apiVersion: 'v1', entries: this.#entries }
    this.replies.set('/index.yaml', { body: stringify(index, { indentSeq: false }) })
    this.replies.set(`/${file}`, { body: archive })
  }

  /** Tags an archive, with these changes to its layer. Returns the digest of the manifest. */
  push(name: string, tag: string, archive: Uint8Array, changes: object = {}): string {
    const layer = { mediaType: CHART_LAYER, digest: digestOf(archive), size: archive.length }
    const body = JSON.stringify({ schemaVersion: 2, layers: [{ ...layer, ...changes }] })
    const headers = { 'docker-content-digest': digestOf(body) }
    this.#tags[name] = [...(this.#tags[name] ?? []), tag]
    this.replies.set(`/v2/${name}/tags/list`, { body: JSON.stringify({ tags: this.#tags[name] }) })
    this.replies.set(`/v2/${name}/blobs/${layer.digest}`, { body: archive })
    for (const reference of [tag, digestOf(body)])
      this.replies.set(`/v2/${name}/manifests/${reference}`, { headers, body })
    return digestOf(body)
  }

  redirect(path: string, location: string): void {
    this.replies.set(path, { status: 302, headers: { location } })
  }

  close(): Promise<void> {
    return closeServer(this.#server)
  }

  #answer({ url = '', headers: { authorization } }: IncomingMessage): ChartReply {
    const [path = ''] = url.split('?')
    this.requests.push({ path, authorization })
    if (this.login && path !== '/token' && authorization !== this.login.header)
      return { status: 401, headers: { 'www-authenticate': this.login.challenge } }
    const absent = { status: 404, body: '{"errors":[{"code":"NOT_FOUND"}]}' }
    return this.replies.get(url) ?? this.replies.get(path) ?? absent
  }
}
