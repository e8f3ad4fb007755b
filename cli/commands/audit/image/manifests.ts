import { replaceDigest } from '#shared/image/pin.ts'
import { isReference } from '#shared/image/reference.ts'
import { listNames, toRepositoryName } from '#shared/policy/analysis/other-names.ts'
import type { RegistryCopy } from '#shared/registry/copies.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { type Configs, type Held, type Platform, readConfigs, readHeld } from './contents.ts'
import type { Answer, Lookup } from './lookup.ts'

/** The digests that a search has met, with their names and what the registries have for them. */
export class Manifests {
  readonly #copies: readonly RegistryCopy[]
  readonly #lookup: Lookup
  readonly #names = new Map<string, Set<string>>()
  readonly held = new Map<string, Answer<Held>>()
  readonly configs = new Map<string, Configs>()

  constructor(copies: readonly RegistryCopy[], lookup: Lookup) {
    this.#copies = copies
    this.#lookup = lookup
  }

  /** Notes a name under which a digest was given or seen. */
  see(digest: string | undefined, image: string): void {
    if (digest === undefined || !isReference(image)) return
    this.#names.set(digest, (this.#names.get(digest) ?? new Set<string>()).add(image))
  }

  listSeen(digest: string): string[] {
    return [...(this.#names.get(digest) ?? [])]
  }

  /** Reads these digests, and all that were seen. `images` are those of the clusters. */
  async readAll(digests: Iterable<string>, images: readonly string[]): Promise<void> {
    const read = async (digest: string) => {
      if (!this.#names.has(digest)) await this.#locate(digest, images)
      const { seen, copies } = this.#listNames(digest)
      this.held.set(digest, await readHeld(digest, new Set([...seen, ...copies]), this.#lookup))
    }
    await Promise.all([...new Set([...digests, ...this.#names.keys()])].map(read))
  }

  /** Reads the configs of these digests' images, as far as `readAll` has found the digests. */
  async readConfigs(digests: Iterable<string>): Promise<void> {
    const read = async (digest: string) => {
      const { found } = this.held.get(digest) ?? {}
      if (found === undefined) return
      this.configs.set(digest, await readConfigs(found, this.#listNames(digest), this.#lookup))
    }
    await Promise.all([...digests].map(read))
  }

  /** The images of these digests that `readConfigs` has found, each once. */
  listPlatforms(digests: Iterable<string>): Platform[] {
    const all = [...digests].flatMap((digest) => this.configs.get(digest)?.platforms ?? [])
    return groupsOf(all, ({ digest }) => digest).map(([first]) => first)
  }

  #listNames(digest: string) {
    const seen = this.listSeen(digest)
    return { seen, copies: seen.flatMap((each) => listNames(each, this.#copies)) }
  }

  /** A bare digest that no object has may be the index of a running platform, so each repository is asked. */
  async #locate(digest: string, images: readonly string[]): Promise<void> {
    await Promise.all(
      groupsOf(images.filter(isReference), toRepositoryName).map(async ([image]) => {
        if ((await this.#lookup.read(replaceDigest(image, digest))).found) this.see(digest, image)
      }),
    )
  }
}
