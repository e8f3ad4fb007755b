import * as z from 'zod'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Trusted } from '#shared/deployment/trusted.ts'
import type { JsonObject } from '#shared/json.ts'
import type { CheckReply } from '#shared/tools/fleet/inspect/check/ask.ts'

/** What a target implements, so that `deployChecked` can check its new version. */
export interface Rollout {
  /** The version that clusters call at this moment. There is none before the first deployment. */
  findServing(): Promise<Version | undefined>
  /** Deploys. With `keepsServing`, the serving version keeps its traffic if the platform allows that. */
  deploy(keepsServing: boolean): Promise<void>
  /** What `deploy` has made. There is none if the tool has made no function that can be asked. */
  findNew(): Promise<NewVersion | undefined>
  /** Why no version can be asked about this cluster. It is called before any question. */
  findObstacle?(cluster: ClusterConfig): Promise<string | undefined>
}

/** Its calls throw `VersionDown`, or else `AdmissionError` if this machine cannot ask. */
export interface Version {
  /** As the platform calls it, such as `countersign-prod-mutate:4, countersign-prod-validate:4`. */
  name: string
  /** Has it review a dry-run Pod. A version of an earlier release replies without a warning. */
  send(cluster: ClusterConfig, pod: JsonObject): Promise<CheckReply>
  /** What it accepts. If that is not known, `goBack` is never used to bring this version back. */
  listTrusted?(): Promise<Trusted[] | undefined>
}

/** The version was reached, and has crashed or could not start. */
export class VersionDown extends Error {}

export interface NewVersion extends Version {
  /** Gives it the traffic. Absent if it has that already. */
  promote?(): Promise<void>
  /** Gives the traffic back to the version that served before. Absent if the platform cannot. */
  goBack?(): Promise<void>
  /** What it takes back that no function can report, such as "the secret COUNTERSIGN_SEAL". */
  revoked?: readonly string[]
  /** How long its new rights may take to work, milliseconds. A failed check is repeated after that. */
  settleMs?: number
}

/** The answers to a caller whom the platform has authenticated. An earlier release gives neither. */
export const TRUSTED = z.object({
  trusted: z.array(z.object({ id: z.string(), name: z.string() })),
})
export const CHECKED = z
  .object({ allowed: z.boolean(), message: z.string(), warnings: z.string() })
  .catch({ allowed: false, message: '', warnings: '' })
