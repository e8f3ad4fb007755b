import { type Bytes, concat, fromBase64Url, fromUtf8, toBase64Url, utf8 } from '#shared/bytes.ts'
import { MAX_PLAYGROUND_BYTES } from '#shared/limits/pages.ts'
import { KIB } from '#shared/limits/units.ts'
import { hideSecrets } from './hide-secrets.ts'
import { isState, type PlaygroundState } from './state.ts'

/** The fragment of a link, characters: Firefox opens no URL of more than 1 MiB. */
export const MAX_LINK_CHARS = 1_000_000

// The state is JSON, deflated and in base64url. The checksum of zlib's format exposes a damaged
// link.
const PREFIX = '#v1.'

const DAMAGED = { problem: 'This link is damaged. Check that it was copied to its end.' }
const TOO_LARGE = { problem: 'This link holds more than the playground can open.' }
const OTHER_VERSION = { problem: 'This link was made by another version of the playground.' }

/**
 * The URL fragment that holds a state without its secrets; undefined if no browser could be trusted
 * to open it.
 */
export async function toFragment(state: PlaygroundState): Promise<string | undefined> {
  const json = utf8(JSON.stringify(hideSecrets(state)))
  if (json.length > MAX_PLAYGROUND_BYTES) return undefined
  const packed = await piped(json, new CompressionStream('deflate'))
  const fragment = packed && PREFIX + toBase64Url(packed)
  return fragment && fragment.length <= MAX_LINK_CHARS ? fragment : undefined
}

/** The state in a link or its fragment. What stands before the `#` does not matter. */
export async function readLink(
  link: string,
): Promise<{ state: PlaygroundState } | { problem: string }> {
  const fragment = link.slice(link.indexOf('#')).trim()
  if (fragment.length > MAX_LINK_CHARS) return TOO_LARGE
  if (!fragment.startsWith(PREFIX)) return /^#v\d+\./.test(fragment) ? OTHER_VERSION : DAMAGED
  const packed = fromBase64Url(fragment.slice(PREFIX.length))
  if (packed === undefined) return DAMAGED
  try {
    const json = await piped(packed, new DecompressionStream('deflate'))
    if (json === undefined) return TOO_LARGE
    const state: unknown = JSON.parse(fromUtf8(json))
    return isState(state) ? { state } : OTHER_VERSION
  } catch {
    return DAMAGED
  }
}

/** Undefined as soon as the output is too large. */
async function piped(
  input: Bytes,
  codec: CompressionStream | DecompressionStream,
): Promise<Bytes | undefined> {
  // Browsers inflate each chunk whole, to as much as a thousand times its size.
  const source = new ReadableStream<BufferSource>({
    start(controller) {
      for (let at = 0; at < input.length; at += KIB)
        controller.enqueue(input.subarray(at, at + KIB))
      controller.close()
    },
  })
  const reader = source.pipeThrough(codec).getReader()
  const chunks: Uint8Array[] = []
  for (let size = 0; size <= MAX_PLAYGROUND_BYTES;) {
    const { done, value } = await reader.read()
    if (done) return concat(...chunks)
    chunks.push(value)
    size += value.length
  }
  await reader.cancel()
  return undefined
}
