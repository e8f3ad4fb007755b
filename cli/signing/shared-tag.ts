import { AdmissionError } from '#shared/errors.ts'
import { canonicalJson, isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { MAX_SETTLE_ROUNDS, MIN_SETTLE_MS } from '#shared/limits/signing.ts'
import { checkNotFound } from '#shared/registry/absence.ts'
import { ACCEPT_MANIFESTS, readManifest } from '#shared/registry/manifest.ts'
import { fallbackTag } from '#shared/registry/referrers.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { wait } from '#shared/timeout.ts'
import { expectSuccess, type PushTarget, send } from './connection.ts'
import { pushManifest } from './push.ts'

/** On a slow registry, `settle` waits this many times as long as our own read and write took. */
const SETTLE_FACTOR = 4

/** The longest wait of `settle`, milliseconds. */
const MAX_SETTLE_MS = 10_000

export interface TagShape {
  /** The member that lists what signers add. */
  list: 'manifests' | 'layers'
  /** The manifest with these entries. `before` is the one that it replaces, if there is one. */
  manifest(entries: readonly JsonValue[], before: JsonObject | undefined): Promise<object>
}

/**
 * A tag to which every signer adds: cosign's `.sig` and `.att`, and the fallback tag of referrers.
 * A registry cannot append to a manifest or lock it, so of two signers that read it at the same
 * time, the later write drops the entry of the earlier. `settle` finds that and repairs it.
 */
export class SharedTag {
  readonly #target: PushTarget
  readonly #tag: string
  readonly #shape: TagShape
  /** Every entry that was seen or added, by `getKey`. */
  readonly #known = new Map<string, JsonValue>()
  #settledAt = 0

  constructor(target: PushTarget, tag: string, shape: TagShape) {
    this.#target = target
    this.#tag = tag
    this.#shape = shape
  }

  /** Puts the entry last, where readers look for the newest, and keeps all others as they are. */
  async add(descriptor: Descriptor): Promise<void> {
    const started = Date.now()
    const { before, entries } = await this.#read()
    const entry: JsonValue = { ...descriptor }
    const others = entries.filter((each) => getKey(each) !== getKey(entry))
    this.#remember([...others, entry])
    await this.#write([...others, entry], before, started)
  }

  /**
   * Waits for concurrent signers, and restores the entries that they overwrote until none is
   * missing. Throws `REGISTRY_UNREACHABLE` if entries keep disappearing.
   */
  async settle(): Promise<void> {
    const { signal = new AbortController().signal } = this.#target
    for (let round = 0; round < MAX_SETTLE_ROUNDS; round++) {
      await wait(Math.max(0, this.#settledAt - Date.now()), signal)
      const started = Date.now()
      const { before, entries } = await this.#read()
      const present = new Set(entries.map(getKey))
      const lost = [...this.#known].flatMap(([key, entry]) => (present.has(key) ? [] : [entry]))
      if (lost.length === 0) return
      this.#remember(entries)
      await this.#write([...entries, ...lost], before, started)
    }
    const message = `entries disappeared from the tag ${this.#tag} ${MAX_SETTLE_ROUNDS} times after they were pushed, so the signature may be missing. Either another program overwrites the tag, or the registry serves an old copy`
    throw new AdmissionError('REGISTRY_UNREACHABLE', message)
  }

  /**
   * Throws unless the tag is absent or holds the expected list, so unknown content is not replaced.
   */
  async #read(): Promise<{ before?: JsonObject; entries: readonly JsonValue[] }> {
    const what = `the tag ${this.#tag}`
    const response = await send(this.#target, {
      method: 'GET',
      path: `manifests/${this.#tag}`,
      headers: { accept: ACCEPT_MANIFESTS, 'cache-control': 'no-cache' },
    })
    if (response.status === 404) {
      const error = checkNotFound(response, what)
      if (error !== undefined) throw error
      return { entries: [] }
    }
    expectSuccess(response, `read ${what}`)
    const { json, descriptor } = await readManifest(response.body, what)
    const { list } = this.#shape
    const entries = json[list]
    if (Array.isArray(entries)) return { before: json, entries }
    // `cosign copy` gives each manifest the tag of its own referrers. That tag holds nothing to lose.
    if (this.#tag === fallbackTag(descriptor.digest)) return { entries: [] }
    const advice = list === 'manifests' ? ': sign with --layout tag, which does not need it' : ''
    const message = `${what} does not contain a list of ${list}, and was not changed${advice}`
    throw new AdmissionError('REGISTRY_RESPONSE_INVALID', message)
  }

  async #write(entries: readonly JsonValue[], before: JsonObject | undefined, started: number) {
    await pushManifest(this.#target, await this.#shape.manifest(entries, before), {
      tag: this.#tag,
    })
    const now = Date.now()
    const pause = Math.max(MIN_SETTLE_MS, SETTLE_FACTOR * (now - started))
    // Jitter keeps signers that collided from retrying at the same time.
    this.#settledAt = now + Math.min(MAX_SETTLE_MS, pause * (1 + Math.random() / 2))
  }

  #remember(entries: readonly JsonValue[]): void {
    for (const entry of entries) this.#known.set(getKey(entry), entry)
  }
}

/** All `.sig` layers of an image may have one digest: the signatures are in their annotations. */
function getKey(entry: JsonValue): string {
  return canonicalJson(
    isJsonObject(entry) ? [entry.digest ?? null, entry.annotations ?? null] : entry,
  )
}
