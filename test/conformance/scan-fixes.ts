import { Document, visit } from 'yaml'
import { stringifyJson } from '#shared/json.ts'
import { fixFiles } from '#shared/tools/scan/fix/files.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { scanFiles } from '#shared/tools/scan/judge/scan.ts'
import type { ScanFinding, ScanReport } from '#shared/tools/scan/report.ts'
import { type SuiteResult, Tally } from './cel.ts'
import type { Recorded } from './chain-play.ts'
import { bound, CLUSTER, DEFAULT_PARAMS, libraryOf } from './vap-library.ts'

const IN_PART =
  'allowPrivilegeEscalation is fixed, but the check also wants either runAsNonRoot or a runAsUser'
const DEVIATIONS: ReadonlyMap<string, string> = new Map([
  ['C-0013#0', IN_PART],
  ['C-0013#10', IN_PART],
])

const scan = (input: ScanInput) => scanFiles(input, { now: 0 })

/** Each library case that has a fix passes its check afterwards. The others are skipped. */
export async function runScanFixes(casesDir: string): Promise<SuiteResult> {
  const library = libraryOf(casesDir)
  const tally = new Tally(DEVIATIONS)
  for (const given of library.cases.values()) {
    const { before, after, changes, left } = await fixFiles(
      inputOf(given, library),
      scan,
      () => true,
    )
    const fixable = new Set(findingsOf(before).filter(hasFix).map(checkOf))
    const problems = [
      ...[...after.faults, ...left].map(({ message }) => message),
      ...findingsOf(after)
        .map(checkOf)
        .filter((check) => fixable.has(check))
        .map((check) => `${check} still fails`),
      ...changes
        .filter((each) => notesOf(each.before) !== notesOf(each.after))
        .map(() => 'comments changed'),
    ]
    if (fixable.size + problems.length === 0) tally.skipped++
    else tally.record(given.id, 'fixed', problems.join('; ') || 'fixed')
  }
  return tally.result()
}

const findingsOf = ({ objects }: ScanReport) => objects.flatMap(({ findings }) => findings)
const hasFix = ({ fields }: ScanFinding) => fields.some(({ fix }) => fix !== undefined)
const checkOf = ({ policy, check }: ScanFinding) => `${policy} ${check}`
const notesOf = (text: string) => text.match(/# note \d+/g)?.join()

function inputOf(given: Recorded, { policies, bindings, params }: Recorded): ScanInput {
  const items = [
    ...CLUSTER,
    policies[given.policy],
    bound(bindings[given.binding], 'library-binding', { policyName: given.policy }),
    params[given.params ?? DEFAULT_PARAMS],
  ]
  return {
    files: [{ name: 'case.yaml', text: commented(given.object) }],
    policies: [
      { name: 'cluster.json', text: stringifyJson({ apiVersion: 'v1', kind: 'List', items }) },
    ],
    namespace: given.object.metadata.namespace || 'test-namespace',
  }
}

/** With a comment above every key and after every value. */
function commented(object: Recorded): string {
  const document = new Document(JSON.parse(stringifyJson(object)), { version: '1.1' })
  let notes = 0
  visit(document, {
    Scalar(role, node) {
      node[role === 'key' ? 'commentBefore' : 'comment'] = ` note ${notes++}`
    },
  })
  return document.toString({ directives: false })
}
