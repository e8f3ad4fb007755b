import { createReadStream, readFileSync, statSync } from 'node:fs'
import { decodeText } from '#functions/disk/encoding.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan-command.ts'
import { MIB } from '#shared/limits/units.ts'
import { boundedBytes } from '../../common/input.ts'
import type { Io } from '../../common/io.ts'
import type { Omissions } from './omissions.ts'
import type { DiskPath } from './paths.ts'

/** Reads texts within one bound for all of them. What cannot be read is a fault, and undefined. */
export class SourceReader {
  readonly #io: Io
  readonly #omissions: Omissions
  #bytesLeft = MAX_SCAN_BYTES

  constructor(io: Io, omissions: Omissions) {
    this.#io = io
    this.#omissions = omissions
  }

  file({ name, real }: DiskPath): string | undefined {
    try {
      if (statSync(real).size > this.#bytesLeft) throw new RangeError()
      return this.#text(readFileSync(real))
    } catch (thrown) {
      return this.#failed(name, thrown)
    }
  }

  async stream({ name, absolute }: DiskPath): Promise<string | undefined> {
    try {
      const stream = absolute === '-' ? this.#io.input : createReadStream(absolute)
      return this.#text(await boundedBytes(stream, this.#bytesLeft))
    } catch (thrown) {
      return this.#failed(name, thrown)
    }
  }

  #text(bytes: Uint8Array): string {
    this.#bytesLeft -= bytes.length
    return decodeText(bytes)
  }

  #failed(name: string, thrown: unknown): undefined {
    const tooMuch = `one scan reads at most ${MAX_SCAN_BYTES / MIB} MiB`
    this.#omissions.unreadable(name, thrown instanceof RangeError ? tooMuch : thrown)
  }
}
