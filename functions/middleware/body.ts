import { type Bytes, concat, fromUtf8 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { estimateMemory } from '#shared/json.ts'
import { REVIEW_COST_BYTES } from '#shared/limits/review.ts'
import { quote } from '#shared/truncate.ts'
import { bodyTooLate, type ReviewMemory } from './concurrency.ts'
import type { Bindings, BodySource } from './http.ts'

/** A request body's text, or the error and whatever was read of its beginning. */
export type Body =
  { status: 'text'; text: string } | { status: 'refused'; error: AdmissionError; head: string }

/**
 * An oversized body is drained up to this multiple of the limit, so the caller gets the response.
 */
const DRAIN_FACTOR = 4
/** Enough of a body to contain the uid. */
const HEAD_BYTES = 1024

/**
 * Reads a request's JSON body as text, and reserves the memory that parsing it will take. Fails
 * with `DEADLINE_EXCEEDED` if the signal fires first. A compressed body is never decompressed.
 */
export async function readBody(
  { type = '', body }: { type: string | undefined; body: Bindings['body'] },
  maxBytes: number,
  signal: AbortSignal,
  memory: ReviewMemory,
): Promise<Body> {
  if (!/^application\/json *(;|$)/i.test(type)) {
    const message = `Content-Type must be application/json, is ${quote(type)}`
    const error = new AdmissionError('CONTENT_TYPE_UNSUPPORTED', message)
    return { status: 'refused', error, head: '' }
  }
  const read =
    typeof body === 'function'
      ? await collect(body, maxBytes, signal, memory)
      : checkBody(body, maxBytes)
  if (read.status === 'refused') return read
  const error = memory.hold(REVIEW_COST_BYTES.review + estimateMemory(read.text))
  return error === undefined
    ? read
    : { status: 'refused', error, head: read.text.slice(0, HEAD_BYTES) }
}

/** Checks the size of a buffered body and decodes it. */
function checkBody(body: string | Bytes, maxBytes: number): Body {
  if (typeof body !== 'string') {
    return body.length > maxBytes ? tooLarge(body, maxBytes) : decode(body)
  }
  // A UTF-16 unit takes one to three bytes, so most strings need not be measured.
  const fits = body.length * 3 <= maxBytes || new TextEncoder().encode(body).length <= maxBytes
  return fits ? { status: 'text', text: body } : tooLarge(body.slice(0, HEAD_BYTES), maxBytes)
}

/** Reserves memory only for bytes received, so a large `Content-Length` reserves nothing. */
async function collect(
  source: BodySource,
  maxBytes: number,
  signal: AbortSignal,
  memory: ReviewMemory,
): Promise<Body> {
  let chunks: Uint8Array[] = []
  let head: Uint8Array = new Uint8Array()
  let length = 0
  let refusal: AdmissionError | undefined
  const drop = (error: AdmissionError | undefined) => {
    refusal = error
    chunks = []
    memory.hold(0)
  }
  const refused = (error: AdmissionError): Body => ({
    status: 'refused',
    error,
    head: getHead(head),
  })
  try {
    await source((chunk) => {
      if (length < HEAD_BYTES) head = concat(head, chunk.subarray(0, HEAD_BYTES - length))
      length += chunk.length
      if (length > maxBytes) drop(undefined)
      else if (refusal === undefined) {
        chunks.push(chunk)
        const error = memory.hold(length + chunks.length * REVIEW_COST_BYTES.chunk, drop)
        if (error !== undefined) drop(error)
      }
      return length <= maxBytes * DRAIN_FACTOR
    }, signal)
  } catch (cause) {
    return refused(
      new AdmissionError('REVIEW_INVALID', 'the body ended before it was complete', { cause }),
    )
  }
  if (length > maxBytes) return tooLarge(head, maxBytes)
  if (refusal !== undefined) return refused(refusal)
  if (signal.aborted) return refused(bodyTooLate())
  return decode(joined(chunks, length))
}

/** Unlike `concat`, this takes more chunks than a call can have arguments. */
function joined(chunks: readonly Uint8Array[], length: number): Uint8Array {
  if (chunks.length === 1 && chunks[0] !== undefined) return chunks[0]
  const bytes = new Uint8Array(length)
  let at = 0
  for (const chunk of chunks) {
    bytes.set(chunk, at)
    at += chunk.length
  }
  return bytes
}

function decode(bytes: Uint8Array): Body {
  try {
    return { status: 'text', text: fromUtf8(bytes) }
  } catch (cause) {
    const error = new AdmissionError('JSON_INVALID', 'the body is not UTF-8', { cause })
    return { status: 'refused', error, head: getHead(bytes) }
  }
}

function tooLarge(head: string | Uint8Array, maxBytes: number): Body {
  const error = new AdmissionError(
    'REQUEST_TOO_LARGE',
    `the AdmissionReview is larger than ${maxBytes} bytes; make the object smaller, or else a matchCondition in each policy can let it in unchecked`,
  )
  return { status: 'refused', error, head: typeof head === 'string' ? head : getHead(head) }
}

/** Decodes the beginning of a body, tolerating invalid UTF-8. */
function getHead(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes.subarray(0, HEAD_BYTES))
}
