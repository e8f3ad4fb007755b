import type { Bytes } from '../bytes.ts'
import { AdmissionError, type CallName } from '../errors.ts'
import type { FetchResponse } from '../ports.ts'
import { Collector } from './collector.ts'

/**
 * The chunks that any body may have, and the bytes that it needs for each further one. Each chunk
 * takes microseconds of the thread that all reviews share, so millions of them would stop the others.
 */
const MAX_CHUNKS = 100_000
const BYTES_PER_CHUNK = 64

/** A body that would cost too much to read. It is reported like a broken connection, with its message. */
export class BodyError extends Error {
  override readonly name = 'BodyError'
}

export const TINY_CHUNKS =
  'the response has too many chunks of a few bytes; let the server or its proxy buffer it'

export function hasTinyChunks(chunks: number, bytes: number, most = MAX_CHUNKS): boolean {
  return chunks > most + bytes / BYTES_PER_CHUNK
}

/** Cancellation and byte accounting for reading a body. */
export interface BodyReader {
  signal: AbortSignal
  /** Called for every chunk; throwing stops the read. */
  onBytes(count: number): void
}

/**
 * The whole body of a response. Cancels it and throws the call's code as soon as
 * `Content-Length` or the bytes received exceed `maxBytes`. The header is used for nothing else.
 */
export async function readResponseBody(
  response: FetchResponse,
  maxBytes: number,
  reader: BodyReader,
  name: CallName,
): Promise<Bytes> {
  const announced = Number(response.headers.get('content-length') ?? 0)
  const body = announced > maxBytes ? undefined : await readUpTo(response, maxBytes, reader)
  if (body === undefined || body.length > maxBytes) {
    discard(response)
    throw AdmissionError.about(name, name.code, `more than ${maxBytes} bytes`, {
      host: name.host,
      reason: 'too-large',
    })
  }
  return body
}

/** The first `maxBytes` of an error body. */
export async function readStart(
  response: FetchResponse,
  maxBytes: number,
  reader: BodyReader,
): Promise<Bytes> {
  return (await readUpTo(response, maxBytes, reader)).slice(0, maxBytes)
}

/** Cancels an unread body. Transport errors are ignored, as is a body that has a reader already. */
export function discard(response: FetchResponse): void {
  if (response.body !== null) ignore(response.body.cancel())
}

/** All of the body, or what had arrived when it passed `maxBytes`. */
async function readUpTo(
  response: FetchResponse,
  maxBytes: number,
  { signal, onBytes }: BodyReader,
): Promise<Bytes> {
  if (response.body === null) return new Uint8Array(0)
  const reader = response.body.getReader()
  const giveUp = (): void => ignore(reader.cancel())
  signal.addEventListener('abort', giveUp, { once: true })
  try {
    const body = new Collector()
    for (let chunks = 0; body.length <= maxBytes; chunks++) {
      if (hasTinyChunks(chunks, body.length)) throw new BodyError(TINY_CHUNKS)
      const { done, value } = await reader.read()
      // A cancelled reader reports `done`, just like a complete body.
      signal.throwIfAborted()
      if (done) return body.toBytes()
      body.add(value)
      onBytes(value.length)
    }
    giveUp()
    return body.toBytes()
  } catch (thrown) {
    giveUp()
    throw thrown
  } finally {
    signal.removeEventListener('abort', giveUp)
  }
}

function ignore(ending: Promise<unknown>): void {
  ending.catch(() => undefined)
}
