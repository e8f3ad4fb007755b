import type { InputError, InputPlace } from '../apiserver/source.ts'

/**
 * `warn`: a check failed under the action Warn or Audit. `skip`: the policy does not apply.
 * `unknown`: the answer depends on something that was not given.
 */
export type ScanVerdict = 'pass' | 'fail' | 'warn' | 'skip' | 'unknown'

/** The policy name of findings from the API server itself. No policy can have this name. */
export const API_SERVER = 'API server'

/** Keys and indices, from the root of an object. */
export type FieldSteps = readonly (string | number)[]

/** A range within one line. `endColumn` is exclusive, and columns count UTF-16 code units. */
export interface ScanRegion extends InputPlace {
  endColumn: number
}

export type FieldFix = { type: 'set'; value: string | number | boolean } | { type: 'remove' }

/** A field of a manifest that made a check fail, by its value or by its absence. */
export interface FailingField {
  path: FieldSteps
  /** Present only if the check allows exactly one fix. */
  fix?: FieldFix | undefined
}

export interface PlacedField extends FailingField {
  /** The field, or its nearest parent that the file has. */
  place: ScanRegion
  isAbsent?: true | undefined
  /** The field's value, if that is the image of a container or a volume. */
  image?: string | undefined
}

/** Why a finding is suppressed. Suppressions have no effect in a cluster. */
export interface Suppression {
  by: 'baseline' | 'comment' | 'exception'
  reason: string
  /** The expiry date, as it was written. */
  until?: string | undefined
  place?: InputPlace | undefined
}

/** One check that an object failed, or that could not be decided. */
export interface ScanFinding {
  verdict: 'fail' | 'warn' | 'unknown'
  /** The name of one of the report's `policies`. */
  policy: string
  binding?: string | undefined
  /** `namespace/name` of the parameter object. */
  param?: string | undefined
  /** `validations[1]`, `matchConditions`, or a stage of the API server such as `PodSecurity`. */
  check: string
  /** The location of the check in its policy. */
  checkPlace?: InputPlace | undefined
  /** In the API server's words. For `unknown`, what is missing and how to give it. */
  message: string
  /** The message with an expression's error in plain words, if that makes a difference. */
  plainMessage?: string
  /** A default-deny policy only repeats the findings of these signers' policies. */
  sameCauseAs?: readonly string[] | undefined
  /** The failing kind, if a controller creates it from the object: `Pod` for a Deployment. */
  via?: string | undefined
  /** The location of the first field, or else of the object. */
  place: ScanRegion
  fields: readonly PlacedField[]
  waiver?: Suppression | undefined
}

export interface SkippedPolicy {
  policy: string
  reason: string
  /** The reason with an expression's error in plain words, if that makes a difference. */
  plainReason?: string
  /** The match condition that is false, if that is the reason. */
  condition?: string | undefined
  /** Present if the policy would apply but for the object's namespace, or a PolicyException. */
  leftOutBy?: 'namespace' | 'exception' | undefined
}

/** Says why a policy is skipped whose match condition of this name is false. */
export function describeUnmetCondition(condition: string): Omit<SkippedPolicy, 'policy'> {
  return { reason: `match condition ${condition} is false`, condition }
}

/** A kustomization, a chart, or a plain folder of an Application. What it renders is one apply. */
export interface RenderSource {
  type: 'kustomization' | 'chart' | 'folder'
  /** Its folder, or whatever else tells it from the others of the scan. */
  name: string
  /** Its `kustomization.yaml` or `Chart.yaml`, or the file of its release. */
  file: string
  /** The HelmRelease, Application or ApplicationSet that it is rendered for. */
  release?: ScanRelease | undefined
}

export interface ScanRelease {
  kind: string
  name: string
  namespace: string
  place: ScanRegion
}

/** The `check` of the unknown finding for a kustomization, chart or release without output. */
export const NOT_RENDERED = 'render'

/** A manifest and each policy's verdict on it. */
export interface ScannedObject {
  apiVersion: string
  kind: string
  /** Ends in `*` if the API server generates it. */
  name: string
  /** Empty for cluster-scoped objects. */
  namespace: string
  /** `locate([])` of its manifest, which identifies it. */
  place: ScanRegion
  /** The file of a Helm chart that it was rendered from. */
  template?: string | undefined
  /** The kustomization or chart that rendered it. */
  renderedFrom?: RenderSource | undefined
  /**
   * The first of fail, unknown, warn, pass and skip that applies. Suppressed findings are ignored.
   */
  verdict: ScanVerdict
  findings: readonly ScanFinding[]
  passed: readonly string[]
  skipped: readonly SkippedPolicy[]
  /** Why this workload, or each source of this release, counts as not judged. */
  notJudged?: readonly NotJudgedReason[] | undefined
  /** The coverage gaps that a baseline records for this object. */
  gaps?: readonly CoverageGap[] | undefined
}

/** A workload that was not judged, or one of its sources or images. */
export interface CoverageGap {
  reason: NotJudgedReason
  /** Tells the gaps of one object apart. It has no version, tag or digest. */
  source?: string | undefined
}

/** Why a workload was not judged. docs/guides/scan.md#coverage explains each reason. */
export type NotJudgedReason =
  | 'no-render'
  | 'remote-chart'
  | 'other-repository'
  | 'missing-path'
  | 'unsupported-source'
  | 'not-rendered'
  | 'excluded-namespace'
  | 'operator'
  | 'exempt'
  | 'no-pods'
  | 'no-policy'
  | 'uncovered-image'
  | 'refused'
  | 'skipped-kind'
  | 'undecided'
  | 'input-error'

/** Numbers of workloads. What was not rendered counts as one, however many it would install. */
export interface ScanCoverage {
  judged: number
  notJudged: number
  /** They add up to `notJudged`. The most frequent comes first. */
  reasons: readonly { reason: NotJudgedReason; count: number }[]
  /** The values for `--chart-host` that charts needed, and that were not given. */
  unlistedHosts?: readonly string[] | undefined
}

export interface ScanPolicy {
  /** Unique within a scan. */
  name: string
  /** Empty for `API_SERVER`. */
  kind: string
  /** Its label `controlId`. */
  control?: string | undefined
  /** From its annotations. */
  description?: string | undefined
  url?: string | undefined
  severity?: string | undefined
  place?: InputPlace | undefined
}

/** Pairs of object and policy. A pair is `waived` if all of its findings are. */
export type VerdictCounts = Record<ScanVerdict | 'waived', number>

/** The order in which verdicts outweigh each other, and are listed. */
export const WORST_FIRST: readonly (keyof VerdictCounts)[] = [
  'fail',
  'unknown',
  'warn',
  'waived',
  'pass',
  'skip',
]

/** A message that is not a verdict. */
export interface ScanNotice extends InputError {
  type:
    | 'unsupported-policy'
    | 'not-judged'
    | 'not-in-baseline'
    | 'unused-policy'
    | 'uncovered-file'
    | 'stale-waiver'
    | 'assumed'
    | 'info'
}

const STRICT_NOTICES: readonly ScanNotice['type'][] = [
  'unused-policy',
  'uncovered-file',
  'stale-waiver',
]

/** True for a notice that fails this scan. */
export function isFailing(
  { type }: ScanNotice,
  { isStrict }: Pick<ScanReport, 'isStrict'>,
): boolean {
  return type === 'not-in-baseline' || (isStrict === true && STRICT_NOTICES.includes(type))
}

/** The result of a scan, as plain JSON. */
export interface ScanReport {
  /** 0: passed. 1: findings. 2: bad input, or nothing failed but something is unknown. */
  exitCode: 0 | 1 | 2
  /** As in the input. They explain an exit code of 1 without a failure. */
  isStrict?: boolean | undefined
  failsOnWarnings?: boolean | undefined
  /** The names of the files that were scanned. */
  files: readonly string[]
  /** In the order of the input. */
  objects: readonly ScannedObject[]
  /** How many objects of a very large scan were checked and counted, but are not listed. */
  unlisted: number
  /** `API_SERVER` is among them only if it has findings. */
  policies: readonly (ScanPolicy & { counts: VerdictCounts })[]
  counts: VerdictCounts
  coverage: ScanCoverage
  /** Input that could not be used. Everything else was still checked. */
  faults: readonly InputError[]
  notices: readonly ScanNotice[]
}

export const UNKNOWN_OLD_OBJECT = 'it depends on the stored object; give that with --old'
