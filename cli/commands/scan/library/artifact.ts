import path from 'node:path'
import { createRecordedFetch } from '#cli/commands/scan/project/recorded.ts'
import { getCacheFolder } from '#cli/common/cache-folder.ts'
import { DigestCache } from '#cli/common/digest-cache.ts'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { type LibraryContents, namesRegistry, TOO_LARGE } from '#cli/common/library/source.ts'
import { readDockerCredentials } from '#cli/common/logins/docker-config.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import type { Bytes } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { parseReference } from '#shared/image/reference.ts'
import type { ImageReference } from '#shared/image/types.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { parseJsonObject } from '#shared/registry/json-object.ts'
import { readDescriptors } from '#shared/registry/manifest.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import type { Descriptor, RegistrySession } from '#shared/registry/types.ts'
import type { ScanProjectOptions } from '../options.ts'
import { unpackLayers } from './layers.ts'

/** The timeout of one request, in milliseconds: enough for the largest layer on a slow link. */
const LIBRARY_CALL_TIMEOUT_MS = 30_000

/** The most layers in a library. `kyverno oci push` makes one per policy, and each is a request. */
const MAX_LIBRARY_LAYERS = 1000

const LOOPBACK = /^(localhost|127\.0\.0\.1)(:\d+)?$/

/** Downloads a library, and checks its manifest and layers against their digests. Throws AdmissionError. */
export async function pullLibrary(
  io: Io,
  text: string,
  { registry, verifyImages }: Pick<ScanProjectOptions, 'registry' | 'verifyImages'>,
): Promise<LibraryContents> {
  if (!namesRegistry(text)) throw badInput('the reference must start with the host of its registry')
  const reference = parseReference(text)
  const { host } = toRepository(reference)
  let notes: readonly string[] = []
  const client = createRegistryClient({
    fetch:
      registry === undefined
        ? nodeFetch
        : await createRecordedFetch(registry, verifyImages ? nodeFetch : undefined),
    now: Date.now,
    async credentials(...asked) {
      const dockerConfig = await readDockerCredentials(io.env)
      notes = dockerConfig.notes
      return dockerConfig.credentials(...asked)
    },
    // This host is trusted because the user named it, unlike the hosts in a manifest.
    allowedHosts: [host],
    plainHttpHosts: LOOPBACK.test(host) ? [host] : [],
    callTimeoutMs: LIBRARY_CALL_TIMEOUT_MS,
  })
  const done = new AbortController()
  const session = client.session(AbortSignal.any([io.signal, done.signal]))
  try {
    // The cache is bypassed, because a recording must be complete by itself.
    return await pull(reference, session, registry === undefined ? io.env : {})
  } catch (thrown) {
    const isRefused = thrown instanceof AdmissionError && thrown.code === 'REGISTRY_UNAUTHORIZED'
    throw isRefused
      ? badInput([thrown.message, `try docker login ${host}`, ...notes].join('; '))
      : thrown
  } finally {
    done.abort()
  }
}

async function pull(
  reference: ImageReference,
  session: RegistrySession,
  env: Io['env'],
): Promise<LibraryContents> {
  const { digest, text } = reference
  if (digest === undefined) throw await unpinned(reference, session)
  const repository = toRepository(reference)
  const base = getCacheFolder(env)
  const cache = new DigestCache(base && path.join(base, 'libraries'), MAX_LIBRARY_BYTES)
  const manifest = await cache.readThrough(digest, async () => {
    const found = await session.manifest(repository, digest)
    if (found === undefined) throw badInput('the registry has no such artifact')
    return found.bytes
  })
  const layers = await Promise.all(
    getLayers(manifest).map(async (descriptor) => ({
      descriptor,
      bytes: await cache.readThrough(descriptor.digest, () =>
        session.blob(repository, descriptor, MAX_LIBRARY_BYTES),
      ),
    })),
  )
  return unpackLayers(layers, `oci://${text.replace(/(@sha256:.{12}).+/, '$1')}`)
}

async function unpinned(
  reference: ImageReference,
  session: RegistrySession,
): Promise<AdmissionError> {
  const advice = await session.resolve(reference).then(
    ({ descriptor }) => `use --library oci://${reference.text}@${descriptor.digest}`,
    (thrown: Error) => `add @sha256:… (it could not be looked up: ${thrown.message})`,
  )
  return badInput(`a tag can move, so a library needs a digest: ${advice}`)
}

function getLayers(manifest: Bytes): readonly Descriptor[] {
  const { layers } = parseJsonObject(manifest, 'the manifest')
  if (!Array.isArray(layers))
    throw badInput('this is an index; use the digest of one of its manifests')
  if (layers.length > MAX_LIBRARY_LAYERS)
    throw badInput(`a library may have at most ${MAX_LIBRARY_LAYERS} layers`)
  const descriptors = readDescriptors({ manifests: layers })
  if (descriptors.length < layers.length)
    throw badInput('a layer lacks a media type, a size or a sha256 digest')
  if (descriptors.reduce((sum, { size }) => sum + size, 0) > MAX_LIBRARY_BYTES)
    throw badInput(TOO_LARGE)
  return descriptors
}
