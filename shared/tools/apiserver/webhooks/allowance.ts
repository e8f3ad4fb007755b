import type { JsonObject, JsonValue } from '../../../json.ts'
import { MAX_PATCH_COPY_BYTES } from '../../../limits/review.ts'
import type { WebhookClient } from '../webhook-client.ts'

/**
 * JSON values in all answers of one request and in the objects that they patch: a few seconds of
 * work, and enough for a thousand patches of a large Pod.
 */
const MAX_WEBHOOK_VALUES = 600_000

/** JSON text that counts as one such value, characters: about what a value takes with its key. */
const CHARS_PER_VALUE = 16

export const ALLOWANCE_SPENT =
  'the answers and patches of earlier webhooks reached the size limit for one simulated request'

/**
 * Bounds the work that the webhooks of one request cause. The API server relies on timeouts, but
 * scripted responses take no time. Once the allowance is spent, replies are `unknown`.
 */
export class HookAllowance {
  #values = MAX_WEBHOOK_VALUES

  get isSpent(): boolean {
    return this.#values < 0
  }

  /** Counts each answer, and drops those that arrive after the allowance is spent. */
  metered(answer: WebhookClient): WebhookClient {
    return async (call) => {
      const reply = await answer(call)
      if (this.isSpent) return { by: 'nobody', type: 'unknown', reason: ALLOWANCE_SPENT }
      if (reply.type === 'response') this.#values -= reply.body.length / CHARS_PER_VALUE
      return reply
    }
  }

  /** However short a patch is, the whole object is decoded again, and each copy may double it. */
  countPatch(object: JsonObject, operations: readonly JsonObject[]): void {
    const size = getSize(object)
    const copies = operations.filter(({ op }) => op === 'copy').length
    this.#values -= Math.min(size * 2 ** copies, size + MAX_PATCH_COPY_BYTES / CHARS_PER_VALUE)
  }
}

/** The characters of a string are copied in bulk, so this many take as long as one value. */
const STRING_CHARS_PER_VALUE = 128

function getSize(value: JsonValue): number {
  if (typeof value === 'string') return 1 + value.length / STRING_CHARS_PER_VALUE
  if (typeof value !== 'object' || value === null) return 1
  return Object.values(value).reduce((sum: number, each) => sum + getSize(each), 1)
}
