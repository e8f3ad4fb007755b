import { createReadStream } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import { MAX_INPUT_BYTES, MAX_POLICY_BYTES } from '#shared/limits/inputs.ts'
import { counted } from '#shared/numbers.ts'
import { lookalikeInName } from '#shared/yaml/lookalikes.ts'
import { withLineFeeds } from '#shared/yaml/parts.ts'
import { decodeLeniently, decodeText } from './encoding.ts'
import { fileReason } from './file-reason.ts'

/** A file's contents, with its path as the operator wrote it. */
export interface TextFile {
  file: string
  text: string
}

/**
 * Text of one file in UTF-8 or UTF-16, with line feeds for old Mac line ends. Throws with the given
 * code when it cannot be read, is too large, or is no such text.
 */
export async function readText(
  file: string,
  code: ErrorCode,
  maxBytes: number = MAX_POLICY_BYTES,
): Promise<TextFile> {
  const bytes = await readBytes(file, code, maxBytes)
  try {
    return { file, text: withLineFeeds(decodeText(bytes)) }
  } catch (thrown) {
    if (thrown instanceof AdmissionError) throw thrown
    throw unreadable(file, code, thrown)
  }
}

/** Bytes of one file. Throws with the given code when it cannot be read, or is too large. */
export async function readBytes(
  file: string,
  code: ErrorCode,
  maxBytes: number = MAX_POLICY_BYTES,
): Promise<Buffer> {
  try {
    const { size } = await stat(file)
    if (size > maxBytes) {
      throw new AdmissionError(code, `${file} has ${size} bytes; at most ${maxBytes} are read`)
    }
    return await readToEnd(file, maxBytes)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) throw thrown
    throw unreadable(file, code, thrown)
  }
}

/**
 * Reads a file like `readFile`. A device or a pipe reports no size and may be endless, so this
 * throws a `RangeError` once such a file has given more than `maxUnsizedBytes`.
 */
export async function readToEnd(file: string, maxUnsizedBytes = MAX_INPUT_BYTES): Promise<Buffer> {
  const stats = await stat(file)
  if (stats.isFile() && stats.size > 0) return readFile(file)
  const bytes = await buffer(createReadStream(file, { end: maxUnsizedBytes }))
  if (bytes.length <= maxUnsizedBytes) return bytes
  throw new RangeError(`it has more than ${maxUnsizedBytes} bytes`)
}

/** Creates the error for an unreadable path, with a hint if its name has look-alike characters. */
export function unreadable(file: string, code: ErrorCode, cause: unknown): AdmissionError {
  const isMissing = (cause as { code?: unknown }).code === 'ENOENT'
  const lookalike = isMissing ? lookalikeInName(file) : undefined
  const hint = lookalike === undefined ? '' : `; the name has ${lookalike}`
  return new AdmissionError(code, `cannot read ${file}: ${fileReason(cause)}${hint}`, { cause })
}

/**
 * Text of one file in UTF-8 or UTF-16, or undefined where there is none. Throws `CONFIG_INVALID`
 * when it cannot be read.
 */
export async function readTextIfThere(file: string): Promise<string | undefined> {
  try {
    return decodeLeniently(await readToEnd(file))
  } catch (thrown) {
    const { code } = thrown as { code?: string }
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    throw unreadable(file, 'CONFIG_INVALID', thrown)
  }
}

/** Bytes of a file, or undefined when there is none. Throws `CONFIG_INVALID` when it cannot be read. */
export async function readBytesIfThere(file: string): Promise<Uint8Array | undefined> {
  try {
    return await readToEnd(file)
  } catch (thrown) {
    if ((thrown as { code?: string }).code === 'ENOENT') return undefined
    throw unreadable(file, 'CONFIG_INVALID', thrown)
  }
}

/** `1 error`, `2 errors`. */
export function countErrors({ length }: readonly unknown[]): string {
  return counted(length, 'error')
}
