import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { readToEnd } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { FetchInit, FetchPort } from '#shared/ports.ts'
import { OCI_INDEX } from '#shared/registry/manifest.ts'

/** Docker Hub's API host, and its name in image references. */
const HUB_API = 'registry-1.docker.io'
const HUB = 'docker.io'

export const REF_NAME = 'org.opencontainers.image.ref.name'
const ROUTE = /^\/v2\/(.+)\/(manifests|blobs|referrers|tags)\/([^/]+)$/

/** Maps the `kind` annotations that `cosign save` writes to cosign's tag suffixes. */
const COSIGN_KINDS: Readonly<Record<string, string>> = {
  'dev.cosignproject.cosign/sigs': '.sig',
  'dev.cosignproject.cosign/atts': '.att',
}

export interface LayoutEntry {
  mediaType: string
  digest: string
  size: number
  annotations?: Record<string, string>
  artifactType?: string
}

/**
 * A fetch that serves repositories from OCI image layouts at `<folder>/<registry>/<repository>` and
 * delegates other requests. A layout is authoritative for its repository: missing content is a 404.
 */
export function createLayoutFetch(folder: string, otherwise: FetchPort): FetchPort {
  const layouts = new Map<string, Promise<Layout>>()
  const layoutAt = (root: string) => layouts.getOrInsertComputed(root, () => readLayout(root))
  return async (address, init) => {
    const url = new URL(address)
    const root = findLayout(folder, url, init)
    if (root === undefined) return otherwise(address, init)
    // A layout needs no login, which it says in the registry's place.
    if (init.about !== undefined) return Response.json({})
    const [, , kind = '', reference = ''] = ROUTE.exec(url.pathname) ?? []
    const answer = await layoutAt(root).then((layout) =>
      layout.answer(kind, decodeURIComponent(reference)),
    )
    return init.method === 'HEAD' ? new Response(null, answer) : answer
  }
}

/** The path of the layout that answers a request, if there is one. */
export function findLayout(folder: string, url: URL, { about }: FetchInit): string | undefined {
  const repository = about ?? ROUTE.exec(url.pathname)?.[1]
  if (repository === undefined) return undefined
  const root = layoutRoot(folder, url.host, repository)
  return existsSync(path.join(root, 'index.json')) ? root : undefined
}

/** The path of a repository's layout. Throws `CommandError` if it would escape the folder. */
export function layoutRoot(folder: string, host: string, repository: string): string {
  const root = path.resolve(folder, host === HUB_API ? HUB : host.replace(':', '_'), repository)
  if (root.startsWith(path.resolve(folder) + path.sep)) return root
  throw new CommandError(`${repository} is not a valid repository name`)
}

class Layout {
  readonly #root: string
  readonly #tags: ReadonlyMap<string, LayoutEntry>
  readonly #entries: readonly LayoutEntry[]

  constructor(root: string, entries: readonly LayoutEntry[]) {
    this.#root = root
    this.#entries = entries
    this.#tags = new Map(
      entries.flatMap((entry) => getTags(entry, entries).map((tag) => [tag, entry])),
    )
  }

  async answer(kind: string, reference: string): Promise<Response> {
    if (kind === 'tags') return Response.json({ tags: [...this.#tags.keys()] })
    if (kind === 'referrers') return this.#referrers(reference)
    const digest = this.#tags.get(reference)?.digest ?? reference
    const bytes = await this.#blob(digest)
    if (bytes === undefined) {
      const code = kind === 'blobs' ? 'BLOB_UNKNOWN' : 'MANIFEST_UNKNOWN'
      return Response.json({ errors: [{ code, message: 'not in the layout' }] }, { status: 404 })
    }
    const type = kind === 'blobs' ? 'application/octet-stream' : this.#typeOf(digest, bytes)
    const headers = {
      'content-type': type,
      'content-length': `${bytes.length}`,
      'docker-content-digest': digest,
    }
    // The cast is needed because the DOM type rejects buffers that may be shared.
    return new Response(bytes as Uint8Array<ArrayBuffer>, { headers })
  }

  async #referrers(digest: string): Promise<Response> {
    const found = await Promise.all(this.#entries.map((entry) => this.#asReferrer(entry, digest)))
    const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests: found.flat() }
    return new Response(JSON.stringify(body), { headers: { 'content-type': OCI_INDEX } })
  }

  async #asReferrer(
    { mediaType, digest, size }: LayoutEntry,
    subject: string,
  ): Promise<LayoutEntry[]> {
    const manifest = parseManifest(await this.#blob(digest))
    if (manifest?.subject?.digest !== subject) return []
    const artifactType = manifest.artifactType ?? manifest.config?.mediaType
    const { annotations } = manifest
    return [
      {
        mediaType,
        digest,
        size,
        ...(artifactType && { artifactType }),
        ...(annotations && { annotations }),
      },
    ]
  }

  #typeOf(digest: string, bytes: Uint8Array): string {
    const entry = this.#entries.find((each) => each.digest === digest)
    return (
      entry?.mediaType ??
      parseManifest(bytes)?.mediaType ??
      'application/vnd.oci.image.manifest.v1+json'
    )
  }

  async #blob(digest: string): Promise<Buffer | undefined> {
    const [, hex] = /^sha256:([0-9a-f]{64})$/.exec(digest) ?? []
    if (hex === undefined) return undefined
    const bytes = await readToEnd(path.join(this.#root, 'blobs', 'sha256', hex)).catch(
      () => undefined,
    )
    if (bytes === undefined || createHash('sha256').update(bytes).digest('hex') === hex)
      return bytes
    throw new AdmissionError(
      'REGISTRY_DIGEST_MISMATCH',
      `${digest} of ${this.#root} has another digest`,
    )
  }
}

async function readLayout(root: string): Promise<Layout> {
  const index = parseManifest(await readToEnd(path.join(root, 'index.json')))
  if (Array.isArray(index?.manifests)) return new Layout(root, index.manifests)
  throw new CommandError(`${path.join(root, 'index.json')} is not a valid OCI layout index`)
}

/**
 * The tags of an index entry: its ref name after any colon, or for signatures and attestations from
 * `cosign save` the tags derived from the image digests.
 */
function getTags({ annotations = {} }: LayoutEntry, all: readonly LayoutEntry[]): string[] {
  const name = annotations[REF_NAME]
  const end = COSIGN_KINDS[annotations.kind ?? '']
  if (end === undefined) return name === undefined ? [] : [name.slice(name.lastIndexOf(':') + 1)]
  const images = all.filter((entry) => COSIGN_KINDS[entry.annotations?.kind ?? ''] === undefined)
  return images.map(({ digest }) => `${digest.replace(':', '-')}${end}`)
}

interface Parsed {
  mediaType?: string
  artifactType?: string
  config?: { mediaType?: string }
  subject?: { digest?: string }
  annotations?: Record<string, string>
  manifests?: LayoutEntry[]
}

/** Parses the members of a manifest or index that layouts use; undefined for invalid JSON. */
export function parseManifest(bytes: Uint8Array | undefined): Parsed | undefined {
  try {
    // Not validated: these are the test author's files, and a wrong shape reads as not found.
    return bytes === undefined
      ? undefined
      : (JSON.parse(Buffer.from(bytes).toString('utf8')) as Parsed)
  } catch {
    return undefined
  }
}
