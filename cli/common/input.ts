import { createReadStream } from 'node:fs'
import { decodeText } from '#cli/files/encoding.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import type { TextFile } from '#cli/files/read.ts'
import { MAX_INPUT_BYTES } from '#shared/limits/inputs.ts'
import { badInput } from './errors.ts'
import type { Io } from './io.ts'

/** What messages call standard input, as kubectl's do. */
export const STDIN = 'STDIN'

/** The files that kubectl reads in a folder. */
export const MANIFEST_NAME = /\.(ya?ml|json)$/i

/** The text of a file, a pipe or, for `-`, standard input. Throws `CommandError`. */
export async function readInput(
  io: Io,
  name: string,
  maxBytes = MAX_INPUT_BYTES,
): Promise<TextFile> {
  const file = name === '-' ? STDIN : name
  try {
    const stream = name === '-' ? io.input : createReadStream(name)
    return { file, text: decodeText(await readBoundedBytes(stream, maxBytes)) }
  } catch (thrown) {
    throw badInput(`cannot read ${file}: ${fileReason(thrown)}`)
  }
}

/** All bytes of a stream. Throws a `RangeError` as soon as there are too many. */
export async function readBoundedBytes(
  stream: AsyncIterable<Uint8Array>,
  maxBytes: number,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of stream) {
    size += chunk.length
    if (size > maxBytes) throw new RangeError(`it has more than ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/** Throws `CommandError` if more than one of these paths is `-`. */
export function refuseStdinTwice(paths: readonly (string | undefined)[]): void {
  if (paths.filter((each) => each === '-').length > 1)
    throw badInput('standard input can be read only once')
}
