import type { ImageFilter } from '#cli/common/image-filter.ts'
import { isPinned, pinnedDigest, withoutDigest } from '#shared/image/pin.ts'
import { isReference } from '#shared/image/reference.ts'
import { listNames, toRepositoryName } from '#shared/policy/analysis/other-names.ts'
import type { RegistryCopy } from '#shared/registry/copies.ts'
import { grouped, groupsOf } from '#shared/tools/grouped.ts'
import { describeImported, describeTag, isOnlyOnNode, listDoubts } from './doubts.ts'
import { type ComparedLayers, compareLayers } from './layers.ts'
import type { Answer, Lookup } from './lookup.ts'
import { Manifests } from './manifests.ts'
import type { DerivedImage, FoundDigest, Gap, UseState } from './report.ts'
import type { Use } from './uses.ts'

/** How a use has the image that is searched for. */
export interface Hit {
  state: UseState
  digest: string | undefined
}

export interface Found {
  digests: FoundDigest[]
  repositories: string[]
  hits: Map<Use, Hit>
  derived: DerivedImage[]
  /** The uses of `derived`, which a block does not stop. */
  derivedHits: Map<Use, Hit>
  gaps: Gap[]
  /** The tags and globs that stand for no known digest. */
  withoutDigests: string[]
}

/** Finds the digests that the filters mean, and the uses that have one of them. */
export async function searchUses(
  filters: readonly ImageFilter[],
  uses: readonly Use[],
  copies: readonly RegistryCopy[],
  lookup: Lookup,
): Promise<Found> {
  const groups = groupsOf(uses, ({ state, image, digest, reported, configDigest, isImported }) =>
    JSON.stringify([state, image, digest, reported, configDigest, isImported]),
  )
  const distinct = groups.map(([first]) => first)
  const found = await new Search(distinct, copies, lookup).run(filters)
  for (const hits of [found.hits, found.derivedHits])
    for (const same of groups) {
      const hit = hits.get(same[0])
      if (hit) for (const use of same) hits.set(use, hit)
    }
  return found
}

/** The digests of the spec and of the status. They differ if a node has the content twice. */
function listOwnDigests({ digest, reported }: Use): string[] {
  return [digest, ...reported.map(pinnedDigest)].filter((each) => each !== undefined)
}

class Search {
  readonly #uses: readonly Use[]
  readonly #copies: readonly RegistryCopy[]
  readonly #lookup: Lookup
  readonly #digests = new Map<string, FoundDigest>()
  readonly #manifests: Manifests
  readonly #tags = new Map<string, Answer<string[]>>()
  /** The digest of each sought image, by the digest of its config. */
  readonly #byConfig = new Map<string, string>()
  #layers: ComparedLayers = { matches: new Map(), errors: new Map() }
  readonly #gaps: Gap[] = []
  readonly #withoutDigests: string[] = []

  constructor(uses: readonly Use[], copies: readonly RegistryCopy[], lookup: Lookup) {
    this.#uses = uses
    this.#copies = copies
    this.#lookup = lookup
    this.#manifests = new Manifests(copies, lookup)
  }

  async run(filters: readonly ImageFilter[]): Promise<Found> {
    const given = filters.flatMap(({ reference }) => reference?.text ?? [])
    for (const image of given) this.#manifests.see(pinnedDigest(image), image)
    for (const { digest, image, reported } of this.#uses) {
      this.#manifests.see(digest, image)
      for (const name of reported) this.#manifests.see(pinnedDigest(name), name)
    }
    await this.#resolve(given)
    const named = await this.#addNamed(filters)
    // Without a digest there is nothing that another name could stand for.
    if (this.#digests.size > 0) {
      const images = this.#uses.map(({ image }) => image)
      await this.#resolve(images)
      await this.#manifests.readAll(this.#digests.keys(), images)
      await this.#addPlatforms(filters)
      await this.#addSameConfigs()
      await this.#addSameLayers()
      this.#addIndexes()
    }
    const { hits, others } = this.#match(this.#digests, this.#byConfig, named)
    const { derived, derivedHits } = this.#findDerived(hits)
    const names = [
      ...given,
      ...[...hits.keys()].map(({ image }) => image),
      ...[...this.#digests.keys()].flatMap((digest) => this.#manifests.listSeen(digest)),
    ]
    const repositories = [...new Set(names.filter(isReference).map(toRepositoryName))].sort()
    const digests = [...this.#digests.values()]
    const known = { digests: this.#digests, manifests: this.#manifests, tags: this.#tags }
    const { errors: unreadConfigs } = this.#layers
    const doubts =
      digests.length > 0 ? listDoubts(others, { ...known, repositories, unreadConfigs }) : []
    const gaps = [...this.#gaps, ...doubts]
    const withoutDigests = this.#withoutDigests
    return { digests, repositories, hits, derived, derivedHits, gaps, withoutDigests }
  }

  #add(digest: string, relation: FoundDigest['relation'], of: string): void {
    if (!this.#digests.has(digest)) this.#digests.set(digest, { digest, relation, of })
  }

  #listNames(image: string): string[] {
    return isReference(image) ? listNames(image, this.#copies) : [image]
  }

  #getTagged(image: string): string[] {
    return this.#tags.get(image)?.found ?? []
  }

  async #resolve(images: readonly string[]): Promise<void> {
    const tags = images.filter((image) => !isPinned(image))
    await Promise.all(tags.map(async (tag) => this.#tags.set(tag, await this.#lookup.resolve(tag))))
    for (const tag of tags)
      for (const digest of this.#getTagged(tag)) this.#manifests.see(digest, tag)
  }

  /** Adds the digests that the filters name. Returns the uses that a tag or a glob matches. */
  async #addNamed(filters: readonly ImageFilter[]): Promise<Set<Use>> {
    const named = new Set<Use>()
    for (const { text, digest, reference, matches } of filters) {
      if (digest !== undefined) {
        this.#add(digest, 'named', text)
        continue
      }
      const isNamed = (name: string, running?: string) =>
        this.#listNames(name).some((each) => matches(each, running))
      const uses = this.#uses.filter((use) =>
        [use.image, ...use.reported].some((name) => isNamed(name, use.digest)),
      )
      // A Pod that matches only by its status has a tag that may point to something else by now.
      const written = uses.map(({ image }) => image).filter((image) => isNamed(image))
      const tags = [...(reference ? [text] : []), ...written]
      await this.#resolve(tags)
      for (const message of tags.flatMap((tag) => describeTag(tag, this.#tags)))
        this.#gaps.push({ message })
      const digests = [
        ...tags.flatMap((tag) => this.#getTagged(tag)),
        ...uses.flatMap((use) => use.digest ?? []),
      ]
      if (digests.length === 0) this.#withoutDigests.push(text)
      for (const each of digests) this.#add(each, 'named', text)
      for (const use of uses) named.add(use)
    }
    return named
  }

  async #addPlatforms(filters: readonly ImageFilter[]): Promise<void> {
    const named = [...this.#digests.keys()]
    await this.#manifests.readConfigs(named)
    for (const digest of named) {
      const { found, error } = this.#manifests.held.get(digest) ?? {}
      if (found === undefined) {
        const message = `${digest} could not be read, so its platforms are not known: ${error}`
        const isGiven = filters.some((each) => each.digest === digest)
        const imported = this.#uses.find(
          (use) => use.digest === digest && isOnlyOnNode(use, this.#manifests),
        )
        this.#gaps.push(imported && !isGiven ? describeImported(imported) : { message })
        continue
      }
      for (const each of found.digests) this.#add(each, 'platform', digest)
      const configs = this.#manifests.configs.get(digest)
      for (const each of configs?.platforms ?? [])
        this.#byConfig.getOrInsert(each.config.digest, each.digest)
      if (configs?.error)
        this.#gaps.push({
          message: `a platform of ${digest} could not be read, so its copies are not known: ${configs.error}`,
        })
    }
  }

  /** To a runtime, an image is its config. `docker push` keeps the config, and writes another manifest. */
  async #addSameConfigs(): Promise<void> {
    if (this.#byConfig.size === 0) return
    const all = [...this.#manifests.held.keys()].sort()
    await this.#manifests.readConfigs(all)
    for (const { digest, config } of this.#manifests.listPlatforms(all)) {
      const original = this.#byConfig.get(config.digest)
      if (original !== undefined) this.#add(digest, 'config', original)
    }
  }

  /** An import that adds a label writes another config, and runs the same files in the same way. */
  async #addSameLayers(): Promise<void> {
    const all = this.#manifests.listPlatforms([...this.#manifests.held.keys()].sort())
    const sought = all.filter(({ digest, config }) => this.#byConfig.get(config.digest) === digest)
    const others = all.filter(({ digest }) => !this.#digests.has(digest))
    this.#layers = await compareLayers(sought, others, this.#lookup)
    for (const { digest } of sought) {
      const error = this.#layers.errors.get(digest)
      if (error === undefined) continue
      const message = `the config of ${digest} could not be read, so the images with its layers are not known: ${error}`
      this.#gaps.push({ message })
    }
    for (const { digest, config, of, isCopy } of this.#layers.matches.values()) {
      if (!isCopy) continue
      this.#add(digest, 'layers', of)
      this.#byConfig.getOrInsert(config.digest, digest)
    }
  }

  /** Lists each derived image by the digest that the clusters have, which may be that of an index. */
  #findDerived(hits: Found['hits']): Pick<Found, 'derived' | 'derivedHits'> {
    const derived = new Map<string, DerivedImage>()
    const byConfig = new Map<string, string>()
    for (const digest of [...this.#manifests.held.keys()].sort()) {
      const { found } = this.#manifests.held.get(digest) ?? {}
      if (found === undefined || this.#digests.has(digest)) continue
      for (const platform of this.#manifests.listPlatforms([digest])) {
        const match = this.#layers.matches.get(platform.digest)
        if (match === undefined) continue
        const image = `${toRepositoryName(found.image)}@${digest}`
        derived.getOrInsert(digest, { digest, of: match.of, image })
        byConfig.getOrInsert(platform.config.digest, digest)
      }
    }
    // A Pod may run a derived image, and start the sought one with its next restart.
    const own = [...this.#match(derived, byConfig).hits].filter(
      ([use, { state }]) => hits.get(use)?.state !== state,
    )
    return { derived: [...derived.values()], derivedHits: new Map(own) }
  }

  /** The other platforms of such an index are different images, and are not added. */
  #addIndexes(): void {
    const sought = new Set(this.#digests.keys())
    for (const digest of [...this.#manifests.held.keys()].sort()) {
      const held = this.#manifests.held.get(digest)?.found?.digests.find((each) => sought.has(each))
      if (held !== undefined) this.#add(digest, 'index', held)
    }
  }

  /** `others` are the uses of which no own digest is the image's. */
  #match(
    sought: ReadonlyMap<string, unknown>,
    byConfig: ReadonlyMap<string, string>,
    named: ReadonlySet<Use> = new Set(),
  ): { hits: Map<Use, Hit>; others: Use[] } {
    const find = (digests: readonly string[]) => digests.find((each) => sought.has(each))
    const byTag = grouped(this.#uses, ({ image }) => withoutDigest(image))
    const hits = new Map<Use, Hit>()
    const others: Use[] = []
    for (const use of this.#uses) {
      const { state, image, configDigest = '' } = use
      const own = find([...listOwnDigests(use), configDigest]) ?? byConfig.get(configDigest)
      // If the registry does not resolve a tag, the Pods show what the nodes still have for it.
      const tagged = this.#tags.get(image)?.error
        ? find(byTag.get(image)?.flatMap(listOwnDigests) ?? [])
        : find(this.#getTagged(image))
      const isKnown =
        (use.digest !== undefined && !isOnlyOnNode(use, this.#manifests)) || configDigest !== ''
      if (own !== undefined) hits.set(use, { state, digest: own })
      else if (named.has(use)) hits.set(use, { state, digest: isKnown ? undefined : tagged })
      else if (tagged) hits.set(use, { state: isKnown ? 'would-start' : state, digest: tagged })
      if (own === undefined) others.push(use)
    }
    return { hits, others }
  }
}
