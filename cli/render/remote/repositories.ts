import type { DigestCache } from '#cli/common/digest-cache.ts'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { assertDigest, type Bytes, sha256Digest } from '#shared/bytes.ts'
import type { GuardedRequest } from '#shared/http/fetch.ts'
import { MIB } from '#shared/limits/units.ts'
import { quote, truncate } from '#shared/truncate.ts'
import { readRepositoryLogin, toFolderUrl } from './logins.ts'
import type { ChartNetwork } from './network.ts'
import type { ChartRegistries } from './registries.ts'
import { type IndexEntry, RepositoryIndex } from './repository-index.ts'
import { type ChartSource, MAX_ARCHIVE_BYTES, once } from './source.ts'

/** An index, bytes. Flux stops at 50 MiB, and Bitnami's has half of that. */
const MAX_INDEX_BYTES = 64 * MIB

/** Offered gzip, some servers label a .tgz as encoded, and it would arrive unpacked. */
const ARCHIVE_REQUEST = { maxBytes: MAX_ARCHIVE_BYTES, headers: { 'accept-encoding': 'identity' } }

/** Charts from Helm repositories, which list them in an `index.yaml`. */
export class ChartRepositories {
  readonly #env: Io['env']
  readonly #network: ChartNetwork
  readonly #content: DigestCache
  readonly #registries: ChartRegistries
  readonly #indexes = new Map<string, Promise<RepositoryIndex>>()

  constructor(
    env: Io['env'],
    network: ChartNetwork,
    content: DigestCache,
    registries: ChartRegistries,
  ) {
    this.#env = env
    this.#network = network
    this.#content = content
    this.#registries = registries
  }

  open(written: URL, name: string): ChartSource {
    const url = toFolderUrl(written)
    return {
      key: [url.href, name],
      url,
      listVersions: async () => (await this.#list(url, name)).map(({ version }) => version),
      download: async (version) => {
        const entry = (await this.#list(url, name)).find((each) => each.version === version)
        if (entry === undefined) throw badInput(`there is no version ${quote(version, 100)}`)
        const archive = await this.#download(url, entry)
        const digest = await sha256Digest(archive)
        await this.#content.write(digest, archive)
        return { digest, archive }
      },
      readCached: (digest) => this.#content.read(digest),
    }
  }

  async #list(repository: URL, name: string): Promise<IndexEntry[]> {
    const url = resolveLink('index.yaml', repository)
    const index = await once(this.#indexes, url, async () => {
      return new RepositoryIndex(
        await this.#get({ url, maxBytes: MAX_INDEX_BYTES }, repository),
        describe(url),
      )
    })
    const entries = index.list(name)
    if (entries.length === 0) throw badInput(`${describe(url)} has no chart ${quote(name, 100)}`)
    return entries
  }

  async #download(repository: URL, { urls, version, digest }: IndexEntry): Promise<Bytes> {
    const url = resolveLink(urls[0], repository)
    const stated = digest ? `sha256:${digest.toLowerCase().replace(/^sha256:/, '')}` : undefined
    // Bitnami's index leads to its registry.
    const pulled = url.protocol === 'oci:' ? await this.#registries.pull(url, version) : undefined
    const archive = pulled?.archive ?? (await this.#get({ url, ...ARCHIVE_REQUEST }, repository))
    if (stated !== undefined && stated !== pulled?.digest)
      await assertDigest(archive, stated, `${describe(url)} is not what the index lists`)
    // Without a digest, a proxy's login page would be cached as this version for good.
    if (archive[0] !== 0x1f || archive[1] !== 0x8b)
      throw badInput(`${describe(url)} is not a chart archive`)
    return archive
  }

  async #get(request: GuardedRequest, repository: URL): Promise<Bytes> {
    const { fetch, context } = this.#network
    const isOwn = request.url.origin === repository.origin
    const authorization = isOwn ? await readRepositoryLogin(this.#env, repository) : undefined
    const response = await fetch({ ...request, authorization }, context)
    const { status } = response
    if (status === 200) return response.body
    const login =
      response.url.origin === repository.origin
        ? 'log in with helm repo add --username'
        : `a login for ${repository.host} is not sent to other hosts`
    const advice = status === 401 || status === 403 ? login : "check the repository's URL"
    throw badInput(`${describe(response.url)} answered ${status}: ${advice}`)
  }
}

/** As in Helm, a relative link keeps the query of the repository's URL. */
function resolveLink(link: string, repository: URL): URL {
  if (!URL.canParse(link, repository.href)) throw badInput('the index has an invalid URL for it')
  const url = new URL(link, repository)
  if (!URL.canParse(link) && url.origin === repository.origin) url.search ||= repository.search
  return url
}

/** A query may hold a token, so it is left out. */
function describe({ host, pathname }: URL): string {
  return truncate(host + pathname, 300)
}
