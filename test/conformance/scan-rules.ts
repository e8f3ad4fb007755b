import { stringifyJson } from '#shared/json.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { scanned } from '#test/shared/tools/scan/scanned.ts'
import { type SuiteResult, Tally } from './cel.ts'
import { RECORDED_MINOR, type Recorded } from './chain-play.ts'
import { RULE_DEVIATIONS, WITHHELD_DEVIATIONS } from './scan-deviations.ts'
import { agreement, comparedWith, jsonList } from './scan-play.ts'
import { recordsOf } from './vap-play.ts'

/** Given all that the recording cluster held, a scan has its verdict and tells its messages. */
export async function runScanRules(casesDir: string): Promise<SuiteResult> {
  const tally = new Tally(RULE_DEVIATIONS)
  for (const { id, given, request, expect } of scannable(casesDir, tally)) {
    const { username = 'admin', groups = ['system:masters'], ...rest } = request.user ?? {}
    const user = { ...rest, username, groups: [...groups, 'system:authenticated'] }
    const old = request.oldObject && [{ name: 'old.json', text: stringifyJson(request.oldObject) }]
    const report = await scanOf(request, Object.values(given).flat(), {
      user,
      old,
      isComplete: true,
    })
    if (expect.refusedAtCreate) {
      const reported = report.faults.filter(
        ({ message, place }) =>
          place?.file === 'policies.yaml' &&
          expect.refusedAtCreate.includes(message.replace(/^.*?(is invalid|"): /, '')),
      )
      tally.record(
        id,
        'exit 2, told',
        `exit ${report.exitCode}, ${reported.length > 0 ? 'told' : report.faults[0]?.message}`,
      )
    } else {
      const isLeak = !expect.allowed && report.exitCode === 0
      tally.record(isLeak ? `leak in ${id}` : id, agreement(expect), comparedWith(expect, report))
    }
  }
  return tally.result()
}

/** Without the Namespaces, params, roles, user and old object, no denial turns into a pass. */
export async function runScanWithheld(casesDir: string): Promise<SuiteResult> {
  const tally = new Tally(WITHHELD_DEVIATIONS)
  for (const { id, given, request, expect } of scannable(casesDir, tally)) {
    if (expect.allowed !== false) continue
    const { policies, bindings, customResourceDefinitions = [] } = given
    const { exitCode } = await scanOf(
      request,
      [...policies, ...bindings, ...customResourceDefinitions],
      {},
    )
    tally.record(id, 'no pass', exitCode === 0 ? 'pass' : 'no pass')
  }
  return tally.result()
}

/** A file can stand for none of these: a subresource, a patch, the deletion of a collection. */
function scannable(casesDir: string, tally: Tally): Recorded[] {
  const all = recordsOf(casesDir, 'cases.jsonl').map((each) => ({
    request: {},
    ...each,
    id: `${each.area}: ${each.name}`,
  }))
  const kept = all.filter(
    ({ request: { subresource, via = 'apply' } }) => !subresource && via === 'apply',
  )
  tally.skipped = all.length - kept.length
  return kept
}

function scanOf(request: Recorded, cluster: Recorded[], more: Partial<ScanInput>) {
  const { operation, namespace, body, object, oldObject } = request
  const text = body ?? stringifyJson(object ?? oldObject ?? null)
  return scanned(text, jsonList(cluster), {
    operation,
    namespace,
    hasControllers: false,
    minor: RECORDED_MINOR,
    ...more,
  })
}
