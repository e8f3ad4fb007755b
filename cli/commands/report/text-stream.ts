import { isUtf8 } from 'node:buffer'
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { detectEncoding } from '#cli/files/encoding.ts'

/** Replaces undecodable bytes. It is a control character, so JSON that contains it is invalid. */
export const NO_TEXT = '\u001a'

/** Firehose may compress what CloudWatch has compressed already. */
const GZIP_LAYERS = 2

/**
 * Decodes a log in pieces, with `\n` for every line end. Compression and encoding are detected from
 * the first bytes, because Firehose's objects and standard input have no file extension.
 */
export async function* decodeText(
  bytes: AsyncIterable<Uint8Array>,
  layers = GZIP_LAYERS,
): AsyncGenerator<string> {
  const { start, whole } = await peek(bytes)
  if (isGzip(start) && layers > 0) {
    // An error of either stream reaches the reader through the last one.
    const unzipped = pipeline(Readable.from(whole), createGunzip(), () => undefined)
    yield* decodeText(unzipped, layers - 1)
    return
  }
  // A file that was rotated while being written starts with zeros, but is not UTF-16.
  const encoding = start[0] === 0 && start[1] === 0 ? 'utf-8' : detectEncoding(start)
  let endedInReturn = false
  for await (const piece of encoding === 'utf-8' ? getUtf8(whole) : decode(whole, encoding)) {
    if (piece === '') continue
    const rest: string = endedInReturn && piece.startsWith('\n') ? piece.slice(1) : piece
    endedInReturn = piece.endsWith('\r')
    yield rest.includes('\r') ? rest.replaceAll(/\r\n?/g, '\n') : rest
  }
}

export function isGzip([first, second]: Uint8Array): boolean {
  return first === 0x1f && second === 0x8b
}

/** Returns at least the first two bytes of a stream, and the whole stream. */
async function peek(bytes: AsyncIterable<Uint8Array>) {
  const iterator = bytes[Symbol.asyncIterator]()
  let start = Buffer.alloc(0)
  while (start.length < 2) {
    const next = await iterator.next()
    if (next.done) break
    start = Buffer.concat([start, next.value])
  }
  async function* whole() {
    yield start
    yield* { [Symbol.asyncIterator]: () => iterator }
  }
  return { start, whole: whole() }
}

async function* decode(bytes: AsyncIterable<Uint8Array>, encoding: string) {
  const decoder = new TextDecoder(encoding)
  for await (const chunk of bytes) yield decoder.decode(chunk, { stream: true })
  yield decoder.decode().replaceAll('\uFFFD', NO_TEXT)
}

async function* getUtf8(bytes: AsyncIterable<Uint8Array>) {
  let held = Buffer.alloc(0)
  for await (const chunk of bytes) {
    const joined = Buffer.concat([held, chunk])
    const end = getLastCharacter(joined)
    held = joined.subarray(end)
    yield marked(joined.subarray(0, end))
  }
  yield marked(held)
}

/** Where a last character of several bytes starts, which the next chunk may complete. */
function getLastCharacter(bytes: Uint8Array): number {
  const index = bytes.subarray(-3).findLastIndex((byte) => byte >= 0xc0)
  return index < 0 ? bytes.length : Math.max(0, bytes.length - 3) + index
}

function marked(bytes: Buffer): string {
  const text = bytes.toString()
  return isUtf8(bytes) ? text : text.replaceAll('\uFFFD', NO_TEXT)
}
