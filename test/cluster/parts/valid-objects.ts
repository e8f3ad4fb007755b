import { readdirSync, readFileSync } from 'node:fs'
import { parseAllDocuments } from 'yaml'
import { stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { parseGroupVersion } from '#shared/tools/apiserver/api-version.ts'
import { scanFiles } from '#shared/tools/scan/judge/scan.ts'
import { API_SERVER } from '#shared/tools/scan/report.ts'
import { about, policy } from '#test/shared/tools/scan/scanned.ts'
import { SERVER_MINOR } from './version.ts'

function readFolder(name: string): { file: string; object: JsonObject }[] {
  const folder = new URL(name, import.meta.url)
  return readdirSync(folder)
    .filter((file) => file.endsWith('.yaml'))
    .flatMap((file) =>
      parseAllDocuments(readFileSync(new URL(file, folder), 'utf8'), { merge: true }).map(
        (document) => ({ file, object: JSON.parse(JSON.stringify(document.toJS())) }),
      ),
    )
}

/** Objects that the API server admits. Those in a namespace are sent to `default`. */
export const VALID_OBJECTS = readFolder('../valid-objects/')

/** What the valid objects refer to. The API server stores these, and the scan is given them. */
export const STORED_OBJECTS = readFolder('../valid-objects/stored/').map(({ object }) => object)

export interface ScanAnswer {
  verdict: 'admitted' | 'refused' | 'not modelled'
  message: string
}

/** A scan needs a policy, and an object that is no policy. */
const ANY_POLICY = policy('any', 'true', about(['serviceaccounts']))
const ANY_OBJECT = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'any' } }

/** What `scan --complete` expects the API server itself to do with an object. */
export async function askScan(object: JsonObject): Promise<ScanAnswer> {
  const { group } = parseGroupVersion(stringAt(object, 'apiVersion'))
  // Compiling a CRD takes longer than the rest of the scan.
  const stored = STORED_OBJECTS.filter(
    (each) => each.kind !== 'CustomResourceDefinition' || stringAt(each, 'spec', 'group') === group,
  )
  const fileOf = (name: string, ...items: object[]) => [
    { name, text: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) },
  ]
  const isRule = group === 'admissionregistration.k8s.io'
  const { faults, objects } = await scanFiles(
    {
      files: fileOf('object.json', object, ...(isRule ? [ANY_OBJECT] : [])),
      policies: fileOf('cluster.json', ANY_POLICY, ...stored),
      user: { username: 'admin', groups: ['system:masters', 'system:authenticated'] },
      minor: SERVER_MINOR,
      isComplete: true,
      hasControllers: false,
    },
    { now: Date.UTC(2026, 0, 1) },
  )
  const findings = objects
    .filter(({ kind }) => kind === object.kind)
    .flatMap((each) => each.findings)
    .filter((finding) => finding.policy === API_SERVER)
  const refusal = faults[0] ?? findings.find(({ verdict }) => verdict === 'fail')
  if (refusal) return { verdict: 'refused', message: refusal.message }
  const unknown = findings.find(({ verdict }) => verdict === 'unknown')
  return { verdict: unknown ? 'not modelled' : 'admitted', message: unknown?.message ?? '' }
}
