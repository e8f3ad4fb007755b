import { API_SERVER } from '#shared/tools/scan/report.ts'
import { scanned, yamlOf } from '#test/shared/tools/scan/scanned.ts'
import { type SuiteResult, Tally } from './cel.ts'
import type { Recorded } from './chain-play.ts'
import { RECORDED_MINOR } from './chain-play.ts'
import { agreement, comparedWith, jsonList, listOf } from './scan-play.ts'
import { bound, CLUSTER, DEFAULT_PARAMS, libraryOf } from './vap-library.ts'
import { recordsOf } from './vap-play.ts'

/** No controller ran when the answers were recorded. */
const AS_RECORDED = { hasControllers: false, minor: RECORDED_MINOR }

/** Each object of the library, as YAML, against the policy that it tests. */
export async function runScanLibrary(casesDir: string): Promise<SuiteResult> {
  const { policies, bindings, params, cases } = libraryOf(casesDir)
  const tally = new Tally(new Map())
  for (const recorded of recordsOf(casesDir, 'library.jsonl')) {
    const given = cases.get(recorded.id)
    const binding = bound(bindings[given.binding], 'library-binding', { policyName: given.policy })
    const cluster = [
      ...CLUSTER,
      policies[given.policy],
      binding,
      params[given.params ?? DEFAULT_PARAMS],
    ]
    const report = await scanned(yamlOf(given.object), jsonList(cluster), AS_RECORDED)
    // A 409 means that admission had passed, and the name was taken.
    const answer = { ...recorded, allowed: recorded.allowed || recorded.code === 409 }
    tally.record(recorded.id, agreement(answer), comparedWith(answer, report))
  }
  return tally.result()
}

/** All objects against all policies: every failure, and no other. */
export async function runScanWholeLibrary(casesDir: string): Promise<SuiteResult> {
  const findings = await scanAll(casesDir)
  const tally = new Tally(new Map())
  const text = (all: Recorded[]) =>
    all
      .map(({ verdict = 'fail', policy, message }) => `${verdict} ${policy}: ${message}`)
      .sort()
      .join('\n')
  for (const { id, failures } of recordsOf(casesDir, 'library-all.jsonl')) {
    tally.record(id, text(failures), text(findings(id)))
  }
  return tally.result()
}

/** Where the manifest as written gets another verdict than the API server's object. */
export async function runScanLeaks(casesDir: string): Promise<SuiteResult> {
  const findings = await scanAll(casesDir)
  const tally = new Tally(new Map())
  for (const { id, policy, server, messages } of listOf(casesDir, 'leaks.json')) {
    const found = findings(id).find((each) => each.policy === policy)
    const expected = server === 'allow' ? 'pass' : `fail ${messages.server}`
    tally.record(`${id} ${policy}`, expected, found ? `${found.verdict} ${found.message}` : 'pass')
  }
  return tally.result()
}

/** One scan of a file per case, with the library as it is published: no binding and no CRD. */
async function scanAll(casesDir: string) {
  const { policies, params, cases } = libraryOf(casesDir)
  const files = Object.fromEntries([...cases].map(([id, { object }]) => [id, yamlOf(object)]))
  const text = jsonList([...Object.values(policies), params[DEFAULT_PARAMS]])
  const { objects } = await scanned(files, '', {
    ...AS_RECORDED,
    libraries: [{ name: 'library', text }],
  })
  return (id: string) => {
    const object = objects.find(({ place }) => place.file === id)
    if (object === undefined) throw new Error(`${id} was not judged`)
    return object.findings.filter(({ policy }) => policy !== API_SERVER)
  }
}
