import { writeFile } from 'node:fs/promises'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { writeWhole } from '#cli/files/write.ts'
import { KIB } from '#shared/limits/units.ts'
import { isStream, statIfThere } from '../sources/paths.ts'

/** Each write is a system call, so small chunks are joined up to what a pipe holds. */
const BATCH_CHARS = 64 * KIB

/** Prints chunks, and waits for backpressure. */
export function printChunks(io: Io, chunks: Iterable<string>, print = io.out): Promise<void> {
  return io.killable(async () => {
    for (const batch of toBatches(chunks, io)) {
      print(batch)
      await io.drained()
    }
  })
}

/** Replaces a file atomically, or writes into a pipe or a device. Throws `CONFIG_INVALID`. */
export async function writeChunks(io: Io, file: string, chunks: Iterable<string>): Promise<void> {
  const content = toBatches(chunks, io)
  const isOpenAlready = /^\/dev\/(std|fd\/)/.test(file)
  if (!isOpenAlready && !isStream(statIfThere(file))) return writeWhole([{ file, content }])
  try {
    await io.killable(() => writeFile(file, content, { flag: 'a' }))
  } catch (thrown) {
    const hasReaderLeft = (thrown as NodeJS.ErrnoException).code === 'EPIPE'
    if (!hasReaderLeft) throw badInput(`cannot write ${file}: ${fileReason(thrown)}`)
  }
}

function* toBatches(chunks: Iterable<string>, { signal }: Io): Generator<string> {
  let batch = ''
  for (const chunk of chunks) {
    batch += chunk
    if (batch.length < BATCH_CHARS) continue
    refuseInterrupted(signal)
    yield batch
    batch = ''
  }
  if (batch !== '') yield batch
}
