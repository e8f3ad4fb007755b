// A history skips hours and days, and nothing can set the API server's clock. That clock shows only
// in the times that it gives an object, so the history's time is put in their place.
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { FIELDS_TIME } from '#shared/tools/apiserver/verified-list.ts'

const CREATED = 'object.metadata.creationTimestamp'
const NOW = 'request.userInfo.extra.now[0]'

/** How conditions read the time, and what they read here. Where the API server gives no time, they still get none. */
const READINGS = [
  [CREATED, `(size(${CREATED}) > 0 ? ${NOW} : '')`],
  [FIELDS_TIME, `(${FIELDS_TIME} == 'unknown' ? 'unknown' : ${NOW})`],
] as const

const getNow = () => new Date(Date.now()).toISOString().replace(/\.\d+/, '')

function parseReplacing(json: string, pairs: readonly (readonly [string, string])[]): JsonObject {
  return JSON.parse(json, (key, value) =>
    key === 'expression' && typeof value === 'string'
      ? pairs.reduce((text, [from, to]) => text.replaceAll(from, to), value)
      : value,
  )
}

export class HistoryTime {
  /** The history's time of each object's creation, by its UID. */
  readonly #created = new Map<string, string>()

  /** The headers that give a request the model's user, and tell match conditions the time. */
  getHeaders(): Record<string, string> {
    return {
      'impersonate-user': 'dev@example.com',
      'impersonate-group': 'system:masters',
      'impersonate-extra-now': getNow(),
    }
  }

  /** Has the match conditions in a request's body read the time from those headers. */
  toServer(body: string): JsonObject {
    return parseReplacing(body, READINGS)
  }

  /** An answer with the conditions as they were written, and the history's times of creation. */
  fromServer(text: string): JsonObject {
    const body = parseReplacing(
      text,
      READINGS.map(([written, sent]) => [sent, written]),
    )
    for (const object of [body, ...objectsAt(body, 'items')]) {
      const uid = stringAt(object, 'metadata', 'uid')
      if (uid === '') continue
      // The first answer with an object is that to its creation.
      if (!this.#created.has(uid)) this.#created.set(uid, getNow())
      Object.assign(object.metadata!, { creationTimestamp: this.#created.get(uid) })
    }
    return body
  }
}
