import { isForbidden } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import { isJsonEqual } from '../../../json.ts'
import { counted } from '../../../numbers.ts'
import { DIGEST_MAP, type MappedTag } from '../../webhook/digest-map/format.ts'
import { NoRightError, type RoleStore } from '../role-store.ts'
import { listHashes } from '../verified-list/hashes.ts'
import type { RefreshProblem } from '../verified-list/result.ts'
import type { Entry } from '../verified-list/role.ts'
import type { RefreshOptions, Round } from '../verified-list/round.ts'
import type { StoreOfList } from '../verified-list/store.ts'
import type { MapContents } from './fit.ts'
import type { StoredMap } from './role.ts'
import { openMap } from './store.ts'
import { type MapUpdate, updateMap } from './update.ts'

export const EMPTY_MAP: MapContents = { tags: [], leftOut: 0 }

export interface MapOutcome {
  /** Undefined if the map could not be read. */
  contents: MapContents | undefined
  hasWritten: boolean
  problems: RefreshProblem[]
}

/**
 * The digest map's part of a refresh. No method throws, because the verified list must be renewed
 * and revoked whatever happens to the map. Without `replacements.tags` none of them calls the cluster.
 */
export class MapRefresh {
  readonly #options: RefreshOptions
  readonly #store: RoleStore<StoredMap, MapContents>
  /** The map before the images were verified. Undefined if this refresh cannot write it. */
  #before: StoredMap | undefined
  #problem: RefreshProblem | undefined

  constructor(options: RefreshOptions) {
    this.#options = options
    this.#store = openMap(options)
  }

  /** The stored tags, whose entries a refresh keeps renewing until it knows better ones. */
  get tags(): readonly MappedTag[] {
    return this.#store.known?.tags ?? []
  }

  async open(): Promise<void> {
    const { cluster, mode = 'apply' } = this.#options
    if (!cluster.replacements?.tags) return
    this.#before = this.#problem = undefined
    await this.#try(async () => {
      const stored = await this.#store.read()
      if (mode === 'apply') await this.#store.checkRight()
      this.#before = stored
    })
  }

  /** The tags that the map will have. Undefined if this refresh does not write it. */
  foresee(update: MapUpdate): readonly MappedTag[] | undefined {
    return this.#before && updateMap(this.#before, update).tags
  }

  /**
   * Brings the map to the list. The list is written first, because a revocation is more urgent, and
   * a new digest is of use only once its entry is there. The old digest's entry is left to expire.
   */
  async finish(round: Round | undefined, list: StoreOfList): Promise<MapOutcome> {
    const [before, store] = [this.#before, this.#store]
    const isDryRun = this.#options.mode === 'dry-run'
    if (before && round && !isDryRun) {
      let isRepeated = false
      await this.#try(() =>
        store.update(async (current) => {
          // Another refresh may have revoked entries, and have mapped owners that this one has not seen.
          const hasChanged = isRepeated || !isJsonEqual(current.role, before.role)
          isRepeated = true
          if (hasChanged) await list.read()
          return this.#compute(current, round, list.known?.entries ?? [], hasChanged)
        }),
      )
    }
    const planned =
      before && round && isDryRun && this.#compute(before, round, round.entries, false)
    const contents = planned || (store.known ?? undefined)
    const full = round && contents?.leftOut ? [describeFull(contents.leftOut)] : []
    const problems = this.#problem ? [this.#problem] : full
    return { contents, hasWritten: store.hasWritten, problems }
  }

  #compute(stored: StoredMap, round: Round, entries: readonly Entry[], hasChanged: boolean) {
    const { functions, files, results } = round
    const isConfirmed = functions.refusal === undefined
    // Files that may not be deployed must not empty the map, unless the webhooks are now theirs.
    const isInForce = isConfirmed || this.#options.isSynced
    if (isInForce && !files.lists.some(({ digestMap }) => digestMap)) return EMPTY_MAP
    return updateMap(stored, {
      results: hasChanged ? { ...results, isComplete: false } : results,
      entries,
      hashes: isConfirmed ? listHashes(files) : undefined,
    })
  }

  async #try(step: () => Promise<unknown>): Promise<void> {
    try {
      await step()
    } catch (thrown) {
      const error = isForbidden(thrown)
        ? new NoRightError(this.#options.cluster, DIGEST_MAP)
        : thrown
      const { message } = toAdmissionError(error, 'refreshing the digest map')
      this.#problem = {
        level: error instanceof NoRightError ? 'excusable' : 'error',
        message: `the digest map was not refreshed: ${message}`,
      }
    }
  }
}

function describeFull(leftOut: number): RefreshProblem {
  const message = `the digest map is full, and lacks the tags of ${counted(leftOut, 'owner', 'owners')} of Pods: \`countersign audit\` names their workloads. Write digests into the manifests of the largest namespaces`
  return { level: 'warning', message }
}
