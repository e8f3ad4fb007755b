import { type KubeClient, KubeStatusError } from '../../../../cluster/kube-client.ts'
import { objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { labelsIn } from '../../../../policy/selector.ts'
import { readReach } from '../../../webhook/reach.ts'
import { matchesSelectors } from '../../../webhook/selectors.ts'
import { getCollection, getWebhooks, MUTATING, VALIDATING } from '../cluster/objects.ts'
import type { Namespace } from './namespaces.ts'

// This file gets a dry-run Pod past another webhook, such as a verifier that cannot resolve the
// Pod's image.

/** This many Pods are read to find running images, and this many of those images are tried. */
const MAX_READ_PODS = 50
const MAX_TRIED_IMAGES = 3

/**
 * A field selector leaves out at most this many namespaces, because more would make the URL too
 * long.
 */
const MAX_LEFT_OUT = 50

/** Lists the webhooks of a cluster, whoever made them. Throws if the login may not list them. */
export async function listAllWebhooks(client: KubeClient): Promise<JsonObject[]> {
  const lists = [MUTATING, VALIDATING].map((kind) => client.list(getCollection(kind), getWebhooks))
  return (await Promise.all(lists)).flat(2)
}

/**
 * Returns the namespace in which a webhook's server runs, or an empty string if the webhook calls a
 * URL.
 */
export function getServiceNamespace(webhook: JsonObject): string {
  return stringAt(webhook, 'clientConfig', 'service', 'namespace')
}

/** The webhooks that have refused a dry-run Pod so far. */
export class RefusingWebhooks {
  readonly #client: KubeClient
  readonly #namespaces: ReadonlyMap<string, Namespace>
  readonly #names = new Set<string>()
  #all: Promise<JsonObject[]> | undefined
  #hasFailedCall = false

  constructor(client: KubeClient, namespaces: readonly Namespace[]) {
    this.#client = client
    this.#namespaces = new Map(namespaces.map((each) => [each.name, each]))
  }

  get isEmpty(): boolean {
    return this.#names.size === 0
  }

  /** True if the API server could not call one of them. */
  get hasFailedCall(): boolean {
    return this.#hasFailedCall
  }

  /** Remembers the webhook behind a refusal. The API server names it only in its message. */
  add(refusal = ''): void {
    const [, how, name] = /(admission|failed calling) webhook "([^"]+)"/.exec(refusal) ?? []
    if (how === 'failed calling') this.#hasFailedCall = true
    if (name !== undefined) this.#names.add(name)
  }

  /** Holds back the Pods that would reach a refusing webhook, until all others were tried. */
  async *putSkippedFirst(pods: AsyncIterable<JsonObject>): AsyncGenerator<JsonObject> {
    const later: JsonObject[] = []
    for await (const pod of pods) {
      if (await this.#gets(pod)) later.push(pod)
      else yield pod
    }
    yield* later
  }

  async #gets(pod: JsonObject): Promise<boolean> {
    if (this.isEmpty) return false
    this.#all ??= listAllWebhooks(this.#client).catch(ifRefused)
    const namespace = stringAt(pod, 'metadata', 'namespace')
    const { labels = {} } = this.#namespaces.get(namespace) ?? {}
    return (await this.#all).some((webhook) => {
      if (!this.#names.has(stringAt(webhook, 'name'))) return false
      // A controller may also skip its own namespace in its code, where no selector shows it.
      return (
        getServiceNamespace(webhook) !== namespace &&
        matchesSelectors(readReach(webhook), labels, labelsIn(pod))
      )
    })
  }
}

/**
 * Yields dry-run Pods with images that already run in their namespaces, because the other webhook
 * has probably admitted those before. It yields none if the login may not list Pods.
 */
export async function* generateWithRunningImages(
  client: KubeClient,
  uncovered: readonly string[],
  generate: (namespace: string) => AsyncIterable<JsonObject>,
): AsyncGenerator<JsonObject> {
  const terms = uncovered.slice(0, MAX_LEFT_OUT).map((name) => `metadata.namespace!=${name}`)
  const fieldSelector = ['status.phase=Running', ...terms].join(',')
  const running = await client
    .send({ path: '/api/v1/pods', query: { limit: `${MAX_READ_PODS}`, fieldSelector } })
    .then(({ body }) => objectsAt(body, 'items'), ifRefused)
  const tried = new Set<string>()
  for (const each of running) {
    const image = stringAt(objectsAt(each, 'spec', 'containers')[0], 'image')
    if (tried.has(image)) continue
    for await (const pod of generate(stringAt(each, 'metadata', 'namespace'))) {
      tried.add(image)
      const containers = objectsAt(pod, 'spec', 'containers').map((own) => ({ ...own, image }))
      yield { ...pod, spec: { ...objectAt(pod, 'spec'), containers } }
    }
    if (tried.size === MAX_TRIED_IMAGES) return
  }
}

function ifRefused(thrown: unknown): JsonObject[] {
  if (thrown instanceof KubeStatusError) return []
  throw thrown
}
