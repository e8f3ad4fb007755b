import type { IncomingMessage } from 'node:http'
import type { Readable, Transform } from 'node:stream'
import { BodyError, hasTinyChunks, TINY_CHUNKS } from '#shared/http/body.ts'
import { BODY_READ_AHEAD_BYTES } from '#shared/limits/registry.ts'
import type { ChunkReader } from '#shared/ports.ts'

/** The most content codings in one response. Servers use one, and each takes memory to decode. */
const MAX_CONTENT_CODINGS = 5

/** The tiny chunks of a compressed body, each of which takes a trip to another thread. */
const MAX_PACKED_CHUNKS = 10_000

/** How much longer than twice its content a compressed body may be. This covers what waits to be unpacked. */
const MAX_PADDING_BYTES = 1024 * 1024

type Chunk = Awaited<ReturnType<ChunkReader['read']>>

const UNPACKERS = new Map<string, 'createUnzip' | 'createBrotliDecompress'>([
  ['gzip', 'createUnzip'],
  ['x-gzip', 'createUnzip'],
  ['deflate', 'createUnzip'],
  ['br', 'createBrotliDecompress'],
])

/** A response body that is decompressed as it is read, so a size limit also bounds the work. */
export class ReceivedBody implements ChunkReader {
  readonly #received: IncomingMessage
  readonly #unpackers: readonly Transform[]
  readonly #source: Readable
  readonly #chunks: Uint8Array[] = []
  #bytes = 0
  #end: { error?: unknown } | undefined
  #wake: (() => void) | undefined

  /** `accepted` is the request's `Accept-Encoding`. Throws for more than `MAX_CONTENT_CODINGS`. */
  constructor(received: IncomingMessage, encoding: string | null, accepted: string) {
    this.#received = received
    this.#unpackers = encoding === null ? [] : createDecoders(encoding, accepted)
    const fail = (cause: Error) => this.#fail(cause)
    let source: Readable = received.on('error', fail)
    let packedChunks = 0
    let packedBytes = 0
    let unpackedBytes = 0
    if (this.#unpackers.length > 0) {
      // Proxies label empty bodies as compressed too, which zlib takes for a truncated stream.
      received.on('end', () => received.readableDidRead || this.stop({}))
      // The reader cannot count these chunks and bytes, which may unpack to nothing.
      received.on('data', (chunk: Uint8Array) => {
        packedChunks++
        packedBytes += chunk.length
        if (this.#end) return
        if (hasTinyChunks(packedChunks, unpackedBytes, MAX_PACKED_CHUNKS)) {
          fail(new BodyError(TINY_CHUNKS))
        } else if (packedBytes > MAX_PADDING_BYTES + 2 * unpackedBytes) {
          fail(createCompressionError('is far longer than what it unpacks to'))
        }
      })
    }
    for (const unpacker of this.#unpackers) source = source.pipe(unpacker).on('error', fail)
    this.#source = source
    source.on('end', () => this.stop({}))
    source.on('data', (chunk: Uint8Array) => {
      if (this.#end !== undefined) return
      this.#chunks.push(chunk)
      this.#bytes += chunk.length
      unpackedBytes += chunk.length
      if (this.#bytes > BODY_READ_AHEAD_BYTES) source.pause()
      this.#wake?.()
    })
  }

  getReader(): ChunkReader {
    return this
  }

  async read(): Promise<Chunk> {
    while (this.#chunks.length === 0 && this.#end === undefined) {
      this.#source.resume()
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    if (this.#end !== undefined && 'error' in this.#end) throw this.#end.error
    const value = this.#chunks.shift()
    if (value === undefined) return { done: true }
    this.#bytes -= value.length
    return { done: false, value }
  }

  async cancel(): Promise<void> {
    this.#chunks.length = 0
    this.stop({})
  }

  /** What happens to the connection after the last byte does not matter. */
  disconnected(cause: Error): void {
    if (!this.#received.complete) this.#fail(cause)
  }

  #fail(cause: Error): void {
    this.stop({ error: new TypeError('terminated', { cause }) })
  }

  /** Ends the body. Its connection is used again if all of it has arrived, and closed otherwise. */
  stop(end: { error?: unknown }): void {
    if (this.#end !== undefined) return
    this.#end = end
    const received = this.#received
    if (this.#unpackers.length > 0) received.unpipe()
    for (const unpacker of this.#unpackers) unpacker.destroy()
    if (received.complete) received.resume()
    else received.destroy()
    this.#wake?.()
  }
}

function createCompressionError(problem: string): BodyError {
  return new BodyError(`the response ${problem}; turn off compression in the server or its proxy`)
}

/** None if a coding is unknown: the body is then given as it came, as the Fetch standard says. */
function createDecoders(encoding: string, accepted: string): Transform[] {
  const codings = encoding.toLowerCase().split(',')
  if (codings.length > MAX_CONTENT_CODINGS) {
    throw createCompressionError(`is compressed more than ${MAX_CONTENT_CODINGS} times`)
  }
  const makers = codings.flatMap((coding) => UNPACKERS.get(coding.trim()) ?? [])
  if (makers.length < codings.length) return []
  // A few bytes can make a Brotli decoder take 16 MiB, which nothing counts.
  const brotlis = makers.filter((maker) => maker === 'createBrotliDecompress').length
  if (brotlis > (/\bbr\b/i.test(accepted) ? 1 : 0)) {
    throw createCompressionError('has Brotli compression that was not asked for')
  }
  const zlib = process.getBuiltinModule('node:zlib')
  return makers.reverse().map((maker) => zlib[maker]())
}
