import type { AdmissionRequest } from '../../../admission/types.ts'
import { Cache } from '../../../cache.ts'
import type { ClusterClient, ClusterSession, JsonRecord } from '../../../cluster/types.ts'
import { AdmissionError } from '../../../errors.ts'
import { getName } from '../../../json/fields.ts'
import { type JsonObject, stringifyJson } from '../../../json.ts'
import { type Labels, labelsIn, matchesNamespace } from '../../../policy/selector.ts'
import type { LabelSelector } from '../../../policy/types.ts'
import { hasStrayLabel, PLATFORMS, type Term } from '../../webhook/platforms.ts'
import { BREAK_GLASS_LABEL, UNVERIFIED_NAMESPACES } from '../../webhook/selectors.ts'
import { toCreateRequest } from './pod.ts'
import type { AuditedCluster } from './policies.ts'
import type { PodFinding } from './report.ts'
import type { ObjectSource } from './resources.ts'

/** How many lists are cached during one audit: enough for the cluster and a few namespaces. */
const MAX_SHARED_LISTS = 16

/** Why Pods are not evaluated. */
export type Exclusion = Pick<PodFinding, 'type' | 'message' | 'isBreakGlass'>

export const OBJECT_EXCLUDED_BY_LABELS: Exclusion = {
  type: 'not-covered',
  message: 'webhooks.objectSelector of the config leaves the object out',
}

export const EXCLUDED_BY_LABELS: Exclusion = {
  type: 'not-covered',
  message: 'webhooks.objectSelector of the config leaves the Pod out',
}

/** The namespaces of a cluster, as they were listed. */
export class Namespaces {
  readonly #objects: ReadonlyMap<string, JsonObject>
  readonly #isDump: boolean

  private constructor(objects: ReadonlyMap<string, JsonObject>, isDump: boolean) {
    this.#objects = objects
    this.#isDump = isDump
  }

  static async list(source: ObjectSource): Promise<Namespaces> {
    const entries = await source.list('Namespace', (object) => {
      const name = getName(object)
      return [name, { apiVersion: 'v1', kind: 'Namespace', ...object }] as const
    })
    return new Namespaces(new Map(entries), source.isDump)
  }

  /**
   * Says why the webhooks are not called for a namespace. If a dump lacks the namespace, it is
   * assumed to have no break-glass label.
   */
  findExclusion(name: string, cluster: AuditedCluster): Exclusion | undefined {
    const { webhooks } = cluster
    const type = 'not-covered'
    const isSafe = webhooks?.safeSelectors !== false
    if (isSafe && UNVERIFIED_NAMESPACES.includes(name))
      return { type, message: `the webhooks leave namespace ${name} out` }
    const object = this.#objects.get(name)
    const labels = object && labelsIn(object)
    const isSelected = matchesNamespace(webhooks?.namespaceSelector, toRequestIn(name), labels)
    if (isSelected === false)
      return {
        type,
        message: `webhooks.namespaceSelector of the config leaves namespace ${name} out`,
      }
    if (isSafe && labels !== undefined && Object.hasOwn(labels, BREAK_GLASS_LABEL)) {
      const message = `namespace ${name} has the label ${BREAK_GLASS_LABEL}, so nothing in it is verified`
      return { type, message, isBreakGlass: true }
    }
    const byPlatform = explainPlatformExclusion(name, labels, cluster)
    if (byPlatform !== undefined) return { type, message: byPlatform }
    if (isSelected) return undefined
    const message = `webhooks.namespaceSelector needs the labels of namespace ${name}: ${this.#whyMissing()}`
    return { type: 'unknown', message }
  }

  get(name: string): JsonObject | undefined {
    return this.#objects.get(name)
  }

  /** The labels of a namespace once a break-glass label is removed. Undefined if it was not listed. */
  getLabelsWithoutBreakGlass(name: string): Labels | undefined {
    const object = this.#objects.get(name)
    if (object === undefined) return undefined
    const { [BREAK_GLASS_LABEL]: _, ...labels } = labelsIn(object)
    return labels
  }

  /** False if the selector leaves the namespace out even without its break-glass label. */
  maySelect(selector: LabelSelector | undefined, name: string): boolean {
    return (
      matchesNamespace(selector, toRequestIn(name), this.getLabelsWithoutBreakGlass(name)) !== false
    )
  }

  /**
   * Returns a cluster client for policies. It reads Namespaces from this listing, and all other
   * objects through `api`.
   */
  toClient(api: ClusterClient | undefined): ClusterClient {
    const namespace: ClusterSession['namespace'] = async (name) =>
      this.#objects.get(name) ?? refuse(this.#whyMissing())
    const share = shareLists()
    return {
      session: (context) => {
        const open = () =>
          (this.#isDump ? undefined : api)?.session(context) ??
          refuse(
            this.#isDump
              ? 'the policy reads from the cluster: audit the cluster, not a dump'
              : 'the policy reads from the cluster: set api for the cluster in the config',
          )
        return {
          namespace,
          get: async (...call) => open().get(...call),
          list: (...call) =>
            share(stringifyJson([{ ...call[0] }, call[1]]), async () => open().list(...call)),
          resourceOf: async (...call) => open().resourceOf(...call),
        }
      },
    }
  }

  #whyMissing(): string {
    return this.#isDump
      ? 'the dump lacks it; add `kubectl get namespaces`'
      : 'it was deleted during the audit'
  }
}

/**
 * Explains why the cluster's platform excludes a namespace from the webhooks. A selector term that
 * somebody else has added is drift, which the next sync removes, so the Pods that it excludes are
 * still audited.
 */
function explainPlatformExclusion(
  name: string,
  labels: Labels | undefined,
  { platform, webhooks, addedTerms = [] }: AuditedCluster,
): string | undefined {
  const excludes = (term: Term) =>
    matchesNamespace({ matchExpressions: [term] }, toRequestIn(name), labels) === false
  const { title, exclusion } = platform === undefined ? {} : PLATFORMS[platform]
  if (webhooks?.safeSelectors !== false && exclusion !== undefined && excludes(exclusion))
    return hasStrayLabel(platform, name, labels ?? {})
      ? `the webhooks leave namespace ${name} out because of its label ${exclusion.key}, although it is not a known system namespace of ${title}`
      : `the webhooks leave namespace ${name} out because it is a system namespace of ${title}`
  const [first, ...others] = addedTerms.map((terms) => terms.find(excludes))
  if (first === undefined || others.includes(undefined)) return undefined
  return `the platform has added a namespace selector on the label ${first.key} to the webhooks, which leaves namespace ${name} out`
}

function toRequestIn(namespace: string): AdmissionRequest {
  return toCreateRequest({ name: '', namespace, object: {}, containers: [] }, [])
}

/**
 * Reads each list once. Otherwise a policy for unique hosts would list all Ingresses for every
 * Ingress that it evaluates. After a transient error, the next object asks again.
 */
function shareLists() {
  const lists = new Cache<Promise<JsonRecord>>(MAX_SHARED_LISTS)
  return (key: string, read: () => Promise<JsonRecord>): Promise<JsonRecord> => {
    const list =
      lists.get(key, 0) ??
      read().catch((thrown: unknown) => {
        if (!(thrown instanceof AdmissionError) || thrown.transient) lists.delete(key)
        throw thrown
      })
    lists.set(key, list, Number.POSITIVE_INFINITY)
    return list
  }
}

function refuse(message: string): never {
  throw new AdmissionError('CLUSTER_REFUSED', message)
}
