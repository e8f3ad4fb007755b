import { MAX_FIX_SCANS } from '../../../limits/scan.ts'
import type { InputError } from '../../apiserver/source.ts'
import { grouped } from '../../grouped.ts'
import type { ScanFile, ScanInput } from '../input.ts'
import { formatField } from '../names.ts'
import type { ScanReport } from '../report.ts'
import { collectEdits, toPathKey } from './edit.ts'
import { Repair } from './repair.ts'
import { isSopsFile, isTemplateFile } from './text/templates.ts'
import { Trials } from './trials.ts'

export interface FixedFiles {
  /** `fixed` counts fields. */
  changes: { name: string; before: string; after: string; fixed: number }[]
  /** The fixes that were not applied, and why. Locations refer to the fixed files. */
  left: InputError[]
  /** The same list, with locations in the original files. */
  leftBefore: InputError[]
  before: ScanReport
  after: ScanReport
}

/** Applies the fixes that a further scan confirms. Writing the files is up to the caller. */
export async function fixFiles(
  input: ScanInput,
  scan: (input: ScanInput) => Promise<ScanReport>,
  mayEdit: (name: string) => boolean,
): Promise<FixedFiles> {
  const before = await scan(input)
  if (before.unlisted > 0) {
    const message =
      'nothing is fixed: the scan is too large to check fixes; fix fewer files at a time'
    return { changes: [], left: [{ message }], leftBefore: [{ message }], before, after: before }
  }
  const closed = new Map(input.files.map((file) => [file.name, findWhyUneditable(file, mayEdit)]))
  const repairs = before.objects.map((_, index) => new Repair(index))
  for (const { rendered } of input.files) {
    const why = `it is rendered by the ${rendered?.from.type} ${rendered?.from.name}; edit it yourself`
    for (const { name } of rendered?.sources ?? []) closed.set(name, why)
  }
  for (const [name, copies] of grouped(input.files, (file) => file.name))
    if (copies.length > 1) closed.set(name, 'it is applied more than once; edit it yourself')
  const fileOf = ({ index }: Repair) => before.objects[index]?.place.file ?? ''
  const trials = new Trials({ files: input.files, report: before }, (files) =>
    scan(withFiles(input, files)),
  )
  await trials.run(repairs.filter((repair) => closed.get(fileOf(repair)) === undefined))

  const { files, report: after } = trials.state
  const byFile = grouped(repairs, fileOf)
  const changes = input.files.flatMap(({ name, text }, index) => {
    const edited = files[index]?.text ?? text
    const fixed = (byFile.get(name) ?? []).reduce((sum, repair) => sum + repair.fixed, 0)
    return edited === text ? [] : { name, before: text, after: edited, fixed }
  })
  const leftIn = (placed: ScanReport) =>
    [...byFile].flatMap(([name, inFile]) => {
      const errors = inFile.flatMap((repair) => getLeft(repair, after, placed))
      const why = closed.get(name)
      return why && errors[0]
        ? { message: `the file is not fixed: ${why}`, place: errors[0].place }
        : errors
    })
  return { changes, left: leftIn(after), leftBefore: leftIn(before), before, after }
}

function findWhyUneditable(file: ScanFile, mayEdit: (name: string) => boolean): string | undefined {
  if (!mayEdit(file.name)) return 'it cannot be edited in place'
  if (isSopsFile(file))
    return 'SOPS has encrypted it, and an edit would break its MAC; use sops edit'
  return isTemplateFile(file.text) ? 'it is a template' : undefined
}

/** A file can be both scanned and given as policies. */
function withFiles(input: ScanInput, files: readonly ScanFile[]): ScanInput {
  const originals = new Map(
    input.files.map(({ name, text }, index) => [name, { text, edited: files[index] }]),
  )
  const policies = input.policies?.map((file) => {
    const original = originals.get(file.name)
    return original?.text === file.text ? (original.edited ?? file) : file
  })
  return { ...input, files, policies }
}

function getLeft(repair: Repair, after: ScanReport, placed: ScanReport): InputError[] {
  const [object, shown] = [after.objects[repair.index], placed.objects[repair.index]]
  const edits = object ? collectEdits(object) : []
  if (shown === undefined || edits.length === 0) return []
  const places = new Map(collectEdits(shown).map(({ path, place }) => [toPathKey(path), place]))
  return edits.map((edit) => {
    const why =
      edit.objection ??
      repair.whyLeft(edit) ??
      `the fix was not confirmed within ${MAX_FIX_SCANS} scans; try again with fewer files`
    return {
      message: `${formatField(edit.path)} is not fixed: ${why}`,
      place: places.get(toPathKey(edit.path)) ?? shown.place,
    }
  })
}
