import { writeFile } from 'node:fs/promises'
import { Option } from 'commander'
import picocolors from 'picocolors'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { KIB } from '#shared/limits/units.ts'
import { escapeOutput } from './terminal.ts'

/** Each write is a system call, so small parts are joined up to what a pipe holds. */
const BATCH_CHARS = 64 * KIB

export function outputFileOption(): Option {
  return new Option('--output-file <file>', 'write to this file instead of standard output')
}

/**
 * Writes the output of `render` to a file, without colours, or to standard output if the file is
 * absent or `-`. Untrusted text is escaped by `escapeOutput`. Throws `CommandError`.
 */
export async function writeOutput(
  io: Io,
  file: string | undefined,
  render: (io: Io) => Iterable<string>,
): Promise<void> {
  if (file === undefined || file === '-') {
    for (const batch of toBatches(io, render(io))) {
      io.out(batch)
      await io.drained()
    }
    return
  }
  try {
    const plain = { ...io, colors: picocolors.createColors(false) }
    await writeFile(file, toBatches(plain, render(plain)))
  } catch (thrown) {
    if (!(thrown instanceof Error && 'syscall' in thrown)) throw thrown
    throw badInput(`cannot write ${file}: ${fileReason(thrown)}`)
  }
}

function* toBatches(io: Io, parts: Iterable<string>): Generator<string> {
  let batch = ''
  for (const part of parts) {
    batch += part
    if (batch.length < BATCH_CHARS) continue
    yield escapeOutput(io, batch)
    batch = ''
  }
  if (batch !== '') yield escapeOutput(io, batch)
}
