import type { InputError, InputPlace } from '../../apiserver/source.ts'
import type { ScanManifest } from '../input.ts'
import type { JudgedRequest } from '../ports.ts'
import type { ScanFinding, ScanNotice, ScannedObject, ScanPolicy, Suppression } from '../report.ts'

export type SuppressionTarget = Pick<
  ScannedObject,
  'apiVersion' | 'kind' | 'name' | 'namespace' | 'place'
>

/** The scan that suppressions are applied to. */
export interface SuppressionScope {
  /** All that are known, including those that are switched off. */
  policies: readonly ScanPolicy[]
  isApplied(policy: string): boolean
  files: readonly string[]
  /** False for a kind that the scan leaves out. */
  isJudged?(type: Pick<ScannedObject, 'apiVersion' | 'kind'>): boolean
  /** Epoch milliseconds. */
  now: number
  minor: number
}

export interface SuppressionDiagnostics {
  errors: InputError[]
  notices: ScanNotice[]
}

/** Comments, PolicyExceptions or a baseline. */
export interface SuppressionSource {
  /** Undefined if it has nothing for this object. The result is called once for each finding. */
  open(
    manifest: ScanManifest,
    object: SuppressionTarget,
    asked: JudgedRequest | undefined,
  ): ((finding: ScanFinding) => Suppression | undefined) | undefined
  /** Called after the last object, when it is known what went unused. */
  finish(): SuppressionDiagnostics
}

export function createStaleNotice(message: string, place: InputPlace | undefined): ScanNotice {
  return { type: 'stale-waiver', message, place }
}
