import { parseRoleState } from '#cli/config/trust/metadata.ts'
import { TRUSTED_ROOT } from '#cli/config/trust/seed.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import {
  anything,
  Diagnostics,
  formatPath,
  listOf,
  object,
  optional,
  required,
  text,
} from '#shared/policy/document/shape.ts'
import { isMirror, normalizeMirror, PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import type { Origin } from '#shared/tools/migrate/notes.ts'
import type { RemoteRoot, RootParts, TrustRoot } from '#shared/tools/migrate/plan.ts'
import { readRepository } from './repository.ts'
import { toAuthority, toLog } from './trusted-root.ts'

const word = optional(text)
const authorities = optional(
  listOf(object({ subject: optional(anything), uri: word, certChain: required(text) })),
)
const logs = optional(
  listOf(object({ baseURL: word, hashAlgorithm: word, publicKey: required(text) })),
)
const tuf = { root: word, targets: word, trustedRootTarget: word }

const specShape = object({
  remote: optional(object({ ...tuf, mirror: required(text) })),
  repository: optional(object({ ...tuf, mirrorFS: required(text) })),
  sigstoreKeys: optional(
    object({
      certificateAuthorities: authorities,
      tLogs: logs,
      ctLogs: logs,
      timestampAuthorities: authorities,
    }),
  ),
})

type Spec = NonNullable<ReturnType<typeof specShape>>

const BY_HAND = 'put the trusted root into trustedRoot.value of the attestor'

/** The TrustRoots of the input by name. Nothing is called. */
export async function readTrustRoots(origins: readonly Origin[]): Promise<Map<string, TrustRoot>> {
  const roots = new Map<string, TrustRoot>()
  for (const { value } of origins.map((each) => each.object)) {
    const name = textAt(value, 'metadata', 'name')
    const isOurs = textAt(value, 'apiVersion')?.startsWith('policy.sigstore.dev/')
    if (value.kind !== 'TrustRoot' || !isOurs || name === undefined) continue
    const read = await readTrustRoot(valueAt(value, 'spec') ?? {}, name).catch((cause: Error) => ({
      error: `cannot be read (${cause.message}): correct it, or ${BY_HAND}`,
    }))
    const isAmbiguous = roots.has(name) && JSON.stringify(roots.get(name)) !== JSON.stringify(read)
    roots.set(name, isAmbiguous ? { error: 'is in the input twice: remove one' } : read)
  }
  return withoutRivals(roots)
}

/** The config has one root for a mirror, so it cannot tell two TrustRoots of one mirror apart. */
function withoutRivals(roots: Map<string, TrustRoot>): Map<string, TrustRoot> {
  const remotes = [...roots.values()].filter((each) => 'mirror' in each)
  const hasRival = ({ mirror, root }: RemoteRoot) =>
    remotes.some((other) => other.mirror === mirror && other.root?.text !== root?.text)
  const error =
    'has the same mirror as another TrustRoot, but a different root: give both the same root'
  return new Map(
    [...roots].map(([name, each]) => [name, 'mirror' in each && hasRival(each) ? { error } : each]),
  )
}

async function readTrustRoot(value: unknown, name: string): Promise<TrustRoot> {
  const errors = new Diagnostics()
  const spec = specShape(value, ['spec'], errors)
  const [first] = errors.found
  if (first !== undefined) throw new Error(`${formatPath(first.path)}: ${first.message}`)
  const { remote, repository, sigstoreKeys } = spec ?? {}
  if ([remote, repository, sigstoreKeys].filter(Boolean).length !== 1) {
    throw new Error('it needs one of remote, repository and sigstoreKeys')
  }
  if (remote !== undefined) return readRemote(remote, name)
  if (repository === undefined) return { parts: readKeys(sigstoreKeys ?? {}) }
  const parts = await readRepository({
    root: Buffer.from(repository.root ?? '', 'base64'),
    archive: Buffer.from(repository.mirrorFS, 'base64'),
    targets: repository.targets || 'targets',
    trustedRootTarget: repository.trustedRootTarget || TRUSTED_ROOT,
  })
  return { parts }
}

function readRemote(remote: NonNullable<Spec['remote']>, name: string): TrustRoot {
  const target = `${remote.targets || 'targets'}/${remote.trustedRootTarget || TRUSTED_ROOT}`
  if (target !== `targets/${TRUSTED_ROOT}`) {
    return { error: `names ${target}, which countersign trust does not fetch: ${BY_HAND}` }
  }
  // The address is not quoted, since it may hold a password.
  if (!isMirror(remote.mirror)) throw new Error('its mirror is not https://host[/path]')
  const mirror = normalizeMirror(remote.mirror)
  if (mirror === PUBLIC_GOOD) return { mirror }
  const root = Buffer.from(remote.root ?? '', 'base64')
  if (parseRoleState(root, 'root') === undefined) throw new Error('its root is not a TUF root')
  const file = `trust/${encodeURIComponent(name)}.root.json`
  return { mirror, root: { file, text: root.toString() } }
}

function readKeys(keys: NonNullable<Spec['sigstoreKeys']>): RootParts {
  const pem = (base64: string) => Buffer.from(base64, 'base64').toString()
  const toAuthorities = (list: typeof keys.certificateAuthorities = []) =>
    list.map(({ uri, certChain }) => toAuthority(uri, pem(certChain)))
  const toLogs = (list: typeof keys.tLogs = []) =>
    list.map(({ baseURL, publicKey }) => toLog(baseURL, pem(publicKey)))
  try {
    return {
      certificateAuthorities: toAuthorities(keys.certificateAuthorities),
      tlogs: toLogs(keys.tLogs),
      ctlogs: toLogs(keys.ctLogs),
      timestampAuthorities: toAuthorities(keys.timestampAuthorities),
    }
  } catch (cause) {
    throw new Error('a certChain or publicKey is not base64 of PEM', { cause })
  }
}
