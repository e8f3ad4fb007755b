import { fieldAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ScanInput, ScanManifest } from '../input.ts'
import { createHider } from '../read/secrets.ts'
import { API_SERVER, type CoverageGap, type ScanFinding, type ScannedObject } from '../report.ts'
import { getQualifiedKind } from './custom/kinds.ts'
import type { JudgedManifest } from './manifest.ts'

export type Judged = Omit<ScannedObject, 'verdict'>

export interface Gap extends CoverageGap {
  /** Absent where a finding, an error or another notice says it already. */
  message?: string
  /** The finding with the status `unknown` that reports this gap. */
  finding?: ScanFinding | undefined
  /**
   * True if the user has accepted the gap in another way, or if it fails the scan anyway. A
   * baseline does not list such a gap.
   */
  isSettled?: boolean | undefined
}

/** Says why a workload has no verdict, if it has none. `controls` are the policies of the score. */
export function findGap(
  object: Judged,
  judged: JudgedManifest,
  controls: ReadonlySet<string>,
  { hasControllers }: ScanInput,
): Gap | undefined {
  const { asked, customPods, deadEnd, isUnchanged, verdicts } = judged
  const { findings, skipped, namespace } = object
  // That a custom resource itself passes says nothing about its Pods.
  const all = customPods?.passed.filter((each) => object.passed.includes(each)) ?? object.passed
  const isUndecided = findings.some(({ verdict }) => verdict === 'unknown')
  const isExempt = verdicts.hasException
  // A policy that had nothing to look at must not hide that the others gave no verdict. Nor does a
  // rule about other fields speak for exempt images, any more than for those that no policy covers.
  const counts = (policy: string) => !verdicts.areImagesExempt && !verdicts.isIdle(policy)
  const passed = isUndecided || isExempt ? all.filter(counts) : all
  const decided = findings.filter(isDecided)
  const isStopped = asked === undefined || (deadEnd !== undefined && all.length === 0)
  if (isStopped && decided.length > 0 && decided.every(isAcceptedRefusal))
    return { reason: 'refused', isSettled: true }
  if (decided.length > 0) return undefined
  const isControl = (policy: string) => controls.has(policy)
  if (passed.length > 0 && (controls.size === 0 || passed.some(isControl))) return undefined
  const excluded = skipped.filter(({ leftOutBy }) => leftOutBy === 'namespace')
  // A pass of another policy must not hide that the score leaves the workload out.
  if (passed.length > 0 && !excluded.some(({ policy }) => isControl(policy))) return undefined
  if (isUndecided) return { reason: 'undecided', isSettled: true }
  if (isExempt)
    return {
      reason: 'exempt',
      message: 'a PolicyException exempts the workload',
      isSettled: true,
    }
  if (excluded.length > 0) {
    const message = `the ${passed.length > 0 ? 'controls' : 'policies'} leave out namespace ${namespace}, as they do in a cluster`
    return { reason: 'excluded-namespace', message }
  }
  if (deadEnd || isUnchanged) return { reason: 'no-pods', isSettled: isUnchanged }
  const message =
    hasControllers === false
      ? 'no policy applies to the workload, and --no-controllers leaves out its Pods'
      : 'no policy applies to the workload or its Pods'
  return { reason: 'no-policy', message }
}

/** The API server's warnings, such as one about a deprecated field, are no verdict. */
export function isDecided({ verdict, policy }: ScanFinding): boolean {
  return verdict === 'fail' || (verdict === 'warn' && policy !== API_SERVER)
}

function isAcceptedRefusal({ policy, waiver }: ScanFinding): boolean {
  return policy === API_SERVER && waiver !== undefined
}

export function listUncoveredImages(
  { verdicts }: JudgedManifest,
  { secrets }: ScanManifest,
): Gap[] {
  return [...verdicts.images]
    .filter(([, isCovered]) => !isCovered)
    .map(([image]) => createHider(secrets?.keys() ?? [])(image))
    .map((source) => ({
      reason: 'uncovered-image',
      source,
      message: `no image policy covers ${source}; add it to the matchImageReferences of one`,
    }))
}

export function describeOperated(object: JsonObject): Gap {
  const kind = getQualifiedKind(object)
  const message = fieldAt(object, 'spec', 'workloadRef')
    ? `the Pods of this ${kind} come from its workloadRef`
    : `an operator writes the Pods of this ${kind}`
  return { reason: 'operator', message }
}
