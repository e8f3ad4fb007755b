import { Option } from 'commander'
import picocolors from 'picocolors'
import type { Io } from '#cli/common/io.ts'
import { writeWhole } from '#cli/files/write.ts'
import { KIB } from '#shared/limits/units.ts'
import { escapeOutput } from './terminal.ts'

/** Each write is a system call, so small parts are joined up to what a pipe holds. */
const BATCH_CHARS = 64 * KIB

export function outputFileOption(): Option {
  return new Option('--output-file <file>', 'write to this file instead of standard output')
}

/**
 * Writes the output of `render` to a file, without colours, or to standard output if the file is
 * absent or `-`. Untrusted text is escaped by `escapeOutput`. With `isNew`, it replaces no file.
 * Throws `CONFIG_INVALID`.
 */
export async function writeOutput(
  io: Io,
  file: string | undefined,
  render: (io: Io) => Iterable<string>,
  { isNew = false } = {},
): Promise<void> {
  if (file === undefined || file === '-') {
    for (const batch of toBatches(io, render(io))) {
      io.out(batch)
      await io.drained()
    }
    return
  }
  const plain = { ...io, colors: picocolors.createColors(false) }
  const content = toBatches(plain, render(plain))
  await writeWhole([{ file, content, isRedirect: true, replaces: isNew ? null : undefined }])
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
