import type { DigestCache } from '#cli/common/digest-cache.ts'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import type { DockerCredentials } from '#cli/common/logins/docker-config.ts'
import type { Bytes } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_DOCUMENT_VALUES, MAX_MANIFEST_BYTES } from '#shared/limits/registry.ts'
import { AbsenceCheck } from '#shared/registry/absence.ts'
import { RegistryApi } from '#shared/registry/api.ts'
import { createAuth } from '#shared/registry/auth.ts'
import { Connection } from '#shared/registry/connection.ts'
import { parseJsonObject } from '#shared/registry/json-object.ts'
import { isRefusal } from '#shared/registry/login.ts'
import { readDescriptors } from '#shared/registry/manifest.ts'
import { nextPage } from '#shared/registry/referrers.ts'
import { type Descriptor, formatRepository, type Repository } from '#shared/registry/types.ts'
import { quote } from '#shared/truncate.ts'
import { type ChartHosts, refuseUserinfo, toApiHost } from './hosts.ts'
import { readRegistryLogins } from './logins.ts'
import type { ChartNetwork } from './network.ts'
import { type ChartDownload, type ChartSource, MAX_ARCHIVE_BYTES, once } from './source.ts'
import { isExact } from './versions.ts'

/** Pages of one list of tags. Registries put at least fifty on a page. */
const MAX_TAG_PAGES = 100

/** The layer that `helm push` makes, and the one that it made before Helm 3.7. */
const CHART_LAYERS = ['application/vnd.cncf.helm.chart.content.v1.tar+gzip', 'application/tar+gzip']

/** Charts from OCI registries. */
export class ChartRegistries {
  readonly #hosts: ChartHosts
  readonly #content: DigestCache
  readonly #connection: Connection
  readonly #api: RegistryApi
  readonly #versions = new Map<string, Promise<string[]>>()
  #logins: Promise<DockerCredentials> | undefined

  constructor(env: Io['env'], network: ChartNetwork, content: DigestCache, hosts: ChartHosts) {
    this.#hosts = hosts
    this.#content = content
    const options = { fetch: network.fetch, addresses: hosts, now: Date.now, tokenHosts: {} }
    const auth = createAuth(options)(network.context, async (...asked) => {
      this.#logins ??= readRegistryLogins(env)
      return (await this.#logins).credentials(...asked)
    })
    this.#connection = new Connection(options, auth, network.context)
    this.#api = new RegistryApi(this.#connection, new AbsenceCheck(this.#connection, false))
  }

  /** `layers` are the media types to look for. With none, the first layer is taken, as in Flux. */
  open(url: URL, layers: readonly string[] = CHART_LAYERS): ChartSource {
    const repository = parseRepository(url)
    const explain = (thrown: unknown) => this.#explain(thrown, repository)
    return {
      key: [`oci://${formatRepository(repository)}`, ...layers],
      url: this.#hosts.locate(repository.host),
      listVersions: () =>
        once(this.#versions, repository, () => this.#listVersions(repository).catch(explain)),
      download: (reference) => this.#download(repository, reference, layers).catch(explain),
      readCached: async (digest) => {
        const manifest = await this.#content.read(digest)
        return manifest && this.#content.read(findLayer(manifest, layers).digest)
      },
    }
  }

  /** Downloads what an index links to, with or without a tag or a digest. */
  pull(link: URL, version: string): Promise<ChartDownload> {
    const [name = '', digest] = link.pathname.split('@')
    const [pathname = '', tag = version] = name.split(':')
    return this.open(Object.assign(new URL(link), { pathname })).download(digest ?? tag)
  }

  async #download(
    repository: Repository,
    reference: string,
    layers: readonly string[],
  ): Promise<ChartDownload> {
    // A tag cannot hold the `+` of a version.
    const manifest = await this.#api.manifest(repository, reference.replaceAll('+', '_'))
    if (manifest === undefined)
      throw badInput(`${formatRepository(repository)} has no version ${quote(reference, 100)}`)
    const layer = findLayer(manifest.bytes, layers)
    // The cache is not asked: a manifest could name the digest of another host's private chart.
    const archive = await this.#api.blob(repository, layer, MAX_ARCHIVE_BYTES)
    const { digest } = manifest.descriptor
    await this.#content.write(layer.digest, archive)
    await this.#content.write(digest, manifest.bytes)
    return { digest, archive }
  }

  async #listVersions(repository: Repository): Promise<string[]> {
    const what = `the list of tags of ${formatRepository(repository)}`
    const pages: string[][] = []
    let url = this.#connection.urlOf(repository, 'tags/list?n=1000')
    while (pages.length < MAX_TAG_PAGES) {
      const response = await this.#connection.get(repository, { url, maxBytes: MAX_MANIFEST_BYTES })
      if (response.status !== 200)
        throw badInput(`${what} answered ${response.status}: check the chart's URL and name`)
      const { tags } = parseJsonObject(response.body, what, MAX_DOCUMENT_VALUES)
      const names = Array.isArray(tags) ? tags.filter((tag) => typeof tag === 'string') : []
      pages.push(names.map((tag) => tag.replaceAll('_', '+')).filter(isExact))
      const next = nextPage(response.headers.get('link'), url)
      if (next === undefined) return pages.flat()
      // The login is sent along, so not even a listed host will do.
      if (next.origin !== url.origin)
        throw badInput(`${what} continues on another host: name an exact version`)
      url = next
    }
    throw badInput(`${what} has more than ${MAX_TAG_PAGES} pages: name an exact version`)
  }

  /** The registry client's own advice is about `countersign.yaml`, which has no say here. */
  async #explain(thrown: unknown, { host }: Repository): Promise<never> {
    if (thrown instanceof AdmissionError && thrown.reason === 'untrusted-token-service') {
      throw badInput(
        `${host} asks for your login to be sent to a token service on an unrelated host, and the scan does not send it there; to pull a public chart, log out of the registry`,
      )
    }
    if (!isRefusal(thrown)) throw thrown
    const { notes = [] } = (await this.#logins) ?? {}
    const advice = `check the chart's name, or try helm registry login ${host}`
    throw badInput([thrown.message, advice, ...notes].join('; '))
  }
}

function parseRepository(url: URL): Repository {
  refuseUserinfo(url)
  const repository = url.pathname.split('/').filter(Boolean).join('/')
  if (
    !URL.canParse(`https://${url.host}`) ||
    !/^[a-z\d][a-z\d._/-]*$/.test(repository + url.search + url.hash)
  )
    throw badInput('the URL is not oci://HOST/PATH, in lower case and without a tag')
  return { host: toApiHost(url.host.toLowerCase()), repository }
}

/** A descriptor's `urls` are never read, so a layer comes from the registry alone. */
function findLayer(manifest: Bytes, types: readonly string[]): Descriptor {
  const { layers = [] } = parseJsonObject(manifest, 'the manifest')
  const descriptors = readDescriptors({ manifests: layers })
  // Passing over a layer could render another chart than the one that is installed.
  if (Array.isArray(layers) && descriptors.length < layers.length)
    throw badInput('a layer lacks a media type, a size or a sha256 digest')
  const layer = descriptors.find(({ mediaType }) => types.length === 0 || types.includes(mediaType))
  if (layer !== undefined) return layer
  const ofType = types[0] === undefined ? '' : ` of the type ${quote(types[0], 100)}`
  throw badInput(`the artifact is not a chart: it has no layer${ofType}`)
}
