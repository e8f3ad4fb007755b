import { readFileSync, statSync } from 'node:fs'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { decodeText, detectEncoding, encodeLike } from '#cli/files/encoding.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { resolveRealPath, toDiskPath } from '#cli/files/paths.ts'
import { writeWhole } from '#cli/files/write.ts'
import { counted } from '#shared/numbers.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'
import { formatUnifiedDiff } from '#shared/tools/scan/fix/diff.ts'
import { fixFiles } from '#shared/tools/scan/fix/files.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import type { ScanNotice, ScanReport } from '#shared/tools/scan/report.ts'
import type { GatheredInput, ScanDelivery, ScanJob } from './job.ts'

type Change = Awaited<ReturnType<typeof fixFiles>>['changes'][number]

const WRITE_BITS = 0o222

/** Applies the fixes and returns the state after. A dry run returns the state before, and a diff. */
export async function fixOnDisk(
  { io, flags }: ScanJob,
  input: GatheredInput,
  scan: (input: ScanInput) => Promise<ScanReport>,
): Promise<ScanDelivery> {
  const piped = new Set(input.files.filter(({ isPiped }) => isPiped).map(({ name }) => name))
  const { changes, left, leftBefore, before, after } = await fixFiles(
    input,
    scan,
    (name) => !piped.has(name),
  )
  if (flags.dryRun) {
    const { diff, notes } = getDiff(changes)
    return {
      ...withNotes(input, before, [...leftBefore, ...notes, summary('would fix', changes)]),
      diff,
    }
  }
  const { saved, errors } = await saveAll(io, changes)
  const texts = new Map(saved.map((change) => [change.name, change.after]))
  const files = input.files.map((file) => ({ ...file, text: texts.get(file.name) ?? file.text }))
  const fixed = { ...input, files, errors: [...(input.errors ?? []), ...errors] }
  const report = errors.length === 0 ? after : await scan(fixed)
  return withNotes(fixed, report, [...left, summary('fixed', saved)])
}

async function saveAll(io: Io, changes: readonly Change[]) {
  const saved: Change[] = []
  const errors: InputError[] = []
  for (const change of changes) {
    refuseInterrupted(io.signal)
    try {
      await save(change)
      saved.push(change)
    } catch (thrown) {
      errors.push({ message: `${change.name} was not fixed: ${fileReason(thrown)}` })
    }
  }
  return { saved, errors }
}

async function save({ name, before, after }: Change): Promise<void> {
  // A read-only file could still be replaced, because that needs only a writable folder.
  if ((statSync(name).mode & WRITE_BITS) === 0) throw new Error('it is read-only')
  const bytes = readFileSync(name)
  if (decodeText(bytes) !== before) throw new Error('it has changed since it was read')
  await writeWhole([{ file: name, content: encodeLike(bytes, after), replaces: bytes }])
}

/** git compares bytes and follows no links, so the diff has the byte order mark and real path. */
function getDiff(changes: readonly Change[]) {
  const diff: string[] = []
  const notes: InputError[] = []
  for (const { name, before, after } of changes) {
    const bytes = readFileSync(name)
    const stored = (text: string) => encodeLike(bytes, text).toString()
    if (detectEncoding(bytes) === 'utf-8')
      diff.push(
        formatUnifiedDiff(toDiskPath(resolveRealPath(name)).name, stored(before), stored(after)),
      )
    else
      notes.push({ message: `${name} is left out of the diff, because a diff cannot hold UTF-16` })
  }
  return { diff, notes }
}

function summary(verb: string, changes: readonly Change[]): InputError {
  const fixed = changes.reduce((sum, change) => sum + change.fixed, 0)
  return { message: `${verb} ${counted(fixed, 'field')} in ${counted(changes.length, 'file')}` }
}

/** The input gets the notes too, so that a further scan of it keeps them. */
function withNotes(
  input: ScanInput,
  report: ScanReport,
  notes: readonly InputError[],
): ScanDelivery {
  const notices = notes.map((note): ScanNotice => ({ ...note, type: 'info' }))
  return {
    input: { ...input, notices: [...(input.notices ?? []), ...notices] },
    report: { ...report, notices: [...report.notices, ...notices] },
  }
}
