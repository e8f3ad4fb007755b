import path from 'node:path'
import pLimit from 'p-limit'
import { badInput } from '#cli/common/errors.ts'
import { findRepository } from '#cli/common/gitops/repository.ts'
import type { Io } from '#cli/common/io.ts'
import { isDigest } from '#shared/bytes.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import { type AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { MAX_CONCURRENT_CALLS } from '#shared/limits/registry.ts'
import { quote } from '#shared/truncate.ts'
import { ChartCache } from './cache.ts'
import { ChartHosts, isHttp, refuseUserinfo, toEntry } from './hosts.ts'
import { createChartNetwork } from './network.ts'
import { ChartRegistries } from './registries.ts'
import { ChartRepositories } from './repositories.ts'
import { type ChartDownload, type ChartSource, once } from './source.ts'
import { chooseVersion, isExact } from './versions.ts'

/** Charts that one scan asks hosts for. Large GitOps repositories have about two hundred. */
const MAX_FETCHED_CHARTS = 1000

/** A URL, name, version or filter, characters. */
const MAX_FIELD_CHARS = 2048

export type RemoteChart =
  | {
      type: 'repository'
      /** `http(s)://` with an `index.yaml`, or `oci://`, to which the name is appended. */
      url: string
      name: string
      /** Exact, a range, or empty for the newest. */
      version: string
    }
  | {
      /** Flux's OCIRepository. A digest wins over `semver`, and that over a tag. */
      type: 'artifact'
      url: string
      tag?: string | undefined
      digest?: string | undefined
      semver?: string | undefined
      semverFilter?: string | undefined
      mediaType?: string | undefined
    }

export type FetchedChart =
  /** A .tgz. The version of an artifact is its tag or digest. */
  | { archive: Uint8Array; version: string; notice?: string }
  /** The value for `--chart-host`. The chart is not cached, and nothing was called. */
  | { unlistedHost: string }
  | { failure: string }

/** A version, tag or digest as its source knows it, or what is looked up in the list of versions. */
type Wanted = { reference: string } | { range: string; filter: string }

type Found = ChartDownload & { version: string }

/** The remote charts of one scan. See docs/guides/scan-repository.md#fetch-remote-charts. */
export class ChartStore {
  readonly #hosts: ChartHosts
  readonly #cache: ChartCache
  readonly #registries: ChartRegistries
  readonly #repositories: ChartRepositories
  readonly #limit = pLimit(MAX_CONCURRENT_CALLS)
  readonly #results = new Map<string, Promise<FetchedChart>>()
  readonly #downloads = new Map<string, Promise<Found>>()
  readonly #cached = new Map<string, ReturnType<ChartSource['readCached']>>()
  #fetched = 0

  /** `checkouts` are the real paths of the scanned repositories, in which no cache is trusted. */
  constructor(
    io: Io,
    hosts: readonly string[],
    checkouts: readonly string[] = [findRepository(path.resolve())],
  ) {
    this.#hosts = new ChartHosts(hosts)
    this.#cache = new ChartCache(io.env, checkouts)
    const { content, distrustedFolder } = this.#cache
    const network = createChartNetwork(this.#hosts, io.signal)
    this.#registries = new ChartRegistries(io.env, network, content, this.#hosts)
    this.#repositories = new ChartRepositories(io.env, network, content, this.#registries)
    if (distrustedFolder !== undefined && hosts.length > 0) {
      io.err(
        `countersign scan: charts are not cached, because ${distrustedFolder} is inside the scanned repository; set XDG_CACHE_HOME to a folder outside it\n`,
      )
    }
  }

  /** The values for `--chart-host` that the charts so far have lacked. */
  get unlistedHosts(): string[] {
    return [...this.#hosts.unlisted].sort()
  }

  /** Never rejects. */
  async get(chart: RemoteChart): Promise<FetchedChart> {
    try {
      const [source, wanted] = [this.#open(chart), toWanted(chart)]
      const find = () => this.#limit(() => this.#find(source, wanted))
      return await once(this.#results, [source.key, wanted], find)
    } catch (thrown) {
      return { failure: describeFailure(toAdmissionError(thrown, 'fetching the chart')) }
    }
  }

  #open(chart: RemoteChart): ChartSource {
    if (Object.values(chart).some((field = '') => field.length > MAX_FIELD_CHARS))
      throw badInput(`its URL, name or version has more than ${MAX_FIELD_CHARS} characters`)
    // The URL is not quoted, as it may hold a password.
    if (!URL.canParse(chart.url)) throw badInput("the repository's URL is not valid")
    const url = new URL(chart.url)
    refuseUserinfo(url)
    if (chart.type === 'artifact') {
      if (url.protocol !== 'oci:') throw badInput("an OCIRepository's URL must start with oci://")
      return this.#registries.open(url, chart.mediaType ? [chart.mediaType] : [])
    }
    if (isHttp(url)) return this.#repositories.open(url, chart.name)
    if (url.protocol !== 'oci:')
      throw badInput('charts are fetched only from https://, http:// and oci:// URLs')
    url.pathname += `/${chart.name}`
    return this.#registries.open(url)
  }

  async #find(source: ChartSource, wanted: Wanted): Promise<FetchedChart> {
    const asked = 'range' in wanted ? wanted.range : wanted.reference
    const cached = await this.#recall(source, wanted)
    if (cached && isFixed(asked)) return { archive: cached.archive, version: cached.version }
    const fallBack = ({ archive, version }: Found, why: string) => {
      const what = version === asked ? 'the cached chart' : `the cached version ${version}`
      const notice = `${what} was used for ${quote(asked, 100)} and may be out of date: ${why}`
      return { archive, version, notice }
    }
    if (!this.#hosts.has(source.url)) {
      const host = toEntry(source.url)
      if (cached) return fallBack(cached, `add --chart-host ${host} to check`)
      this.#hosts.unlisted.add(host)
      return { unlistedHost: host }
    }
    try {
      const { archive, version } = await this.#fetch(source, wanted)
      return { archive, version }
    } catch (thrown) {
      const error = toAdmissionError(thrown, 'fetching the chart')
      if (cached && isOutage(error)) return fallBack(cached, describeFailure(error))
      throw error
    }
  }

  async #recall(source: ChartSource, wanted: Wanted): Promise<Found | undefined> {
    const answer = await this.#cache.recall([source.key, wanted])
    if (answer === undefined) {
      // A range may have led to this version before.
      const isVersion = 'range' in wanted && wanted.filter === '' && isExact(wanted.range)
      return isVersion ? this.#recall(source, { reference: wanted.range }) : undefined
    }
    const isPinned = 'reference' in wanted && isDigest(wanted.reference)
    const digest = isPinned ? wanted.reference : answer.digest
    const archive = await once(this.#cached, [source.key, digest], () => source.readCached(digest))
    return archive && { archive, digest, version: answer.version }
  }

  async #fetch(source: ChartSource, wanted: Wanted): Promise<Found> {
    if (++this.#fetched > MAX_FETCHED_CHARTS)
      throw badInput(
        `a scan fetches at most ${MAX_FETCHED_CHARTS} charts: scan fewer folders at once`,
      )
    if ('reference' in wanted) return this.#download(source, wanted.reference)
    const passes = compileFilter(wanted.filter)
    const version = chooseVersion((await source.listVersions()).filter(passes), wanted.range)
    if (version === undefined)
      throw badInput(
        `${source.url.host} has no version of it that matches ${quote(wanted.range, 100)}`,
      )
    const found = await this.#download(source, version)
    await this.#cache.remember([source.key, wanted], found)
    return found
  }

  #download(source: ChartSource, reference: string): Promise<Found> {
    const question = [source.key, { reference }]
    return once(this.#downloads, question, async () => {
      const cached = isFixed(reference) && (await this.#recall(source, { reference }))
      if (cached) return cached
      const found = { ...(await source.download(reference)), version: reference }
      await this.#cache.remember(question, found)
      return found
    })
  }
}

function toWanted(chart: RemoteChart): Wanted {
  if (chart.type === 'repository') {
    const version = chart.version.trim()
    // Flux looks `v1.2.3` up in the list, where it may be `1.2.3`.
    const isTag = /^oci:/i.test(chart.url) && isFixed(version) && !version.startsWith('v')
    return isTag ? { reference: version } : { range: version || '*', filter: '' }
  }
  if (!chart.digest && chart.semver)
    return { range: chart.semver, filter: chart.semverFilter ?? '' }
  // Renovate pins a tag as `1.2.3@sha256:…`.
  const digest = chart.digest || chart.tag?.split('@')[1]
  if (digest !== undefined && !isDigest(digest))
    throw badInput(`${quote(digest, 100)} is not a sha256 digest`)
  const tag = chart.tag || 'latest'
  const version = tag.replace('_', '+')
  return { reference: digest ?? (isExact(version) ? version : tag) }
}

/** A published version is taken never to change. */
function isFixed(text: string): boolean {
  return isDigest(text) || isExact(text)
}

function compileFilter(pattern: string): (version: string) => boolean {
  try {
    const regex = compileRegex(pattern)
    // Flux filters the tags as the registry spells them.
    return (version) => regex.test(version.replace('+', '_'))
  } catch {
    throw badInput(`semverFilter ${quote(pattern, 100)} is not a valid regular expression`)
  }
}

/** A host that says no has answered, and an older answer must not hide that. */
function isOutage({ code, status = 500 }: AdmissionError): boolean {
  return code === 'REGISTRY_THROTTLED' || (code === 'REGISTRY_UNREACHABLE' && status >= 500)
}

function describeFailure({ networkCode, host, message }: AdmissionError): string {
  if (networkCode !== 'EPROTO') return message
  return `the TLS handshake with ${host} failed: if the host has no TLS, use --chart-host http://${host}, which sends any login unencrypted`
}
