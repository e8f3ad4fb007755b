import { canonicalJson, type JsonValue, stringifyJson } from '#shared/json.ts'
import { isRule } from '#shared/tools/scan/cluster/kinds.ts'
import type { KyvernoJudge } from '#shared/tools/scan/ports.ts'
import { policy, scanned } from '#test/shared/tools/scan/scanned.ts'
import { type SuiteResult, Tally } from './cel.ts'
import { RECORDED_MINOR } from './chain-play.ts'
import { masked, namespaceOf } from './kinds.ts'
import { agreement, comparedWith, jsonList, listOf } from './scan-play.ts'

const user = { username: 'recorder', groups: ['system:masters', 'system:authenticated'] }
const BYSTANDER = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'bystander' } }
/** With `--complete`, a valid object of these kinds is unknown, as their validation is not modelled. */
const NOT_MODELLED = [
  'CertificateSigningRequest',
  'CSIStorageCapacity',
  'Event',
  'Node',
  'VolumeAttachment',
]

/** The object that a scan shows its policies is the one that the API server shows them. */
export async function runScanDefaults(casesDir: string): Promise<SuiteResult> {
  const tally = new Tally(new Map())
  for (const { kind, name, given = [], manifest, seen = null, warnings, refused } of listOf(
    casesDir,
    'defaults.json',
  )) {
    let shown: JsonValue = null
    const witness: KyvernoJudge = {
      policies: [],
      errors: [],
      notices: [],
      hasRegistry: false,
      async judge({ request }) {
        shown = request.object
        return { judgements: [] }
      },
    }
    // No policy is ever shown a policy or a binding. Those only have to load.
    const isApplied = isRule({ object: manifest })
    const report = await scanned(
      isApplied ? jsonList([manifest, BYSTANDER]) : stringifyJson(manifest),
      jsonList([policy('anything', 'true'), ...namespaceOf(manifest, given), ...given]),
      { user, isComplete: true, hasControllers: false, minor: RECORDED_MINOR },
      { kyverno: async () => witness },
    )
    const answer = { allowed: refused === undefined, warnings, ...refused }
    const object = (value: JsonValue) => (refused || isApplied ? '' : canonicalJson(value))
    const isUnknown = answer.allowed && NOT_MODELLED.includes(kind)
    tally.record(
      `${kind}: ${name}`,
      (isUnknown ? 'exit 2' : agreement(answer)) + object(seen),
      comparedWith(answer, report) + object(masked(shown, manifest)),
    )
  }
  return tally.result()
}
