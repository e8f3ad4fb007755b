import { expect } from 'vitest'
import { getName, listAt, objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { ServerStatus } from '#shared/tools/apiserver/status.ts'
import {
  manifest,
  playSituation,
  resourceOf,
  type Situation,
} from '#test/shared/tools/apiserver/examples.ts'
import type { ControlPlane } from './control-plane.ts'
import { waitForCrds } from './crds.ts'
import { SERVER_MINOR } from './version.ts'

const PATCH_TYPES = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml',
}

/** What differs from run to run, or is not simulated. */
const INCIDENTAL = ['uid', 'resourceVersion', 'creationTimestamp', 'managedFields']

function comparable(object: JsonObject | null): unknown {
  const text = JSON.stringify(object, (key, value) =>
    INCIDENTAL.includes(key) ? undefined : value,
  )
  return JSON.parse(text.replace(/kube-api-access-\w{5}/g, 'kube-api-access-'))
}

/** The API server lists the conflicts with several managers in random order. */
function refusal({ reason = '', message, details }: ServerStatus): object {
  return { reason, message, details: { ...details, causes: new Set(listAt(details, 'causes')) } }
}

/** Puts a situation both to a real API server and to the simulated chain. */
export class Situations {
  readonly #plane: ControlPlane
  readonly #definitions: JsonObject[] = []
  readonly #created: string[] = []

  constructor(plane: ControlPlane) {
    this.#plane = plane
  }

  /** Adds a CRD for good, because the API server is slow to forget one. */
  async define(definition: JsonObject): Promise<void> {
    await this.#plane.api('POST', await this.#collection(definition), definition)
    await waitForCrds(this.#plane.api)
    this.#definitions.push(definition)
  }

  /** The situation with its objects as the server holds them. `stored` is older than the rules. */
  async arrange(situation: Situation): Promise<Situation> {
    const { stored, given = [], labels = {} } = situation
    // A Pod cannot be older than its account.
    const accounts = given.filter(({ kind }) => kind === 'ServiceAccount' && stored?.kind === 'Pod')
    for (const object of new Set([...accounts, stored, ...given])) {
      if (object && !this.#definitions.includes(object)) await this.#store(object)
    }
    await this.#label(labels)
    return {
      ...situation,
      ...(stored && { stored: await this.read(stored) }),
      given: await Promise.all(given.map((object) => this.read(object))),
    }
  }

  async clear(): Promise<void> {
    await this.#label({})
    for (const path of this.#created.splice(0).reverse()) {
      await this.#plane.send('PATCH', path, { metadata: { finalizers: null } })
      await this.#plane.send('DELETE', path)
    }
  }

  /** What the chain makes of the request, in the form of `real`. */
  async simulated(situation: Situation): Promise<object> {
    const { verdict, status, warnings, object } = await playSituation(situation, SERVER_MINOR)
    const outcome = verdict === 'admitted' ? { object: comparable(object) } : refusal(status)
    return situation.manifest ? outcome : { code: status.code, warnings, ...outcome }
  }

  /** What the API server answers. Through kubectl, only the object is known. */
  async real(situation: Situation, isDryRun: boolean): Promise<object> {
    const { object, stored, patch, subresource, options, namespace } = situation
    if (situation.manifest) {
      const line = `apply -f - -o json --validate=false --dry-run=${isDryRun ? 'server' : 'none'}`
      const { code, stdout, stderr } = await this.#plane.kubectl(line, situation.manifest)
      return code === 0 ? { object: comparable(JSON.parse(stdout)) } : { stderr }
    }
    const path = [
      await this.#collection(stored ?? object!, namespace),
      getName(stored),
      subresource,
    ]
    const query = Object.entries({ ...options, ...(isDryRun && { dryRun: 'All' }) })
    const url = `${path.filter(Boolean).join('/')}?${query.map((pair) => pair.join('=')).join('&')}`
    const { code, text, warnings } = patch
      ? await this.#plane.send('PATCH', url, Object(patch.body), PATCH_TYPES[patch.type])
      : await this.#plane.send(stored ? 'PUT' : 'POST', url, object)
    const body = JSON.parse(text)
    return { code, warnings, ...(code < 300 ? { object: comparable(body) } : refusal(body)) }
  }

  async read(object: JsonObject): Promise<JsonObject> {
    return JSON.parse(
      await this.#plane.api('GET', `${await this.#collection(object)}/${getName(object)}`),
    )
  }

  async #store(object: JsonObject): Promise<void> {
    const { api, send } = this.#plane
    const collection = await this.#collection(object)
    const path = `${collection}/${getName(object)}`
    const { managedFields, deletionTimestamp } = objectAt(object, 'metadata')
    // The plugins' caches may still hold the rules of the last situation.
    const create = () => api('POST', collection, withMetadata(object, { managedFields: undefined }))
    await expect.poll(create).toBeTruthy()
    this.#created.push(path)
    if (object.status) await api('PATCH', `${path}/status`, { status: object.status })
    if (managedFields) await api('PATCH', path, { metadata: { managedFields } })
    if (deletionTimestamp) await send('DELETE', path)
  }

  async #label(labels: JsonObject): Promise<void> {
    await this.#plane.send(
      'PUT',
      '/api/v1/namespaces/default',
      manifest('v1 Namespace', 'default', {}, { labels }),
    )
  }

  async #collection(
    object: JsonObject,
    namespace = stringAt(object, 'metadata', 'namespace') || 'default',
  ): Promise<string> {
    const { gvr, isNamespaced } = await resourceOf(object, this.#definitions)
    const scope = isNamespaced ? `/namespaces/${namespace}` : ''
    return `/${gvr.group ? 'apis' : 'api'}/${object.apiVersion}${scope}/${gvr.resource}`
  }
}
