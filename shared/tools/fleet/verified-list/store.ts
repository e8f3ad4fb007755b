import { hasRight } from '../../../cluster/access-review.ts'
import {
  FIELD_MANAGER,
  isForbidden,
  type KubeClient,
  KubeStatusError,
} from '../../../cluster/kube-client.ts'
import { objectPath } from '../../../cluster/path.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import { AdmissionError } from '../../../errors.ts'
import { objectAt, objectsAt, stringAt, withMetadata } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { CLUSTER_LABEL } from '../../webhook/names.ts'
import { VERIFIED_ROLE } from '../../webhook/verified-list/names.ts'
import { RBAC_GROUP } from '../rbac/account.ts'
import { formatSetupCommand } from '../rbac/verified-list.ts'
import {
  CLUSTER_ROLES,
  type Entry,
  FORECAST_ANNOTATION,
  formatEnd,
  formatRules,
  type ListClock,
  NEEDED_ANNOTATION,
  parseRole,
  RUNNING_ANNOTATION,
  readList,
  type StoredList,
  UNSYNCED_ANNOTATION,
} from './role.ts'

export const THE_ROLE = `ClusterRole ${VERIFIED_ROLE}`

/**
 * How often a write that only removes entries is tried. A try is much quicker than a refresh, so a
 * few are enough.
 */
const MAX_REMOVAL_TRIES = 5

interface StoreOptions {
  client: KubeClient
  cluster: ClusterConfig
  /** Epoch milliseconds. */
  now: () => number
}

export type ListContents = Pick<
  StoredList,
  'entries' | 'running' | 'neededUntil' | 'unsynced' | 'forecast'
>

/** Reads and updates a cluster's verified list. It never creates the role. */
export class ListStore {
  readonly #options: StoreOptions
  /** The list as it was last read or written. Null if there is no role, and undefined if unknown. */
  known: StoredList | null | undefined
  hasWritten = false

  constructor(options: StoreOptions) {
    this.#options = options
  }

  clock(): ListClock {
    const { cluster, now } = this.#options
    return { validHours: cluster.replacements?.validHours ?? 0, now: now() }
  }

  /** Throws if the role is missing, or is that of another cluster. */
  async read(): Promise<StoredList> {
    const { client, cluster } = this.#options
    const stored = await readList(client, this.clock()).catch((thrown: unknown) => {
      throw isForbidden(thrown) ? new NoRightError(cluster) : thrown
    })
    if (stored === undefined) {
      this.known = null
      throw new AdmissionError(
        'CONFIG_INVALID',
        `${THE_ROLE} is missing: ${describeSetup(cluster)}`,
      )
    }
    refuseIfForeign(stored.role, cluster, THE_ROLE)
    this.known = stored
    return stored
  }

  /** Throws `NoRightError` if the login may not write the list, so that no image is verified in vain. */
  async checkRight(): Promise<void> {
    const right = { group: RBAC_GROUP, resource: CLUSTER_ROLES.resource, name: VERIFIED_ROLE }
    // If a policy denies the access review, the write itself will show whether the login has the
    // right.
    const isAllowed = await hasRight(this.#options.client, { ...right, verb: 'update' }).catch(
      () => true,
    )
    if (!isAllowed) throw new NoRightError(this.#options.cluster)
  }

  /**
   * Writes the entries if they differ. Returns false if somebody has changed the role since
   * `stored` was read, even if no write was needed.
   */
  async write(
    stored: StoredList,
    { entries, running, neededUntil, unsynced, forecast }: ListContents,
  ): Promise<boolean> {
    const { client, cluster } = this.#options
    const { aggregationRule, ...role } = stored.role
    const rules = formatRules(entries)
    const isSame =
      aggregationRule == null &&
      isJsonEqual(objectsAt(role, 'rules'), rules) &&
      unsynced === stored.unsynced &&
      forecast === stored.forecast &&
      ((running === stored.running && neededUntil === stored.neededUntil) || rules.length === 0)
    if (isSame) {
      const now = await client.get(CLUSTER_ROLES, VERIFIED_ROLE, { metadataOnly: true })
      return getVersion(now) === getVersion(role)
    }
    const annotations = Object.fromEntries(
      Object.entries({
        ...objectAt(role, 'metadata', 'annotations'),
        [RUNNING_ANNOTATION]: running,
        [NEEDED_ANNOTATION]: neededUntil === undefined ? undefined : formatEnd(neededUntil),
        [UNSYNCED_ANNOTATION]: unsynced,
        [FORECAST_ANNOTATION]: forecast,
      }).flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])),
    )
    try {
      const { body } = await client.send({
        method: 'PUT',
        path: objectPath(CLUSTER_ROLES, VERIFIED_ROLE),
        query: { fieldManager: FIELD_MANAGER },
        // The body keeps its uid too. Without that, a PUT would create a role that was just deleted.
        body: { ...withMetadata(role, { annotations }), rules },
      })
      this.known = parseRole(body, this.clock())
      this.hasWritten = true
      return true
    } catch (thrown) {
      if (thrown instanceof KubeStatusError && [404, 409].includes(thrown.status)) return false
      if (aggregationRule == null || !isForbidden(thrown)) throw thrown
      const message = `${THE_ROLE} has an aggregationRule, which only a cluster-admin may remove: run \`countersign sync --cluster ${cluster.name} --refresh-only\` as a cluster-admin`
      throw new AdmissionError('CLUSTER_REFUSED', message)
    }
  }

  /**
   * Keeps only the entries that `select` returns, and retries if somebody else writes meanwhile.
   * `changes` are written together with them.
   */
  async remove(
    select: (current: StoredList) => Entry[],
    changes: Pick<ListContents, 'unsynced'> = {},
  ): Promise<Entry[]> {
    for (let tries = 0; tries < MAX_REMOVAL_TRIES; tries++) {
      const current = await this.read()
      const entries = select(current)
      if (await this.write(current, { ...current, ...changes, entries })) return entries
    }
    throw new AdmissionError('CLUSTER_REFUSED', `nothing was removed, because ${KEEPS_CHANGING}`)
  }
}

/** The login has no right to refresh the verified list, or the digest map. */
export class NoRightError extends AdmissionError {
  constructor({ name }: ClusterConfig, role = THE_ROLE) {
    super(
      'CLUSTER_REFUSED',
      `this login may not refresh ${role}. Unless another login refreshes the verified list, run \`countersign rbac --cluster ${name}\` for this login again, with replacements added to --for, and apply the output`,
    )
  }
}

export const KEEPS_CHANGING = `${THE_ROLE} keeps changing: check that no other tool writes its rules, and refresh again`

/** How to create the role and its binding. */
export function describeSetup({ name }: ClusterConfig): string {
  return `run \`${formatSetupCommand(name)}\``
}

/** False if the role or binding has the label of another cluster. */
export function isOwn(object: JsonObject, { name }: ClusterConfig): boolean {
  return ['', name].includes(stringAt(object, 'metadata', 'labels', CLUSTER_LABEL))
}

/** Throws if a role has the label of another cluster. `what` names the role. */
export function refuseIfForeign(role: JsonObject, cluster: ClusterConfig, what: string): void {
  if (isOwn(role, cluster)) return
  const owner = stringAt(role, 'metadata', 'labels', CLUSTER_LABEL)
  throw new AdmissionError(
    'CONFIG_INVALID',
    `${what} belongs to cluster ${owner}: check that your kubeconfig or login points to ${cluster.name}. If the cluster was renamed, ${describeSetup(cluster)}`,
  )
}

function getVersion(object: JsonObject | undefined): string {
  return stringAt(object, 'metadata', 'resourceVersion')
}
