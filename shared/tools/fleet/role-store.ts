import { hasRight } from '../../cluster/access-review.ts'
import {
  FIELD_MANAGER,
  isForbidden,
  type KubeClient,
  KubeStatusError,
} from '../../cluster/kube-client.ts'
import { objectPath } from '../../cluster/path.ts'
import type { ClusterConfig } from '../../deployment/config.ts'
import { AdmissionError } from '../../errors.ts'
import { objectAt, objectsAt, stringAt, withMetadata } from '../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../json.ts'
import { CLUSTER_LABEL } from '../webhook/names.ts'
import { RBAC_GROUP } from './rbac/account.ts'
import { formatSetupCommand } from './rbac/verified-list.ts'
import { CLUSTER_ROLES } from './verified-list/role.ts'

/** How often an update is tried. A try verifies nothing, so it is quick. */
const MAX_TRIES = 5

/** How the verified list or the digest map is kept in its ClusterRole. */
export interface RoleFormat<Stored, Contents> {
  name: string
  /** What follows if the role is missing, as the end of a sentence. */
  ifMissing?: string
  parse(role: JsonObject): Stored
  formatRules(contents: Contents): JsonObject[]
  /** An annotation without a value is removed. */
  formatAnnotations(contents: Contents): Record<string, string | undefined>
  /** False if the annotations are worth a write although the rules are the same. */
  hasAnnotations(stored: Stored, contents: Contents): boolean
}

export interface StoreOptions {
  client: KubeClient
  cluster: ClusterConfig
}

/** Reads and updates one of a cluster's two ClusterRoles. It never creates the role. */
export class RoleStore<Stored extends { role: JsonObject }, Contents> {
  readonly #options: StoreOptions
  readonly #format: RoleFormat<Stored, Contents>
  readonly #role: string
  /** The role as it was last read or written. Null if there is none, and undefined if unknown. */
  known: Stored | null | undefined
  hasWritten = false

  constructor(options: StoreOptions, format: RoleFormat<Stored, Contents>) {
    this.#options = options
    this.#format = format
    this.#role = `ClusterRole ${format.name}`
  }

  /** Throws if the role is missing, or is that of another cluster. */
  async read(): Promise<Stored> {
    const { client, cluster } = this.#options
    const { name, ifMissing } = this.#format
    const role = await client.get(CLUSTER_ROLES, name).catch((thrown: unknown) => {
      throw isForbidden(thrown) ? new NoRightError(cluster, name) : thrown
    })
    if (role === undefined) {
      this.known = null
      const message = `${this.#role} is missing${ifMissing ? `, so ${ifMissing}` : ''}: ${describeSetup(cluster)}`
      throw new AdmissionError('CONFIG_INVALID', message)
    }
    if (!isOwn(role, cluster)) {
      const owner = stringAt(role, 'metadata', 'labels', CLUSTER_LABEL)
      const message = `${this.#role} belongs to cluster ${owner}: check that your kubeconfig or login points to ${cluster.name}. If the cluster was renamed, ${describeSetup(cluster)}`
      throw new AdmissionError('CONFIG_INVALID', message)
    }
    this.known = this.#format.parse(role)
    return this.known
  }

  /** Throws `NoRightError` if the login may not write the role, so that no image is verified in vain. */
  async checkRight(): Promise<void> {
    const { client, cluster } = this.#options
    const { name } = this.#format
    const right = { group: RBAC_GROUP, resource: CLUSTER_ROLES.resource, name, verb: 'update' }
    // If a policy denies the access review, the write itself will tell.
    if (!(await hasRight(client, right).catch(() => true))) throw new NoRightError(cluster, name)
  }

  /**
   * Writes the contents if they differ. Returns false if somebody has changed the role since
   * `stored` was read, even if no write was needed.
   */
  async write(stored: Stored, contents: Contents): Promise<boolean> {
    if (!this.#has(stored, contents)) return this.#put(stored, contents)
    const { client } = this.#options
    const now = await client.get(CLUSTER_ROLES, this.#format.name, { metadataOnly: true })
    return getVersion(now) === getVersion(stored.role)
  }

  /** Writes what `compute` makes of the current role, and retries if somebody else writes meanwhile. */
  async update(compute: (current: Stored) => Contents | Promise<Contents>): Promise<Contents> {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const current = await this.read()
      const contents = await compute(current)
      if (this.#has(current, contents) || (await this.#put(current, contents))) return contents
    }
    throw new AdmissionError('CLUSTER_REFUSED', describeChanging(this.#format.name))
  }

  #has(stored: Stored, contents: Contents): boolean {
    return (
      stored.role.aggregationRule == null &&
      isJsonEqual(objectsAt(stored.role, 'rules'), this.#format.formatRules(contents)) &&
      this.#format.hasAnnotations(stored, contents)
    )
  }

  async #put(stored: Stored, contents: Contents): Promise<boolean> {
    const { client, cluster } = this.#options
    const format = this.#format
    const { aggregationRule, ...role } = stored.role
    const annotations = Object.fromEntries(
      Object.entries({
        ...objectAt(role, 'metadata', 'annotations'),
        ...format.formatAnnotations(contents),
      }).flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])),
    )
    try {
      const { body } = await client.send({
        method: 'PUT',
        path: objectPath(CLUSTER_ROLES, format.name),
        query: { fieldManager: FIELD_MANAGER },
        // The body keeps its uid too. Without that, a PUT would create a role that was just deleted.
        body: { ...withMetadata(role, { annotations }), rules: format.formatRules(contents) },
      })
      this.known = format.parse(body)
      this.hasWritten = true
      return true
    } catch (thrown) {
      if (thrown instanceof KubeStatusError && [404, 409].includes(thrown.status)) return false
      if (aggregationRule == null || !isForbidden(thrown)) throw thrown
      const message = `${this.#role} has an aggregationRule, which only a cluster-admin may remove: run \`countersign sync --cluster ${cluster.name} --refresh-only\` as a cluster-admin`
      throw new AdmissionError('CLUSTER_REFUSED', message)
    }
  }
}

/** The login has no right to refresh the ClusterRole of this name. */
export class NoRightError extends AdmissionError {
  constructor({ name }: ClusterConfig, role: string) {
    super(
      'CLUSTER_REFUSED',
      `this login may not refresh ClusterRole ${role}. Unless another login refreshes the verified list, run \`countersign rbac --cluster ${name}\` for this login again, with replacements added to --for, and apply the output`,
    )
  }
}

export function describeChanging(role: string): string {
  return `ClusterRole ${role} keeps changing: check that no other tool writes its rules, and refresh again`
}

/** How to create the roles and their bindings. */
export function describeSetup({ name }: ClusterConfig): string {
  return `run \`${formatSetupCommand(name)}\``
}

/** False if the role or binding has the label of another cluster. */
export function isOwn(object: JsonObject, { name }: ClusterConfig): boolean {
  return ['', name].includes(stringAt(object, 'metadata', 'labels', CLUSTER_LABEL))
}

function getVersion(object: JsonObject | undefined): string {
  return stringAt(object, 'metadata', 'resourceVersion')
}
