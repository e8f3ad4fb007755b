import { createHash } from 'node:crypto'
import path from 'node:path'
import { type LayoutEntry, layoutRoot, parseManifest, REF_NAME } from '#cli/common/local/layouts.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'
import { readStart } from '#shared/http/body.ts'
import { getRedirect } from '#shared/http/fetch.ts'
import type { FetchPort } from '#shared/ports.ts'
import { OCI_INDEX } from '#shared/registry/manifest.ts'

const ROUTE = /^\/v2\/(.+)\/(manifests|blobs)\/([^/]+)$/
const DIGEST = /^sha256:[0-9a-f]{64}$/

interface Destination {
  root: string
  /** For a manifest, the tag or digest that was requested. */
  reference?: string
}

/**
 * Wraps a fetch to record every manifest and blob in an OCI layout at
 * `<folder>/<registry>/<repository>`. Requests, tokens and headers are not recorded.
 */
export function createRecordingFetch(folder: string, fetch: FetchPort): FetchPort {
  /** Maps a redirect's target URL to the destinations of the requests that were sent there. */
  const redirected = new Map<string, Destination[]>()
  let writing = Promise.resolve()
  return async (address, init) => {
    // Declined, so that the client follows with a GET: a layout needs the manifest's bytes.
    if (init.method === 'HEAD') return new Response(null, { status: 405 })
    const destination = redirected.get(address)?.shift() ?? getDestination(folder, address)
    const response = await fetch(address, init)
    if (destination === undefined || init.method === 'POST') return response
    const location = getRedirect(response)
    if (location && URL.canParse(location, address)) {
      const next = new URL(location, address).href
      redirected.set(next, [...(redirected.get(next) ?? []), destination])
    }
    if (response.status !== 200) return response
    const reader = { signal: init.signal ?? new AbortController().signal, onBytes() {} }
    const bytes = Buffer.from(await readStart(response, Number.POSITIVE_INFINITY, reader))
    const digest = `sha256:${createHash('sha256').update(bytes).digest('hex')}`
    const type = response.headers.get('content-type') ?? ''
    // Serialise writes, because each one reads and rewrites the layout's index.
    writing = writing.then(() => store(destination, { digest, bytes, type }))
    await writing
    return { status: response.status, headers: response.headers, body: new Response(bytes).body }
  }
}

function getDestination(folder: string, address: string): Destination | undefined {
  const url = new URL(address)
  const [, repository, kind, reference = ''] = ROUTE.exec(url.pathname) ?? []
  if (repository === undefined) return undefined
  const root = layoutRoot(folder, url.host, repository)
  return { root, ...(kind === 'manifests' && { reference }) }
}

async function store(
  { root, reference }: Destination,
  { digest, bytes, type }: { digest: string; bytes: Buffer; type: string },
): Promise<void> {
  const file = path.join(root, 'blobs', 'sha256', digest.slice('sha256:'.length))
  await writeWhole([{ file, content: bytes }])
  if (reference === undefined) return
  const tag = DIGEST.test(reference) ? undefined : reference
  const entry: LayoutEntry = {
    // The storage service behind a redirect may not know the type.
    mediaType: parseManifest(bytes)?.mediaType ?? (type.split(';')[0]?.trim() || OCI_INDEX),
    digest,
    size: bytes.length,
    ...(tag !== undefined && { annotations: { [REF_NAME]: tag } }),
  }
  await redoIfChanged(() => addToIndex(root, entry))
}

async function addToIndex(root: string, entry: LayoutEntry): Promise<void> {
  const file = path.join(root, 'index.json')
  const text = await readTextIfThere(file)
  // Written below, or by another tool in the format of the specification.
  const before: LayoutEntry[] = text === undefined ? [] : (JSON.parse(text).manifests ?? [])
  const tag = entry.annotations?.[REF_NAME]
  const isSame = (each: LayoutEntry) =>
    each.digest === entry.digest && (tag === undefined || each.annotations?.[REF_NAME] === tag)
  const isMoved = (each: LayoutEntry) => tag !== undefined && each.annotations?.[REF_NAME] === tag
  if (before.some(isSame)) return
  const manifests = [...before.filter((each) => !isMoved(each)), entry]
  const content = `${JSON.stringify({ schemaVersion: 2, mediaType: OCI_INDEX, manifests }, null, 2)}\n`
  await writeWhole([
    {
      file: path.join(root, 'oci-layout'),
      content: JSON.stringify({ imageLayoutVersion: '1.0.0' }),
    },
    { file, content, replaces: text ?? null },
  ])
}
