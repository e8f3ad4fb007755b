import * as z from 'zod'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { JsonObject } from '#shared/json.ts'
import type { CheckReply } from '#shared/tools/fleet/inspect/check/ask.ts'

/** What a target implements, so that `deployChecked` can check its new version. */
export interface Rollout {
  /** The version that clusters call at this moment. There is none before the first deployment. */
  findServing(): Promise<Version | undefined>
  /** Reads the name of what gets traffic now. It changes nothing, and works after an interruption. */
  readServing(): Promise<string | undefined>
  /** Deploys. With `keepsServing`, the serving version keeps its traffic if the platform allows that. */
  deploy(keepsServing: boolean): Promise<void>
  /**
   * Returns the version that `deploy` created, or undefined if it has no function that the check
   * can call.
   */
  findNew(): Promise<NewVersion | undefined>
  /**
   * Returns once the clusters' calls reach the version that has been given the traffic. Its error
   * says what is deployed. Absent if `deploy` and `promote` return no sooner than that.
   */
  waitUntilServing?(): Promise<void>
  /** Why the serving version cannot be asked about this cluster. It is called after `findServing`. */
  findObstacle?(cluster: ClusterConfig): Promise<string | undefined>
  /**
   * Makes sure that no later command of the platform's tool gives the new version traffic by accident.
   * It is called whenever that version does not serve in the end, even if `deploy` was never called.
   */
  discard(): Promise<void>
}

/**
 * A deployed version of the functions. Its methods throw `VersionDown` if it crashes, and
 * `AdmissionError` if this machine cannot call it.
 */
export interface Version {
  /** As the platform calls it, such as `countersign-prod-mutate:4, countersign-prod-validate:4`. */
  name: string
  /**
   * Has the version review a dry-run Pod. The results are in the reply's warnings, so a release
   * that does not support checks replies without any.
   */
  send(cluster: ClusterConfig, pod: JsonObject): Promise<CheckReply>
  /**
   * Asks each function which keys, tokens and exceptions it trusts, and returns the raw answers.
   * `deploy` never rolls back to a version that does not report them.
   */
  describe?(): Promise<unknown[]>
}

/** The version was reached, and has crashed or could not start. */
export class VersionDown extends Error {}

export interface NewVersion extends Version {
  /**
   * Gives it all traffic. Unless the rollout has `waitUntilServing`, it returns once no other version
   * gets any. It throws if somebody else has deployed since `findServing`. Absent if the version has
   * the traffic already.
   */
  promote?(): Promise<void>
  /** Gives the traffic back to the version that served before. Absent if the platform cannot. */
  goBack?(): Promise<void>
  /**
   * What this version revokes that the functions cannot report themselves, such as "the secret
   * COUNTERSIGN_SEAL".
   */
  revoked?: readonly string[]
  /**
   * How long its new permissions may need to take effect, milliseconds. A failed check is repeated
   * after that time.
   */
  settleMs?: number
}

/**
 * A function's answer to `{ countersign: 'check' }`. Any other answer, such as that of an earlier
 * release, is parsed as a denial without results.
 */
export const CHECKED = z
  .object({ allowed: z.boolean(), message: z.string(), warnings: z.string() })
  .catch({ allowed: false, message: '', warnings: '' })
