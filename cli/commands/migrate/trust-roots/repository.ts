import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import { unpackTar } from 'modern-tar'
import { readTargets } from '#cli/config/trust/refresh.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import { decodeJson } from '#shared/json.ts'
import type { RootParts } from '#shared/tools/migrate/plan.ts'
import { toAuthority, toLog } from './trusted-root.ts'

/** An unpacked repository, bytes: ten times the largest object that etcd stores by default. */
const MAX_REPOSITORY_BYTES = 15 * 1024 * 1024

/** `spec.repository` of a TrustRoot, decoded. */
export interface PackedRepository {
  root: Uint8Array
  archive: Uint8Array
  /** The folder of the targets. */
  targets: string
  trustedRootTarget: string
}

/** The keys in a packed TUF repository, verified from its root. Throws an error with the reason. */
export async function readRepository(repository: PackedRepository): Promise<RootParts> {
  const { root, archive, targets, trustedRootTarget } = repository
  const files = await unpack(archive)
  const read = (name: string) => files.get(name.replace(/^\/targets\//, () => `/${targets}/`))
  const found = await readTargets(root, read, (listed) =>
    Object.hasOwn(listed, trustedRootTarget)
      ? [trustedRootTarget]
      : Object.keys(listed).filter((name) => textAt(listed[name], 'custom', 'sigstore', 'usage')),
  )
  if (found[0]?.name === trustedRootTarget) {
    const json = decodeJson(found[0].bytes)
    const list = (name: keyof RootParts) => [valueAt(json, name) ?? []].flat()
    return {
      certificateAuthorities: list('certificateAuthorities'),
      tlogs: list('tlogs'),
      ctlogs: list('ctlogs'),
      timestampAuthorities: list('timestampAuthorities'),
    }
  }
  // Older repositories have a target for each key. policy-controller reads no timestamp authority there.
  const used = (usage: string, convert: typeof toLog) =>
    found.flatMap(({ metadata, bytes }) => {
      const field = (name: string) => textAt(metadata, 'custom', 'sigstore', name)
      if (field('usage')?.toLowerCase() !== usage) return []
      return convert(field('uri'), Buffer.from(bytes).toString())
    })
  return {
    certificateAuthorities: used('fulcio', toAuthority),
    tlogs: used('rekor', toLog),
    ctlogs: used('ctfe', toLog),
    timestampAuthorities: [],
  }
}

/** The files by their path from `/`, without the folder `repository` that may hold them all. */
async function unpack(archive: Uint8Array): Promise<Map<string, Uint8Array | undefined>> {
  try {
    const tar = gunzipSync(archive, { maxOutputLength: MAX_REPOSITORY_BYTES })
    const entries = await unpackTar(tar, { strict: true, filter: ({ type }) => type === 'file' })
    const pathOf = (name: string) => path.posix.join('/', name).replace(/^\/repository\//, '/')
    return new Map(entries.map(({ header, data }) => [pathOf(header.name), data]))
  } catch (cause) {
    throw new Error(`mirrorFS is not a tar.gz of up to ${MAX_REPOSITORY_BYTES} bytes`, { cause })
  }
}
