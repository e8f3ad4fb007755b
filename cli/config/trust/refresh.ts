import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Updater } from 'tuf-js'
import { readBytesIfThere } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'
import { AdmissionError } from '#shared/errors.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { decodeJson, isRecord } from '#shared/json.ts'
import { createFetcher, type FetcherOptions, type MirrorFetcher } from './fetcher.ts'
import { metadataFolder, type RepositoryState, ROLES, readState } from './metadata.ts'
import { TRUSTED_ROOT } from './seed.ts'

export interface RefreshRequest {
  mirror: string
  /** The initial TUF root, which is the trust anchor. */
  root: Uint8Array
  /** The trusted root on disk; metadata of earlier refreshes is beside it. */
  file: string
  signal: AbortSignal
}

/** The result of a refresh. Nothing is saved until `keep` is called. */
export type Refreshed =
  | {
      status: 'verified'
      trustedRoot: Uint8Array
      state: RepositoryState
      /** Writes the trusted root and the metadata, each file atomically. */
      keep: () => Promise<void>
    }
  | Failure

type Failure = { status: 'refused'; reason: string } | { status: 'unreachable'; reason: string }

/**
 * Fetches a mirror's trusted root and verifies it through TUF: signatures, thresholds, expiry,
 * rollback since the last refresh, hashes and lengths. `refused` means that verification failed,
 * `unreachable` that it could not be completed.
 */
export function refresh(request: RefreshRequest): Promise<Refreshed> {
  return withTempFolder((scratch) => refreshIn(scratch, request))
}

/**
 * Targets of a mirror, verified through TUF from the given root. Nothing is kept. Throws
 * `HTTP_REFUSED` if verification fails, and `HTTP_UNAVAILABLE` if it cannot be completed.
 */
export function fetchTargets(
  request: Omit<RefreshRequest, 'file'>,
  names: readonly string[],
): Promise<Uint8Array[]> {
  return withTempFolder(async (scratch) => {
    const targets = await download(scratch, request, async () => names)
    if (Array.isArray(targets)) return targets
    const code = targets.status === 'refused' ? 'HTTP_REFUSED' : 'HTTP_UNAVAILABLE'
    const message = `the TUF repository ${request.mirror} is ${targets.status}: ${targets.reason}`
    throw new AdmissionError(code, message)
  })
}

/**
 * Targets of a repository in memory, verified through TUF from the given root. `read` takes a path
 * from `/`, and `choose` the verified metadata by name. Throws `CONFIG_INVALID`.
 */
export function readTargets(
  root: Uint8Array,
  read: (file: string) => Uint8Array | undefined,
  choose: (listed: Record<string, unknown>) => readonly string[],
): Promise<{ name: string; metadata: unknown; bytes: Uint8Array }[]> {
  const answer = (address: string) => {
    const bytes = read(decodeURIComponent(new URL(address).pathname))
    return new Response(bytes && new Uint8Array(bytes), { status: bytes ? 200 : 404 })
  }
  const request = { mirror: 'memory://repository', root, answer, signal: AbortSignal.any([]) }
  return withTempFolder(async (scratch) => {
    let chosen: { name: string; metadata: unknown }[] = []
    const targets = await download(scratch, request, async () => {
      const verified = decodeJson(await readFile(path.join(scratch, 'targets.json')))
      const listed = fieldAt(verified, 'signed', 'targets')
      if (isRecord(listed))
        chosen = choose(listed).map((name) => ({ name, metadata: listed[name] }))
      return chosen.map(({ name }) => name)
    })
    if (!Array.isArray(targets)) throw new AdmissionError('CONFIG_INVALID', targets.reason)
    return chosen.map((each, index) => ({ ...each, bytes: targets[index] ?? new Uint8Array() }))
  })
}

async function withTempFolder<T>(work: (scratch: string) => Promise<T>): Promise<T> {
  await using scratch = await mkdtempDisposable(path.join(tmpdir(), 'countersign-trust-'))
  return await work(scratch.path)
}

async function download(
  scratch: string,
  { mirror, root, signal, answer }: Omit<RefreshRequest, 'file'> & Pick<FetcherOptions, 'answer'>,
  getNames: () => Promise<readonly string[]>,
): Promise<Uint8Array[] | Failure> {
  await mkdir(path.join(scratch, 'targets'))
  await writeFile(path.join(scratch, 'root.json'), root)
  const { Updater, DownloadHTTPError } = await import('./tuf-js.ts')
  const fetcher = createFetcher({ folder: scratch, signal, answer, httpError: DownloadHTTPError })
  const updater = createUpdater(Updater, { scratch, mirror, fetcher })
  try {
    await updater.refresh()
    const targets: Uint8Array[] = []
    for (const name of await getNames()) targets.push(await resolveTarget(updater, name))
    return targets
  } catch (thrown) {
    return failure(thrown, fetcher)
  }
}

async function refreshIn(scratch: string, request: RefreshRequest): Promise<Refreshed> {
  const { file } = request
  const kept = metadataFolder(file)
  // Only the given root is trusted. Metadata from earlier refreshes just sets minimum versions.
  for (const role of ROLES.slice(1)) {
    const bytes = await readBytesIfThere(path.join(kept, `${role}.json`))
    if (bytes !== undefined) await writeFile(path.join(scratch, `${role}.json`), bytes)
  }
  const targets = await download(scratch, request, async () => [TRUSTED_ROOT])
  if (!Array.isArray(targets)) return targets
  const [trustedRoot = new Uint8Array()] = targets
  const state = await readState(scratch)
  const before = (await readState(kept)).root?.version ?? 0
  if ((state.root?.version ?? 0) < before) {
    const reason = `the newest root.json has version ${state.root?.version}, the last refresh saw ${before}`
    return { status: 'refused', reason }
  }
  const metadata = await Promise.all(
    ROLES.map((role) => readFile(path.join(scratch, `${role}.json`))),
  )
  return {
    status: 'verified',
    trustedRoot,
    state,
    async keep() {
      await writeWhole([
        { file, content: trustedRoot },
        ...metadata.map((content, index) => ({
          file: path.join(kept, `${ROLES[index]}.json`),
          content,
        })),
      ])
    },
  }
}

/** Throws `CONFIG_INVALID` unless the initial root is a self-signed TUF root. */
function createUpdater(
  Client: typeof Updater,
  { scratch, mirror, fetcher }: { scratch: string; mirror: string; fetcher: MirrorFetcher },
): Updater {
  try {
    return new Client({
      metadataDir: scratch,
      metadataBaseUrl: mirror,
      // A separate folder, so that target names cannot collide with role names.
      targetDir: path.join(scratch, 'targets'),
      targetBaseUrl: `${mirror}/targets`,
      fetcher,
    })
  } catch (cause) {
    const message = `the initial TUF root is invalid: ${textOf(cause)}`
    throw new AdmissionError('CONFIG_INVALID', message, { cause })
  }
}

async function resolveTarget(updater: Updater, name: string): Promise<Uint8Array> {
  const target = await updater.getTargetInfo(name)
  if (target === undefined) throw new Error(`the repository has no target ${name}`)
  return readFile(await updater.downloadTarget(target))
}

function failure(thrown: unknown, { unreachable }: MirrorFetcher): Failure {
  if (unreachable !== undefined) return { status: 'unreachable', reason: unreachable }
  // tuf-js wraps one error's message in another's.
  const reason = textOf(thrown).replace(/^Unable to load .*? error \w*Error: /, '')
  return { status: 'refused', reason }
}

const textOf = (thrown: unknown) => (thrown instanceof Error ? thrown.message : String(thrown))
