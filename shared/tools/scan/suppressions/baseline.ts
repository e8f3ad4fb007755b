import { AdmissionError } from '../../../errors.ts'
import { isRecord, parseJson } from '../../../json.ts'
import {
  Diagnostics,
  defaulted,
  formatPath,
  listOf,
  mapOf,
  object,
  oneOf,
  optional,
  required,
  text,
} from '../../../policy/document/shape.ts'
import type { InputError } from '../../apiserver/source.ts'
import type { ScanFile } from '../input.ts'
import { formatField, formatObject } from '../names.ts'
import type { ScanFinding, ScannedObject, ScanReport } from '../report.ts'
import type { SuppressionTarget } from './source.ts'

const FORMAT = 'countersign.dev/baseline/v1'

/** The version of the member `notJudged`, which older baselines lack. */
const GAPS_VERSION = 'v1'

/** A finding without its place, which moves, and without its message, which can quote a secret. */
export interface BaselineEntry
  extends Pick<ScanFinding, 'policy' | 'check' | 'binding' | 'param' | 'via' | 'verdict'> {
  /** The paths have no list indices, so a path occurs once for each failing item. */
  fields: string[]
  /** The kustomizations or releases that had the finding. Without it, the entry counts in all of them. */
  renderedFrom?: string[] | undefined
}

/**
 * A coverage gap in a baseline. `reason` is any string, because a later version of Countersign may
 * have written a reason that this version does not know.
 */
export interface GapEntry extends Pick<BaselineEntry, 'renderedFrom'> {
  reason: string
  source?: string | undefined
}

/** By file, then by object. */
export type BaselineEntries<Entry = BaselineEntry> = Record<string, Record<string, Entry[]>>

export interface Baseline {
  entries: BaselineEntries
  /** Absent in a baseline that says nothing about coverage. */
  gaps?: BaselineEntries<GapEntry> | undefined
}

const entry = object({
  policy: required(text),
  check: required(text),
  binding: optional(text),
  param: optional(text),
  via: optional(text),
  verdict: required(oneOf('fail', 'warn')),
  fields: defaulted(listOf(text), () => []),
  renderedFrom: optional(listOf(text)),
})
const gap = object({
  reason: required(text),
  source: optional(text),
  renderedFrom: optional(listOf(text)),
})
const document = object({
  format: required(text),
  files: required(mapOf(mapOf(listOf(entry)))),
  notJudged: optional(
    object({ version: required(oneOf(GAPS_VERSION)), files: required(mapOf(mapOf(listOf(gap)))) }),
  ),
})

export function toEntry(finding: ScanFinding): BaselineEntry {
  const { policy, check, binding, param, via, verdict } = finding
  const fields = finding.fields.map(({ path }) =>
    formatField(path.map((step) => (typeof step === 'number' ? '*' : step))),
  )
  return { policy, check, binding, param, via, verdict, fields: fields.sort() }
}

/** Returns a key that is the same on every operating system. */
export function toFileKey(name: string): string {
  return name.replaceAll('\\', '/').replace(/^(\.\/)+/, '')
}

/** `Deployment.apps shop/web`. An object stays the same when its API version changes. */
export function toObjectKey({ apiVersion, kind, namespace, name }: SuppressionTarget): string {
  const [group, version] = apiVersion.split('/')
  return formatObject({ kind: version === undefined ? kind : `${kind}.${group}`, namespace, name })
}

/** The type in a key, with an arbitrary version. */
export function getTypeInKey(key: string): Pick<SuppressionTarget, 'apiVersion' | 'kind'> {
  const [, kind = '', group] = /^([^. ]*)(?:\.(\S+))?/.exec(key) ?? []
  return { kind, apiVersion: group === undefined ? 'v1' : `${group}/v1` }
}

/** Sorted JSON with one finding on each line. Throws `CONFIG_INVALID` if the report leaves objects out. */
export function formatBaseline(report: ScanReport): string {
  if (report.unlisted > 0) {
    const message = `the scan is too large for a baseline: its report leaves out ${report.unlisted} of the objects; scan fewer files at a time`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const known = formatFiles(report, 1, ({ findings }) =>
    findings.filter(belongsInBaseline).map(toEntry),
  )
  const gaps = formatFiles<GapEntry>(report, 2, ({ gaps = [] }) =>
    gaps.map(({ reason, source }) => ({ reason, source })),
  )
  const notJudged = `{\n    "version": "${GAPS_VERSION}",\n    "files": ${gaps}\n  }`
  return `{\n  "format": "${FORMAT}",\n  "files": ${known},\n  "notJudged": ${notJudged}\n}\n`
}

type Rendered = Pick<BaselineEntry, 'renderedFrom'>

function formatFiles<Entry extends Rendered>(
  report: ScanReport,
  depth: number,
  list: (object: ScannedObject) => Entry[],
): string {
  const files = [...entriesByFile(report, list)].map(([file, objects]) => {
    const members = [...objects].map(([key, entries]) => {
      const lines = entries.map((each) => JSON.stringify(each))
      return `${JSON.stringify(key)}: [${block(lines, depth + 2)}]`
    })
    return `${JSON.stringify(file)}: {${block(members, depth + 1)}}`
  })
  return `{${block(files, depth)}}`
}

function entriesByFile<Entry extends Rendered>(
  report: ScanReport,
  list: (object: ScannedObject) => Entry[],
): Map<string, Map<string, Entry[]>> {
  const files = new Map<string, Map<string, Entry[]>>()
  for (const scanned of report.objects) {
    const found = list(scanned)
    if (found.length === 0) continue
    const [file, key] = [toFileKey(scanned.place.file), toObjectKey(scanned)]
    const objects = files.get(file) ?? new Map<string, Entry[]>()
    const entries = objects.get(key) ?? []
    const overlay = getOverlay(scanned.renderedFrom)
    for (const added of found) {
      if (overlay === undefined) entries.push(added)
      else addRendered(entries, added, overlay)
    }
    files.set(file, objects.set(key, entries))
  }
  return files
}

/** The name under which `renderedFrom` lists a kustomization or release. */
export function getOverlay(from: ScannedObject['renderedFrom']): string | undefined {
  return from?.type === 'kustomization' || from?.release ? from.name : undefined
}

/** What several overlays render alike is listed once, with their names. */
function addRendered<Entry extends Rendered>(
  entries: Entry[],
  added: Entry,
  overlay: string,
): void {
  const line = JSON.stringify(added)
  const alike = entries.find(
    ({ renderedFrom, ...rest }) =>
      renderedFrom?.includes(overlay) === false && JSON.stringify(rest) === line,
  )
  if (alike?.renderedFrom) alike.renderedFrom = [...alike.renderedFrom, overlay].sort()
  else entries.push({ ...added, renderedFrom: [overlay] })
}

/** In a baseline, a finding with an exception would outlast that exception's end. */
function belongsInBaseline({ verdict, waiver }: ScanFinding): boolean {
  return verdict !== 'unknown' && (waiver === undefined || waiver.by === 'baseline')
}

function block(items: string[], depth: number): string {
  const newline = `\n${'  '.repeat(depth)}`
  return items.length === 0 ? '' : `${newline}  ${items.sort().join(`,${newline}  `)}${newline}`
}

/** A baseline with an error has no entries. */
export function readBaseline(file: ScanFile): Baseline & { errors: InputError[] } {
  const read = getEntries(file.text.replace(/^\ufeff/, ''))
  if (typeof read !== 'string') return { ...read, errors: [] }
  const place = { file: file.name, line: 1, column: 1 }
  return { entries: {}, errors: [{ message: `the baseline cannot be used: ${read}`, place }] }
}

function getEntries(json: string): Baseline | string {
  let value: unknown
  try {
    value = parseJson(json)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return thrown.message
    throw thrown
  }
  if (!isRecord(value) || value.format !== FORMAT) return `its format is not ${FORMAT}`
  const errors = new Diagnostics()
  const read = document(value, [], errors)
  const [first] = errors.found
  if (first) return `${formatPath(first.path)}: ${first.message}`
  return { entries: read?.files ?? {}, gaps: read?.notJudged?.files }
}
