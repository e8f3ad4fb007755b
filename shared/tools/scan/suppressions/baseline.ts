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
import type { ScanFinding, ScanReport } from '../report.ts'
import type { SuppressionTarget } from './source.ts'

const FORMAT = 'countersign.dev/baseline/v1'

/** A finding without its place, which moves, and without its message, which can quote a secret. */
export interface BaselineEntry
  extends Pick<ScanFinding, 'policy' | 'check' | 'binding' | 'param' | 'via' | 'verdict'> {
  /** The paths have no list indices, so a path occurs once for each failing item. */
  fields: string[]
  /** The kustomizations or releases that had the finding. Without it, the entry counts in all of them. */
  renderedFrom?: string[] | undefined
}

/** By file, then by object. */
export type BaselineEntries = Record<string, Record<string, BaselineEntry[]>>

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
const document = object({ format: required(text), files: required(mapOf(mapOf(listOf(entry)))) })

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
  const files = [...entriesByFile(report)].map(([file, objects]) => {
    const members = [...objects].map(([key, entries]) => {
      const lines = entries.map((each) => JSON.stringify(each))
      return `${JSON.stringify(key)}: [${block(lines, 3)}]`
    })
    return `${JSON.stringify(file)}: {${block(members, 2)}}`
  })
  return `{\n  "format": "${FORMAT}",\n  "files": {${block(files, 1)}}\n}\n`
}

function entriesByFile(report: ScanReport): Map<string, Map<string, BaselineEntry[]>> {
  const files = new Map<string, Map<string, BaselineEntry[]>>()
  for (const scanned of report.objects) {
    const findings = scanned.findings.filter(belongsInBaseline)
    if (findings.length === 0) continue
    const [file, key] = [toFileKey(scanned.place.file), toObjectKey(scanned)]
    const objects = files.get(file) ?? new Map<string, BaselineEntry[]>()
    const entries = objects.get(key) ?? []
    const { type, name, release } = scanned.renderedFrom ?? {}
    for (const added of findings.map(toEntry)) {
      if ((type === 'kustomization' || release) && name !== undefined)
        addRendered(entries, added, name)
      else entries.push(added)
    }
    files.set(file, objects.set(key, entries))
  }
  return files
}

/** What several overlays render alike is listed once, with their names. */
function addRendered(entries: BaselineEntry[], added: BaselineEntry, overlay: string): void {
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
export function readBaseline(file: ScanFile): { entries: BaselineEntries; errors: InputError[] } {
  const read = getEntries(file.text.replace(/^\ufeff/, ''))
  if (typeof read !== 'string') return { entries: read, errors: [] }
  const place = { file: file.name, line: 1, column: 1 }
  return { entries: {}, errors: [{ message: `the baseline cannot be used: ${read}`, place }] }
}

function getEntries(json: string): BaselineEntries | string {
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
  return first ? `${formatPath(first.path)}: ${first.message}` : (read?.files ?? {})
}
