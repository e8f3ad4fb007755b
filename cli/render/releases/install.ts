import type { DiskPath } from '#cli/files/paths.ts'
import { type JsonObject, type JsonValue, stringifyJson } from '#shared/json.ts'
import type { Applier, SkippedRelease } from '#shared/tools/scan/input.ts'
import type { Release } from '../helm/release.ts'
import { Refusal } from '../kustomize/files.ts'

export interface LocalFolder {
  folder: DiskPath
  /** The real path of the checkout that it is in. */
  repository: string
}

/** One source of a HelmRelease or an Application, as its controller would render it. */
export interface Install {
  source:
    | { helm: Release; missingValues?: MissingValues | undefined }
    | (LocalFolder & { kustomize: JsonObject })
    | (LocalFolder & { directory: JsonObject })
  applier: Applier
  /** For objects that name none. */
  namespace: string
  /** The labels and annotations that the controller gives every object. */
  metadata?: JsonObject
  /** Those of the Namespace, if the controller creates that. */
  namespaceMetadata?: JsonObject | undefined
  /** The Application, if an ApplicationSet generates it. */
  application?: string
}

/** A whole values file that only the cluster has. */
export interface MissingValues {
  reason: string
  /** How many of the known files come before it, and so can be overridden by it. */
  after: number
}

export type Planned = Install | { skipped: SkippedRelease } | { failure: string }

/** Says why the scan does not try to render a source. */
export class Skipped extends Error {
  readonly reason: SkippedRelease['reason']
  readonly source: SkippedRelease['source']

  constructor(reason: SkippedRelease['reason'], message: string, source?: string) {
    super(message)
    this.source = source
    this.reason = reason
  }
}

/** Turns what a step of planning throws into its result, so that the other sources go on. */
export async function attempt(plan: () => Planned[] | Promise<Planned[]>): Promise<Planned[]> {
  try {
    return await plan()
  } catch (thrown) {
    if (thrown instanceof Refusal) return [{ failure: `it ${thrown.message}` }]
    if (!(thrown instanceof Skipped)) throw thrown
    const { reason, message, source } = thrown
    return [{ skipped: { reason, message, ...(source && { source }) } }]
  }
}

/** A version without quotes may be a number, which must not read as "the newest". */
export function readVersion(written: JsonValue | undefined): string {
  return typeof written === 'string' ? written : written ? stringifyJson(written) : ''
}
