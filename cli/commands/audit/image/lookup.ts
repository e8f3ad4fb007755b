import pLimit from 'p-limit'
import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import { isDigest } from '#shared/bytes.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { isReference, parseReference } from '#shared/image/reference.ts'
import { fieldAt, objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BLOB_BYTES } from '#shared/limits/registry.ts'
import { toRepositoryName } from '#shared/policy/analysis/other-names.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { getMember, parseJsonObject } from '#shared/registry/json-object.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { type Login, listRunnable, TagLookup } from '#shared/tools/fleet/audit/tags.ts'

/** How many questions are asked at once, to hide latency without flooding a registry. */
const CONCURRENT_LOOKUPS = 8

const IMAGE_CONFIG_TYPES = [
  'application/vnd.oci.image.config.v1+json',
  'application/vnd.docker.container.image.v1+json',
]

/** The digests of `{}` and of no bytes. Some tools give an artifact's empty config an image's type. */
const EMPTY_CONFIGS = [
  'sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a',
  'sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
]

export type Answer<T> =
  | { found: T; error?: undefined; isAbsent?: undefined }
  | {
      found?: undefined
      error: string
      /** The registry has said that it lacks the tag or digest. */
      isAbsent?: boolean
    }

/** An index has entries, and an image has a config. An artifact has neither. */
export interface Content {
  entries: readonly { digest: string; isIndex: boolean }[]
  config: Descriptor | undefined
  layerCount: number
}

/** What the search compares of an image's config. */
export interface ImageConfig {
  /** The digests of the unpacked layers, in their order. */
  layers: readonly string[]
  /** The entrypoint, the command, the environment and the user, as one text. */
  process: string
}

export type Lookup = Awaited<ReturnType<typeof createLookup>>

/** Asks the registries each question once. Its functions never throw. */
export async function createLookup(
  policies: readonly CompiledPolicy[],
  live: Live,
  signal: AbortSignal,
) {
  const tags = new TagLookup(live, signal)
  const limit = pLimit(CONCURRENT_LOOKUPS)
  const withLogins = await prepareImagePolicies(policies.filter(({ credentials }) => credentials))

  /** Tries the logins of the policies that match the image, and then the default one. */
  async function tryLogins<T>(image: string, ask: (login: Login) => Promise<T>) {
    const matching = withLogins.filter((each) => matchesName(each, image))
    const errors: AdmissionError[] = []
    for (const login of [...matching.map(({ policy }) => policy), {}]) {
      try {
        return { found: await ask(login) }
      } catch (thrown) {
        errors.push(toAdmissionError(thrown, `reading ${image}`))
      }
    }
    const isAbsent = errors.some((each) => provesAbsence(each, image))
    return { error: errors[0]?.message ?? '', isAbsent }
  }

  function askOnce<T, More extends unknown[] = []>(
    ask: (image: string, login: Login, ...more: More) => Promise<T>,
  ) {
    const answers = new Map<string, Promise<Answer<T>>>()
    return (image: string, ...more: More): Promise<Answer<T>> =>
      answers.getOrInsertComputed(image, () =>
        limit(() => tryLogins(image, (as) => ask(image, as, ...more))),
      )
  }

  return {
    /** The digests of a tag. A mirror may have another one than the origin. */
    resolve: askOnce(async (image, login) => {
      const written = await tags.resolve(image, login, 'write')
      if (!tags.hasMirrors) return [written]
      return [...new Set([written, await tags.resolve(image, login, 'pin')])]
    }),
    /** Takes an image with a digest. */
    read: askOnce(async (image, login): Promise<Content> => {
      const reference = parseReference(image)
      const { digest = '' } = reference
      const manifest = await tags.open(login).manifest(toRepository(reference), digest)
      if (manifest === undefined)
        throw new AdmissionError('REGISTRY_NOT_FOUND', 'the registry does not have it')
      const entries = listRunnable(manifest)
      if (!entries.every((each) => isDigest(each.digest)))
        throw new AdmissionError('REGISTRY_INCOMPLETE', 'it has an entry without a SHA-256 digest')
      const layerCount = getList(manifest.json, 'layers').length
      return { entries, config: getImageConfig(manifest.json), layerCount }
    }),
    /** Takes an image with the digest of its manifest, and the config that `read` has found there. */
    readConfig: askOnce<ImageConfig, [Descriptor]>(async (image, login, config) => {
      const repository = toRepository(parseReference(image))
      const bytes = await tags.open(login).blob(repository, config, MAX_BLOB_BYTES)
      const json = parseJsonObject(bytes, `config ${config.digest}`)
      const settings = getMember(json, 'config')
      const process = ['Entrypoint', 'Cmd', 'Env'].map((name) => getList(settings, name))
      const layers = getList(getMember(json, 'rootfs'), 'diff_ids').map(String)
      // A release that only stops running as root has the same layers, and a block must spare it.
      const user = getMember(Object(settings), 'User') ?? ''
      return { layers, process: JSON.stringify([...process, user]) }
    }),
  }
}

/** A runtime takes the names in a manifest and a config in any case, so the search must too. */
function getList(holder: unknown, name: string): unknown[] {
  const value = getMember(Object(holder), name)
  return Array.isArray(value) ? value : []
}

/**
 * Docker Hub answers 401 for a repository that does not exist. All of `library/` is public, so
 * there it means a local name, such as `app:dev`.
 */
function provesAbsence({ code }: AdmissionError, image: string): boolean {
  if (code !== 'REGISTRY_UNAUTHORIZED') return code === 'REGISTRY_NOT_FOUND'
  return isReference(image) && toRepositoryName(image).startsWith('docker.io/library/')
}

/** Unrelated artifacts share their configs, so only the config of an image says what it holds. */
function getImageConfig(manifest: JsonObject): Descriptor | undefined {
  const config = objectAt(manifest, 'config')
  const [digest, mediaType] = [stringAt(config, 'digest'), stringAt(config, 'mediaType')]
  const isImage = IMAGE_CONFIG_TYPES.includes(mediaType) && !EMPTY_CONFIGS.includes(digest)
  const size = Number(fieldAt(config, 'size'))
  return isImage && isDigest(digest) ? { mediaType, digest, size } : undefined
}
