import { type KubeClient, KubeStatusError } from '../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../errors.ts'
import { getName, objectAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { recordLastApplied, recordSelector } from '../inspect/cluster/last-applied.ts'
import { takeOverFields } from '../inspect/cluster/managed-fields.ts'
import {
  describeObject,
  findObject,
  getCollection,
  getContent,
  getKind,
  getWebhooks,
  isPaused,
  isSameContent,
  isWebhookConfiguration,
} from '../inspect/cluster/objects.ts'
import { type Expected, withPlatformTerms } from '../inspect/cluster/platform-terms.ts'
import { getPreconditions, patchMetadata } from './ownership.ts'
import type { Write } from './plan.ts'

/**
 * How often a write is tried if its conflicts come only from the status or a platform's selectors.
 */
const MAX_TRIES = 4

/** No object has this version, so an apply with it creates the object or fails with a conflict. */
const ONLY_IF_ABSENT = '1'

/** Somebody else has written one of our objects since it was read. */
export class ConcurrentWriteError extends AdmissionError {
  constructor(object: JsonObject) {
    super(
      'CLUSTER_REFUSED',
      `${describeObject(object)} was changed by somebody else meanwhile, perhaps by another sync: run this again`,
    )
  }
}

/** Returns the handler that explains the conflict of a write with preconditions. */
export function ifChanged(stored: JsonObject) {
  return (thrown: unknown): never => {
    const isConflict = thrown instanceof KubeStatusError && thrown.status === 409
    throw isConflict ? new ConcurrentWriteError(stored) : thrown
  }
}

/** Carries out writes, each only if its object is still as it was read or last written. */
export class Writer {
  readonly #client: KubeClient
  readonly #expected: Expected
  #stored: readonly JsonObject[]
  /** A write that got no answer may have happened. */
  #unanswered: Write | undefined

  constructor(client: KubeClient, stored: readonly JsonObject[], expected: Expected) {
    this.#client = client
    this.#expected = expected
    this.#stored = stored
  }

  /** `settle` runs between two stages. */
  async run(stages: readonly Write[][], settle: () => Promise<void>): Promise<void> {
    for (const [index, stage] of stages.entries()) {
      if (index > 0) await settle()
      for (const write of stage) await this.#write(write)
    }
  }

  /** Finds an object in `current` that is no longer as this writer left it. */
  findOverwritten(current: readonly JsonObject[]): JsonObject | undefined {
    return [...current, ...this.#stored].find((object) => {
      const now = this.#findContent(current, object)
      if (isSameContent(now, this.#findContent(this.#stored, object))) return false
      const write = this.#unanswered
      if (write === undefined || findObject([write.object], object) === undefined) return true
      return !isSameContent(now, write.action === 'apply' ? write.object : undefined)
    })
  }

  async #write(write: Write): Promise<void> {
    const { action, object } = write
    for (let tries = 1; ; tries++) {
      try {
        this.#unanswered = write
        await (action === 'apply' ? this.#apply(object) : this.#delete(object))
        this.#unanswered = undefined
        return
      } catch (thrown) {
        if (!(thrown instanceof KubeStatusError && thrown.status === 409)) throw thrown
      }
      const known = findObject(this.#stored, object)
      const now = await this.#client.get(getCollection(getKind(object)), getName(object))
      const isUnchanged =
        isSameContent(
          now && getContent(now, this.#expected),
          this.#findContent(this.#stored, object),
        ) && isPaused(now) === isPaused(known)
      if (!isUnchanged || tries === MAX_TRIES) throw new ConcurrentWriteError(object)
      this.#remember(object, now)
    }
  }

  async #apply(object: JsonObject): Promise<void> {
    const stored = await this.#takeOver(object)
    const metadata = {
      ...objectAt(object, 'metadata'),
      name: getName(object),
      ...(stored === undefined ? { resourceVersion: ONLY_IF_ABSENT } : getPreconditions(stored)),
    }
    const webhooks = getWebhooks(object)
    const annotations = {
      ...objectAt(object, 'metadata', 'annotations'),
      ...(isWebhookConfiguration(object) ? recordLastApplied(webhooks) : recordSelector(object)),
    }
    const body = {
      ...object,
      metadata: { ...metadata, annotations },
      ...(isWebhookConfiguration(object) && {
        webhooks: withPlatformTerms(webhooks, stored ?? {}, this.#expected),
      }),
    }
    const collection = getCollection(getKind(object))
    this.#remember(object, await this.#client.apply(collection, body, { force: true }))
  }

  /**
   * Makes the sync the field manager of the whole stored object, and returns that object. This
   * changes nothing that admission reads.
   */
  async #takeOver(object: JsonObject): Promise<JsonObject | undefined> {
    const stored = findObject(this.#stored, object)
    const managedFields = stored && takeOverFields(stored)
    if (stored === undefined || managedFields === undefined) return stored
    const body = await patchMetadata(this.#client, stored, { managedFields })
    this.#remember(object, body)
    return body
  }

  async #delete(object: JsonObject): Promise<void> {
    const preconditions = getPreconditions(findObject(this.#stored, object))
    await this.#client.delete(getCollection(getKind(object)), getName(object), preconditions)
    this.#remember(object, undefined)
  }

  #findContent(objects: readonly JsonObject[], like: JsonObject): JsonObject | undefined {
    const found = findObject(objects, like)
    return found && getContent(found, this.#expected)
  }

  #remember(object: JsonObject, stored: JsonObject | undefined): void {
    const others = this.#stored.filter((each) => describeObject(each) !== describeObject(object))
    this.#stored = stored === undefined ? others : [...others, stored]
  }
}
