import { jsonText, printable } from '../../text.ts'
import { formatJsonItems } from './chunks.ts'

const SCHEMA = 'https://json.schemastore.org/sarif-2.1.0.json'

// These are the parts of SARIF 2.1.0 that we write, under its own names. Undefined members are left out.

export interface SarifMessage {
  text: string
}

export interface SarifLocation {
  id?: number
  physicalLocation: { artifactLocation: { uri: string }; region: SarifRegion | undefined }
  logicalLocations?: { fullyQualifiedName: string; kind: 'resource' }[]
  message?: SarifMessage
}

interface SarifRegion {
  startLine: number
  startColumn?: number
  endColumn?: number | undefined
}

export type SarifLevel = 'error' | 'warning' | 'note'

export interface SarifRule {
  id: string
  shortDescription?: SarifMessage
  fullDescription?: SarifMessage
  help?: SarifMessage
  helpUri?: string | undefined
  properties?: object
}

export interface SarifSuppression {
  kind: 'inSource' | 'external'
  justification: string
  location: SarifLocation | undefined
}

export interface SarifResult {
  ruleId: string
  kind?: 'fail'
  level: SarifLevel
  message: SarifMessage
  locations: SarifLocation[]
  relatedLocations?: SarifLocation[] | undefined
  partialFingerprints?: Record<string, string>
  /** Either every result of a run has this member, or none. */
  suppressions?: SarifSuppression[]
  properties?: object
}

export interface SarifNotification {
  level: SarifLevel
  message: SarifMessage
  locations: SarifLocation[] | undefined
}

export interface SarifRun {
  tool: { name: string; version: string }
  rules: readonly SarifRule[]
  invocation?: {
    executionSuccessful: boolean
    exitCode: number
    exitCodeDescription: string
    endTimeUtc: string
    toolExecutionNotifications: readonly SarifNotification[]
  }
  properties?: object
  results: Iterable<SarifResult>
}

/** Writes a log of one run as lines without their ends, with one rule or result to a line. */
export function* writeSarif({
  tool,
  rules,
  invocation,
  properties,
  results,
}: SarifRun): Generator<string> {
  yield `{"$schema":"${SCHEMA}","version":"2.1.0","runs":[{"columnKind":"utf16CodeUnits",`
  if (properties) yield `${formatMembers({ properties })},`
  yield `"tool":{"driver":{${formatMembers(tool)},"rules":[`
  yield* formatJsonItems(rules)
  if (invocation) {
    const { executionSuccessful, exitCode, exitCodeDescription, endTimeUtc } = invocation
    yield ']}},"invocations":[{'
    yield `${formatMembers({ executionSuccessful })},`
    yield `${formatMembers({ exitCode, exitCodeDescription })},`
    yield `${formatMembers({ endTimeUtc })},"toolExecutionNotifications":[`
    yield* formatJsonItems(invocation.toolExecutionNotifications)
  }
  yield `${invocation ? ']}]' : ']}}'},"results":[`
  yield* formatJsonItems(withRuleIndex(results, rules))
  yield ']}]}'
}

function formatMembers(members: object): string {
  return jsonText(members).slice(1, -1)
}

function* withRuleIndex(results: Iterable<SarifResult>, rules: readonly SarifRule[]) {
  const indices = new Map(rules.map(({ id }, index) => [id, index]))
  for (const { ruleId, ...rest } of results)
    yield { ruleId, ruleIndex: indices.get(ruleId), ...rest }
}

/** Even in plain text, SARIF reads `{0}` as a placeholder and `[text](target)` as a link. */
export function sarifMessage(...lines: string[]): SarifMessage {
  const text = lines.map((line) => printable(line)).join('\n')
  return { text: text.replaceAll(/[{}]/g, '$&$&').replaceAll('](', '] (') }
}

/** A location in a file. Line 0 stands for the file as a whole. */
export function fileLocation(at: {
  file: string
  line: number
  column: number
  endColumn?: number
}): SarifLocation {
  const { file, line, column, endColumn } = at
  const region = line > 0 ? { startLine: line, startColumn: column, endColumn } : undefined
  return { physicalLocation: { artifactLocation: { uri: fileUri(file) }, region } }
}

/** A relative path as a relative reference, and an absolute one as a `file:` URI. */
function fileUri(name: string): string {
  const path = name.toWellFormed().replaceAll('\\', '/')
  const uri = path.split('/').map(encodeURIComponent).join('/')
  if (/^[a-z]:\//i.test(path)) return `file:///${uri.replace('%3A', ':')}`
  return path.startsWith('/') ? `file://${uri}` : uri.replace(/^(\.\/+)+/, '')
}
