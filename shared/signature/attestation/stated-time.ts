import type { Bytes } from '../../bytes.ts'
import { itemsOf, valueAt } from '../json-span.ts'
import type { Dates } from '../types.ts'
import { parseInstant, readJson, unlessMalformed } from '../untrusted.ts'

/** Finds the time in a predicate, and names the place for people. */
type TimeReader = (statement: Bytes) => Dates['stated']

const SCAN = ['metadata.scanFinishedOn', 'metadata.scanStartedOn']

/**
 * Where a predicate has its time, best first, by the beginning of its type without the scheme. The
 * first type that fits counts. In-toto's test results, releases and links have no time.
 */
const TIMES: Readonly<Record<string, readonly (string | TimeReader)[]>> = {
  'cosign.sigstore.dev/attestation/v1': ['Timestamp'],
  'cosign.sigstore.dev/attestation/vuln/': SCAN,
  // The text of version 0.1 has `metadata`, and its protobuf definition has `scanMetadata`.
  'in-toto.io/attestation/vulns': [
    ...SCAN,
    'scanMetadata.scanFinishedOn',
    'scanMetadata.scanStartedOn',
  ],
  'in-toto.io/attestation/svr/': ['timeCreated'],
  'slsa.dev/provenance/v0.': ['metadata.buildFinishedOn', 'metadata.buildStartedOn'],
  'slsa.dev/provenance/v1': ['runDetails.metadata.finishedOn', 'runDetails.metadata.startedOn'],
  // A summary that has the old type and the spelling of version 1 keeps its date.
  'slsa.dev/verification_summary/v0.': ['time_verified', 'timeVerified'],
  'slsa.dev/verification_summary/': ['timeVerified'],
  // cosign gives every version and format of SPDX the same type.
  'spdx.dev/Document': ['creationInfo.created', readSpdxGraph, readSpdxText],
  'cyclonedx.org/bom': ['metadata.timestamp'],
  'openvex.dev/ns': ['last_updated', 'timestamp'],
}

/** Longer than any time or identifier, bytes. A larger value is not parsed. */
const MAX_TEXT_BYTES = 2048

/** The beginning of an SPDX text that is searched, bytes: the creation information comes first. */
const SPDX_HEADER_BYTES = 65_536

/** The time that a statement of a well-known type gives itself, epoch milliseconds, and its field. */
export function findStatedTime(statement: Bytes, predicateType: string): Dates['stated'] {
  const type = predicateType.replace(/^https?:\/\//, '')
  const [, places = []] = Object.entries(TIMES).find(([name]) => type.startsWith(name)) ?? []
  for (const place of places) {
    const stated = typeof place === 'string' ? readField(statement, place) : place(statement)
    if (stated !== undefined) return stated
  }
  return undefined
}

function readField(statement: Bytes, field: string): Dates['stated'] {
  return toStated(textAt(statement, 'predicate', ...field.split('.')), `predicate.${field}`)
}

/**
 * SPDX 3 is a list of elements, each with a time of its own. The document's element either holds
 * its `creationInfo`, or names another item of the list.
 */
function readSpdxGraph(statement: Bytes): Dates['stated'] {
  const graph = valueAt(statement, ['predicate', '@graph'])
  const findItem = (member: string, text: string) => {
    for (const item of itemsOf(graph)) if (textAt(item, member) === text) return item
    return undefined
  }
  const document = findItem('type', 'SpdxDocument')
  const id = textAt(document, 'creationInfo')
  const created =
    id === undefined
      ? textAt(document, 'creationInfo', 'created')
      : textAt(findItem('@id', id), 'created')
  return toStated(created, "SpdxDocument's creationInfo.created")
}

/** `cosign attest --type spdx` puts the tag-value format into one JSON string. */
function readSpdxText(statement: Bytes): Dates['stated'] {
  const header = valueAt(statement, ['predicate'])?.subarray(0, SPDX_HEADER_BYTES)
  const text = new TextDecoder().decode(header)
  const created = text.startsWith('"') ? /\\nCreated: *([\w:-]+)/.exec(text)?.[1] : undefined
  return toStated(created, 'line "Created:"')
}

/** The string is parsed, because some JSON writers escape the `+` of a time zone. */
function textAt(json: Bytes | undefined, ...path: readonly string[]): string | undefined {
  const bytes = json && valueAt(json, path)
  if (bytes === undefined || bytes.length > MAX_TEXT_BYTES) return undefined
  const value = unlessMalformed(() => readJson(bytes))
  return typeof value === 'string' ? value : undefined
}

function toStated(text: string | undefined, field: string): Dates['stated'] {
  // RFC 3339 also allows `t` and `z`.
  const at = parseInstant(text?.toUpperCase())
  return at === undefined ? undefined : { at, field }
}
