import { closeSync, createReadStream, fstatSync, openSync, readFileSync, readSync } from 'node:fs'
import { readBoundedBytes } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { decodeText } from '#cli/files/encoding.ts'
import type { DiskPath } from '#cli/files/paths.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import type { PassedOver } from './omissions.ts'

/** Reads files within one total size limit. An unreadable file gives an error and undefined. */
export class SourceReader {
  readonly #io: Io
  readonly #omissions: PassedOver
  readonly #buffer = Buffer.allocUnsafe(MIB)
  #bytesLeft = MAX_SCAN_BYTES

  constructor(io: Io, omissions: PassedOver) {
    this.#io = io
    this.#omissions = omissions
  }

  file({ name, real }: DiskPath): string | undefined {
    try {
      return this.#text(this.#bytesOf(real))
    } catch (thrown) {
      return this.#failed(name, thrown)
    }
  }

  async stream({ name, absolute }: DiskPath): Promise<string | undefined> {
    try {
      const stream = absolute === '-' ? this.#io.input : createReadStream(absolute)
      return this.#text(await readBoundedBytes(stream, this.#bytesLeft))
    } catch (thrown) {
      return this.#failed(name, thrown)
    }
  }

  /**
   * Most files fit the shared buffer, which saves a stat call. The result is valid until the next
   * call.
   */
  #bytesOf(file: string): Uint8Array {
    const descriptor = openSync(file, 'r')
    try {
      for (let size = 0; size < this.#buffer.length;) {
        const more = readSync(descriptor, this.#buffer, size, this.#buffer.length - size, size)
        if (more === 0) return this.#buffer.subarray(0, size)
        size += more
      }
      if (fstatSync(descriptor).size > this.#bytesLeft) throw new RangeError()
      return readFileSync(descriptor)
    } finally {
      closeSync(descriptor)
    }
  }

  #text(bytes: Uint8Array): string {
    if (bytes.length > this.#bytesLeft) throw new RangeError()
    this.#bytesLeft -= bytes.length
    return decodeText(bytes)
  }

  #failed(name: string, thrown: unknown): undefined {
    const tooMuch = `one scan reads at most ${MAX_SCAN_BYTES / MIB} MiB`
    this.#omissions.unreadable(name, thrown instanceof RangeError ? tooMuch : thrown)
  }
}
