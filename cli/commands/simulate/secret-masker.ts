import { getName, objectsAt, stringAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import {
  isSecretPath,
  Mask,
  mapSecretValues,
  type PublicTexts,
} from '#shared/tools/apiserver/display/mask.ts'
import { lastApplied } from '#shared/tools/apiserver/merge/last-applied.ts'
import type { InputObject } from '#shared/tools/apiserver/source.ts'
import type { TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import { findHooks } from './hooks.ts'

/** Anything shorter is a placeholder, and may be an ordinary word. */
const MIN_TOKEN_CHARS = 16

/**
 * Tracks the values to mask. A Secret's values are searched for only in requests that could have
 * read it: a password `postgres` should not blank out every image of that name.
 */
export class SecretMasker {
  #tokens: string[] = []
  #secrets: JsonObject[] = []
  #names: string[] = []
  readonly #lookedUp = new Set<JsonObject>()

  learn(objects: readonly InputObject[]): void {
    const tokens = findHooks(objects).flatMap(({ own }) => own?.token ?? [])
    this.#tokens = tokens.filter(({ length }) => length >= MIN_TOKEN_CHARS)
    this.#names = objects.flatMap(({ object }) => [
      getName(object),
      stringAt(object, 'metadata', 'namespace'),
    ])
    this.#secrets = objects.map(({ object }) => object).filter(({ kind }) => kind === 'Secret')
  }

  /** Notes an object that a policy has read. */
  lookedUp(object: JsonObject): void {
    if (object.kind === 'Secret') this.#lookedUp.add(object)
  }

  /** The Secrets that may be the parameter of this step. */
  paramsOf({ param }: TraceStep): JsonObject[] {
    return param ? this.#secrets.filter((secret) => param.endsWith(`/${getName(secret)}`)) : []
  }

  /** Returns the mask for messages about the input as a whole. */
  maskOfAll(): Mask {
    const values = [...this.#tokens, ...this.#secrets.flatMap((each) => valuesIn(each))]
    return new Mask(values, { names: this.#names })
  }

  maskFor(simulation: Simulation): Mask {
    const { group, resource } = simulation.request.resource
    const isSecret = group === '' && resource === 'secrets'
    const read = [
      ...this.#lookedUp,
      ...simulation.result.steps.flatMap((step) => this.paramsOf(step)),
    ]
    const own = isSecret ? this.#valuesOfRequest(simulation) : []
    const values = [...read.flatMap((each) => valuesIn(each)), ...own]
    const known = values.length > 0 ? collectPublicTexts(simulation, isSecret) : { names: [] }
    return new Mask([...this.#tokens, ...values], known, isSecret)
  }

  #valuesOfRequest({ request, result }: Simulation): string[] {
    const { operation, name, object, stored, patch } = request
    const collection = operation === 'DELETE' && !name ? this.#secrets : []
    const objects = [object, stored, patch?.body, result.object, result.oldObject, ...collection]
    const changes = result.steps.flatMap((step) => step.changes ?? [])
    return [
      ...objects
        .filter(isJsonObject)
        .flatMap((each) => [...valuesIn(each), ...valuesIn(lastApplied(each))]),
      ...objectsAt(patch?.body).flatMap((each) => valuesIn(each.value, stringAt(each, 'path'))),
      ...changes.flatMap(({ path, after }) => valuesIn(after, path)),
    ]
  }
}

/** Each value of a Secret, or of its part at `path`, both plain and in base64. */
function valuesIn(value: JsonValue = null, path = ''): string[] {
  const found: string[] = []
  mapSecretValues(value, path, (text, at) => {
    const isEncoded = /^\/?data\b/.test(at)
    found.push(
      text,
      isEncoded ? Buffer.from(text, 'base64').toString() : Buffer.from(text).toString('base64'),
    )
    return text
  })
  return found
}

/**
 * Collects the texts of a request that did not come from a Secret, even if one has the same value.
 */
function collectPublicTexts({ request, result }: Simulation, isSecret: boolean): PublicTexts {
  const { namespace = '', resource } = request
  const object = request.object ?? result.oldObject ?? request.patch?.body
  const name = request.name || getName(request.object)
  // In round 1, plugins can repeat what a webhook or policy has put into the object.
  const filledIn = result.steps
    .filter(({ stage, round }) => round === 0 && !/webhook|policy/.test(stage))
    .flatMap(({ changes = [] }) => changes)
  const fields = [{ path: '', after: object }, ...filledIn]
    .flatMap(({ path, after }) => stringsIn(after, path))
    // Deployment tools keep a copy of the whole manifest in an annotation.
    .filter(({ path }) => !path.includes('annotations') && !(isSecret && isSecretPath(path)))
  const actors = result.steps.flatMap((step) => [step.name, step.parent ?? step.name])
  return {
    names: [name, namespace, ...actors],
    fields: fields.map(({ text }) => text),
    phrases: [
      `${resource.resource} "${name}"`,
      `${stringAt(object, 'kind')} "${name}"`,
      `namespaces "${namespace}"`,
      ...actors.flatMap(phrasesAbout),
    ],
  }
}

/** Returns the text that the API server wraps around the message of a webhook or policy. */
function phrasesAbout(name: string): string[] {
  return [
    `admission webhook "${name}" denied the request`,
    `Internal error occurred: failed calling webhook "${name}"`,
    `ValidatingAdmissionPolicy '${name}'`,
    `with binding '${name}'`,
  ]
}

function stringsIn(value: JsonValue | undefined, path: string): { path: string; text: string }[] {
  if (typeof value === 'string') return [{ path, text: value }]
  return Object.entries(value ?? {}).flatMap(([key, member]) => stringsIn(member, `${path}/${key}`))
}
