import { createHash } from 'node:crypto'
import { readFile, stat } from 'node:fs/promises'
import { resolveFrom } from '#cli/files/resolve.ts'
import { type Bytes, fromUtf8 } from '#shared/bytes.ts'
import type { MirrorRoot, TrustEntry } from '#shared/deployment/config.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import { MAX_TRUSTED_ROOT_BYTES } from '#shared/limits/signature.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { normalizeMirror, PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import { describeExpired, describeExpiring, listAuthoritiesByRoot } from './authorities.ts'
import {
  describeStaleness,
  metadataFolder,
  parseRoleState,
  type RepositoryState,
  readState,
} from './metadata.ts'
import { EARLIER_ROOT_HASH, loadPublicGoodSeed } from './seed.ts'

/** The trusted roots that policies may name by their mirror. */
export interface TrustStore {
  /** Options for `loadPolicies`. */
  options: Required<Pick<LoadOptions, 'trustedRoot' | 'tufRootHashes'>>
  /** Warnings about the roots that policies have used so far. */
  notes(): Diagnostic[]
  /** Every root that a policy could use. */
  listRoots(): MirrorRoot[]
}

interface Entry {
  text: string
  rootHashes: string[]
  notes: Diagnostic[]
}

/**
 * The trusted roots of a config's `trust` list, and Sigstore's own copy for the public-good
 * instance unless the list has an entry for it. Throws `CONFIG_INVALID` with the path of every
 * entry whose files cannot be read, hold no trusted root, or one that has expired.
 *
 * @param now epoch milliseconds
 */
export async function loadTrust(
  entries: readonly TrustEntry[],
  folder: string,
  now: number,
): Promise<TrustStore> {
  const errors: Diagnostic[] = []
  const known = new Map<string, Entry>()
  for (const [index, entry] of entries.entries()) {
    const loaded = await loadEntry(entry, { folder, index, now, errors })
    if (loaded !== undefined) known.set(normalizeMirror(entry.mirror), loaded)
  }
  if (errors.length > 0) {
    const lines = errors.map((error) => `${error.path}: ${error.message}`)
    throw new AdmissionError('CONFIG_INVALID', lines.join('\n'), { errors })
  }
  return createStore(known, now)
}

function createStore(known: ReadonlyMap<string, Entry>, now: number): TrustStore {
  const used = new Map<string, Entry>()
  let seed: Entry | undefined
  const find = (mirror: string | undefined) => {
    const name = normalizeMirror(mirror)
    if (name === PUBLIC_GOOD && !known.has(name)) seed ??= seedEntry(now)
    const entry = known.get(name) ?? (name === PUBLIC_GOOD ? seed : undefined)
    if (entry !== undefined) used.set(name, entry)
    return entry
  }
  return {
    options: {
      trustedRoot: (mirror) => find(mirror)?.text,
      tufRootHashes: (mirror) => find(mirror)?.rootHashes,
    },
    notes: () => [...used.values()].flatMap(({ notes }) => notes),
    listRoots: () =>
      [...new Map([[PUBLIC_GOOD, seedEntry(now)], ...known])].map(
        ([mirror, { text, rootHashes }]) => ({ mirror, text, rootHashes }),
      ),
  }
}

const listPackagedRootHashes = (root: Uint8Array) => [sha256Hex(root), EARLIER_ROOT_HASH]

/** The packaged public-good snapshot. It is read only if a policy needs it. */
function seedEntry(now: number): Entry {
  const seed = loadPublicGoodSeed()
  const root = parseRoleState(seed.root, 'root')
  const about = 'the trusted root of the public-good instance that came with this package'
  const fix = '`countersign trust` fetches the current one, and adds it to the config'
  return {
    text: fromUtf8(seed.trustedRoot),
    rootHashes: listPackagedRootHashes(seed.root),
    notes: getRootWarnings(seed.trustedRoot, root === undefined ? {} : { root }, now).map(
      (concern) => ({
        path: 'trust',
        message: `${about}: ${concern}; ${fix}`,
      }),
    ),
  }
}

interface Loading {
  folder: string
  index: number
  now: number
  errors: Diagnostic[]
}

async function loadEntry(entry: TrustEntry, loading: Loading): Promise<Entry | undefined> {
  const { folder, index, now, errors } = loading
  const at = (member: string) => `trust[${index}].${member}`
  const file = resolveFrom(folder, entry.trustedRoot)
  const fix = `\`${formatTrustCommand(entry, folder)}\` writes it`
  const trustedRoot = await attempt(at('trustedRoot'), errors, async () => {
    const bytes = await readBounded(file, fix)
    await loadTrustedRoots(bytes)
    const reasons = listAuthoritiesByRoot(bytes).map((each) => describeExpired(each, now))
    if (!reasons.includes(undefined))
      throw new AdmissionError('CONFIG_INVALID', `${file}: ${reasons[0]}; ${fix}`)
    return bytes
  })
  const rootHashes = await attempt(at('root'), errors, async () => {
    // Without a root of its own, the public-good instance is refreshed from the packaged one.
    if (entry.root === undefined)
      return normalizeMirror(entry.mirror) === PUBLIC_GOOD
        ? listPackagedRootHashes(loadPublicGoodSeed().root)
        : []
    const hash = getRootHash(
      await readBounded(
        resolveFrom(folder, entry.root),
        "download the mirror's 1.root.json, or a later root",
      ),
      entry.root,
    )
    return [hash]
  })
  if (trustedRoot === undefined) return undefined
  const state = await readState(metadataFolder(file))
  const refresh = `\`${formatTrustCommand(entry, folder)}\` refreshes it`
  return {
    text: fromUtf8(trustedRoot),
    rootHashes: rootHashes ?? [],
    notes: getRootWarnings(trustedRoot, state, now).map((concern) => ({
      path: at('trustedRoot'),
      message: `${file}: ${concern}; ${refresh}`,
    })),
  }
}

/**
 * Warnings about a usable trusted root, as clauses: authorities near expiry, and stale metadata.
 */
export function getRootWarnings(
  trustedRoot: Uint8Array,
  state: RepositoryState,
  now: number,
): string[] {
  const stale = describeStaleness(state, now)
  const expiring = listAuthoritiesByRoot(trustedRoot).flatMap((authorities, at, { length }) =>
    describeExpiring(authorities, now).map((each) =>
      length > 1 ? `root ${at + 1}: ${each}` : each,
    ),
  )
  return stale === undefined ? expiring : [...expiring, stale]
}

/** The command line that writes an entry's trusted root. */
function formatTrustCommand({ mirror, trustedRoot, root }: TrustEntry, folder: string): string {
  const options = [
    ...(normalizeMirror(mirror) === PUBLIC_GOOD ? [] : ['--mirror', mirror]),
    ...(root === undefined ? [] : ['--root', resolveFrom(folder, root)]),
    '--out',
    resolveFrom(folder, trustedRoot),
  ]
  return `countersign trust ${options.join(' ')}`
}

async function attempt<T>(
  where: string,
  errors: Diagnostic[],
  work: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await work()
  } catch (thrown) {
    errors.push({ path: where, message: toAdmissionError(thrown, 'reading').message })
    return undefined
  }
}

async function readBounded(file: string, fix: string): Promise<Bytes> {
  const found = await stat(file).catch(() => undefined)
  if (!found?.isFile()) throw new AdmissionError('CONFIG_INVALID', `no file ${file}; ${fix}`)
  if (found.size > MAX_TRUSTED_ROOT_BYTES) {
    const message = `${file} has ${found.size} bytes; at most ${MAX_TRUSTED_ROOT_BYTES} are read`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  return new Uint8Array(await readFile(file))
}

/** SHA-256 hex of a TUF root. Throws `CONFIG_INVALID` if it is malformed. */
function getRootHash(root: Uint8Array, file: string): string {
  if (parseRoleState(root, 'root') === undefined) {
    throw new AdmissionError(
      'CONFIG_INVALID',
      `${file} is not a TUF root: it has no signed.version and signed.expires`,
    )
  }
  return sha256Hex(root)
}

const sha256Hex = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest('hex')
