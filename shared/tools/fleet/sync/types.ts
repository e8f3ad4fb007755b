import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { FetchPort, HashPort, TrustingFetch } from '../../../ports.ts'
import type { FunctionsState } from '../inspect/functions.ts'
import type { TokenMask } from '../inspect/mask.ts'
import type { Subject } from '../inspect/wanted.ts'
import type { Change } from './plan.ts'
import type { Rollback } from './roll-out.ts'

export interface SyncOptions {
  /** `check` and `dry-run` write nothing. `dry-run` also warns of what would stop a sync. Defaults to `apply`. */
  mode?: 'apply' | 'dry-run' | 'check'
  /** The cluster is to have none of our objects. */
  remove?: boolean
  /** Writes nothing to a paused cluster. The controller sets it; an operator's own run does not. */
  obeyPause?: boolean
  /**
   * Takes nothing from the webhooks while the functions may run newer policies. The controller sets
   * it. An operator's own run only warns, since files may be synced before they are deployed.
   */
  keepNeeded?: boolean
  /** The sequence of the policy bundle that the policies are from. */
  sequence?: number | undefined
  /** The token to write. Without it, the newer of the applied and the saved one is written. */
  token?: string | undefined
  /** An applied token stays if it is newer than `token`. The controller sets it, since its variable may lag. */
  keepNewerToken?: boolean
  /** The tokens that are saved beside the config, the latest first. */
  savedTokens?: readonly { file: string; token: string }[]
  /** `webhooks.caFile` as base64 of PEM. Without it, the applied one stays. */
  caBundle?: string | undefined
  fetch: FetchPort
  trustingFetch?: TrustingFetch | undefined
  hash: HashPort
  signal: AbortSignal
  settleMs?: number
}

/** What came of one cluster. It contains no token. */
export interface SyncResult {
  cluster: string
  /** `drift`: the cluster still differs from the config, by `changes` or by a superseded token. */
  status: 'unchanged' | 'synced' | 'drift' | 'paused' | 'failed'
  /** What differed at the start. */
  changes: Change[]
  paused: boolean
  /** True if a dry-run Pod was answered in every phase that has webhooks. */
  tested: boolean
  /** Absent if the functions were not asked. */
  functions?: FunctionsState
  warnings: string[]
  error?: string
  /** Present if the functions run a newer policy bundle than `sequence`. */
  isOutdated?: true
  /** Present if writing or the dry-run Pod failed, so that a rollout should stop. */
  rollback?: Rollback
}

export interface SyncRun extends Subject, SyncOptions {
  client: KubeClient
  mask: TokenMask
  /** Filled in step by step, so that a failure reports what was found before it. */
  result: SyncResult
}
