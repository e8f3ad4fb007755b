// A registry in memory. It also serves the files that a script names, such as a policy bundle.
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import http from 'node:http'
import path from 'node:path'
import { listen, readBody } from './http.mjs'

const INDEX = 'application/vnd.oci.image.index.v1+json'
const BLOB = 'application/octet-stream'

export class Registry {
  #files
  #stored = new Map()
  #uploads = new Map()

  /** `files` has the content of other paths than the registry's own. */
  constructor(files = {}) {
    this.#files = files
  }

  /** Returns the port. */
  start() {
    return listen(
      http.createServer(async (request, response) => {
        const [status, headers, bytes = ''] = this.#answer(request, await readBody(request))
        response.writeHead(status, { 'content-length': Buffer.byteLength(bytes), ...headers })
        response.end(bytes)
      }),
    )
  }

  /** Stores one of the `manifests` or `blobs`, and returns its descriptor. */
  store(repository, kind, content, mediaType, tag) {
    const bytes = Buffer.from(content)
    const digest = `sha256:${createHash('sha256').update(bytes).digest('hex')}`
    const descriptor = { mediaType, digest, size: bytes.length }
    const entry = { repository, kind, bytes, descriptor }
    for (const name of [digest, tag ?? digest])
      this.#stored.set(`${repository}/${kind}/${name}`, entry)
    return descriptor
  }

  /** Stores the OCI layouts below a folder, each as the repository of its path. */
  storeLayouts(folder) {
    for (const file of readdirSync(folder, { recursive: true })) {
      if (path.basename(file) !== 'index.json') continue
      const repository = path.dirname(file)
      const blobs = path.join(folder, repository, 'blobs/sha256')
      const readBlob = (name) => readFileSync(path.join(blobs, name.replace('sha256:', '')))
      for (const name of readdirSync(blobs)) this.store(repository, 'blobs', readBlob(name), BLOB)
      const { manifests } = JSON.parse(readFileSync(path.join(folder, file)))
      for (const { digest, mediaType, annotations } of manifests) {
        const tag = annotations?.['org.opencontainers.image.ref.name']
        this.store(repository, 'manifests', readBlob(digest), mediaType, tag)
      }
    }
  }

  #answer({ method, url, headers }, body) {
    const { pathname, searchParams } = new URL(url, 'http://registry')
    if (pathname in this.#files) return [200, {}, this.#files[pathname]]
    const [, repository, kind, name] =
      /^\/v2\/(.+?)\/(manifests|blobs|referrers)\/(.*)$/.exec(pathname) ?? []
    if (repository === undefined) return [pathname === '/v2/' ? 200 : 404]
    if (kind === 'referrers') return this.#listReferrers(repository, name)
    if (name.startsWith('uploads/'))
      return this.#upload(
        repository,
        name.slice('uploads/'.length),
        body,
        searchParams.has('digest'),
      )
    if (method === 'PUT') {
      const { digest } = this.store(repository, kind, body, headers['content-type'], name)
      const { subject } = JSON.parse(body)
      return [
        201,
        { 'docker-content-digest': digest, ...(subject && { 'oci-subject': subject.digest }) },
      ]
    }
    const found = this.#stored.get(`${repository}/${kind}/${name}`)
    if (found === undefined)
      return [
        404,
        { 'content-type': 'application/json' },
        '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}',
      ]
    const { mediaType, digest } = found.descriptor
    return [200, { 'content-type': mediaType, 'docker-content-digest': digest }, found.bytes]
  }

  #listReferrers(repository, digest) {
    const manifests = [...new Set(this.#stored.values())]
      .filter((each) => each.kind === 'manifests' && each.repository === repository)
      .flatMap(({ bytes, descriptor }) => {
        const { subject, artifactType, annotations } = JSON.parse(bytes)
        return subject?.digest === digest ? { ...descriptor, artifactType, annotations } : []
      })
    const index = { schemaVersion: 2, mediaType: INDEX, manifests }
    return [200, { 'content-type': INDEX }, JSON.stringify(index)]
  }

  #upload(repository, given, part, isLast) {
    const id = given || String(this.#uploads.size)
    const bytes = Buffer.concat([this.#uploads.get(id) ?? Buffer.alloc(0), part])
    this.#uploads.set(id, bytes)
    if (!isLast) return [202, { location: `/v2/${repository}/blobs/uploads/${id}` }]
    return [201, { 'docker-content-digest': this.store(repository, 'blobs', bytes, BLOB).digest }]
  }
}
