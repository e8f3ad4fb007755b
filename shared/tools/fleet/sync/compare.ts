import { AdmissionError } from '../../../errors.ts'
import { type Applied, type Change, compareObjects } from '../inspect/cluster/applied.ts'
import type { Deployed } from '../inspect/functions/compare.ts'
import { generateObjects } from '../inspect/wanted.ts'
import { checkFunctions } from './functions.ts'
import { chooseSyncToken } from './token.ts'
import type { Notes, Plan, SyncRun } from './types.ts'

/** How a cluster and the functions compare with the files. */
export interface Comparison extends Plan {
  changes: readonly Change[]
  /** True if a direct call has shown the state of the functions. */
  knowsFunctions: boolean
  /** False if a token rotation needs another sync to finish. */
  isTokenCurrent: boolean
  /** What the functions answered to a direct call. It is empty if they could not be called. */
  deployed: readonly Deployed[]
}

/** Generates the cluster's objects, and checks that they may replace the stored ones. */
export async function compareCluster(
  run: SyncRun,
  applied: Applied,
  notes: Notes,
): Promise<Comparison> {
  const { cluster, mask, mode = 'apply' } = run
  // A refusal stops a sync that would write. A preview only warns, because it is often run before
  // the functions are deployed.
  const refuse = (refusal: string | undefined, prefix = '') => {
    if (refusal === undefined) return
    if (mode === 'apply') throw new AdmissionError('CONFIG_INVALID', refusal)
    notes.warn(prefix + refusal)
  }
  const caBundle = chooseCaBundle(run, applied)
  const { token, isCurrent, ...choice } = await chooseSyncToken(run, applied, caBundle)
  notes.warn(...choice.warnings)
  refuse(choice.refusal)
  const { wanted, warnings } = await generateObjects(run, mask.use(token), caBundle, applied.all)
  notes.warn(...warnings)
  const { changes, unstated } = compareObjects(applied, wanted, cluster)
  if (unstated.length > 0) throw new AdmissionError('CONFIG_INVALID', unstated.join('; '))
  const answer =
    token === undefined ? undefined : await checkFunctions(run, { token, caBundle }, wanted)
  const { deployed = [], refusal, ...found } = answer ?? {}
  notes.add(found)
  refuse(refusal, mode === 'check' ? '' : 'a sync would stop: ')
  notes.add({ changes })
  const knowsFunctions = answer?.functions !== undefined
  return {
    stored: applied.own,
    wanted,
    changes,
    knowsFunctions,
    isTokenCurrent: isCurrent,
    deployed,
  }
}

/** The controller cannot read `webhooks.caFile`, so the applied CA stays unless one is given. */
function chooseCaBundle({ cluster, caBundle }: SyncRun, applied: Applied): string | undefined {
  if (caBundle !== undefined || !cluster.webhooks?.caFile) return caBundle
  if (applied.caBundle !== undefined) return applied.caBundle
  const message = 'no applied webhook has the CA of webhooks.caFile: run `countersign sync` once'
  throw new AdmissionError('CONFIG_INVALID', message)
}
