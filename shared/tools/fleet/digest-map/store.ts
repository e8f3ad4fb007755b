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
import { objectAt, objectsAt, withMetadata } from '../../../json/fields.ts'
import { isJsonEqual } from '../../../json.ts'
import { DIGEST_MAP, formatMapRules } from '../../webhook/digest-map/format.ts'
import { RBAC_GROUP } from '../rbac/account.ts'
import { CLUSTER_ROLES } from '../verified-list/role.ts'
import { describeSetup, NoRightError, refuseIfForeign } from '../verified-list/store.ts'
import type { MapContents } from './fit.ts'
import { LEFT_OUT_ANNOTATION, parseMapRole, readMap, type StoredMap } from './role.ts'

export const THE_MAP = `ClusterRole ${DIGEST_MAP}`

/** How often a write is tried. A try verifies nothing, so it is quick. */
const MAX_TRIES = 5

interface StoreOptions {
  client: KubeClient
  cluster: ClusterConfig
}

/** Reads and updates a cluster's digest map. It never creates the role. */
export class MapStore {
  readonly #options: StoreOptions
  /** The map as it was last read or written. Null if there is no role, and undefined if unknown. */
  known: StoredMap | null | undefined
  hasWritten = false

  constructor(options: StoreOptions) {
    this.#options = options
  }

  /** Throws if the role is missing, or is that of another cluster. */
  async read(): Promise<StoredMap> {
    const { client, cluster } = this.#options
    const stored = await readMap(client).catch((thrown: unknown) => {
      throw isForbidden(thrown) ? new NoRightError(cluster, THE_MAP) : thrown
    })
    if (stored === undefined) {
      this.known = null
      const message = `${THE_MAP} is missing, so no workload that names a tag comes back during an outage: ${describeSetup(cluster)}`
      throw new AdmissionError('CONFIG_INVALID', message)
    }
    refuseIfForeign(stored.role, cluster, THE_MAP)
    this.known = stored
    return stored
  }

  /** Throws `NoRightError` if the login may not write the map. */
  async checkRight(): Promise<void> {
    const { client, cluster } = this.#options
    const right = { group: RBAC_GROUP, resource: CLUSTER_ROLES.resource, name: DIGEST_MAP }
    // If a policy denies the access review, the write itself will tell.
    if (!(await hasRight(client, { ...right, verb: 'update' }).catch(() => true)))
      throw new NoRightError(cluster, THE_MAP)
  }

  /** Writes what `compute` makes of the current map, and retries if somebody else writes meanwhile. */
  async update(compute: (current: StoredMap) => Promise<MapContents>): Promise<void> {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const current = await this.read()
      if (await this.#write(current, await compute(current))) return
    }
    const message = `${THE_MAP} keeps changing: check that no other tool writes its rules, and refresh again`
    throw new AdmissionError('CLUSTER_REFUSED', message)
  }

  /** Writes only if something differs. Returns false if the role has changed since it was read. */
  async #write(stored: StoredMap, { tags, leftOut }: MapContents): Promise<boolean> {
    const { client, cluster } = this.#options
    const { aggregationRule, ...role } = stored.role
    const rules = formatMapRules(tags)
    const isSame = leftOut === stored.leftOut && isJsonEqual(objectsAt(role, 'rules'), rules)
    if (isSame && aggregationRule == null) return true
    const { [LEFT_OUT_ANNOTATION]: _, ...others } = objectAt(role, 'metadata', 'annotations')
    const annotations = leftOut > 0 ? { ...others, [LEFT_OUT_ANNOTATION]: `${leftOut}` } : others
    try {
      const { body } = await client.send({
        method: 'PUT',
        path: objectPath(CLUSTER_ROLES, DIGEST_MAP),
        query: { fieldManager: FIELD_MANAGER },
        // The body keeps its uid too. Without that, a PUT would create a role that was just deleted.
        body: { ...withMetadata(role, { annotations }), rules },
      })
      this.known = parseMapRole(body)
      this.hasWritten = true
      return true
    } catch (thrown) {
      if (thrown instanceof KubeStatusError && [404, 409].includes(thrown.status)) return false
      if (!isForbidden(thrown)) throw thrown
      if (aggregationRule == null) throw new NoRightError(cluster, THE_MAP)
      const message = `${THE_MAP} has an aggregationRule, which only a cluster-admin may remove: run \`countersign sync --cluster ${cluster.name} --refresh-only\` as a cluster-admin`
      throw new AdmissionError('CLUSTER_REFUSED', message)
    }
  }
}
