import type { ScanFinding, ScannedObject, ScanReport } from '../../report.ts'

export interface MergedFinding extends ScanFinding {
  /** Each object that has this finding, if kustomizations or charts rendered them. */
  objects?: readonly ScannedObject[]
}

/**
 * Merges the identical findings that several kustomizations or charts produce from one source file,
 * because one fix removes them all. The report's counts are left unchanged.
 */
export function mergeRepeats(report: ScanReport): ScanReport {
  if (!report.objects.some(({ renderedFrom }) => renderedFrom)) return report
  const sharing = new Map<string, ScannedObject[]>()
  const occurrences = new Map<string, number>()
  const objects = report.objects.map((object) => {
    const { renderedFrom } = object
    if (renderedFrom === undefined) return object
    // Each release of a chart has its own values and is fixed separately, so releases are not
    // merged.
    const own = renderedFrom.type === 'chart' && renderedFrom.release ? renderedFrom.name : ''
    const findings = object.findings.flatMap((finding): MergedFinding[] => {
      const identity = own + identify(object, finding)
      // One template can render several objects. Those of the same apply are never merged.
      const inApply = `${renderedFrom.type}\n${renderedFrom.name}\n${identity}`
      const occurrence = (occurrences.get(inApply) ?? 0) + 1
      occurrences.set(inApply, occurrence)
      const key = `${occurrence}\n${identity}`
      if (sharing.get(key)?.push(object)) return []
      const objects = [object]
      sharing.set(key, objects)
      return [{ ...finding, objects }]
    })
    return { ...object, findings }
  })
  return { ...report, objects }
}

/** An overlay may give the object another name or namespace, which a message can quote. */
function identify({ kind, name, namespace, place }: ScannedObject, finding: ScanFinding): string {
  const own = new Set(finding.verdict === 'unknown' ? [] : [name, namespace])
  const message = finding.message.replaceAll(/\w(?:[\w.-]*\w)?/g, (word) =>
    own.has(word) ? '' : word,
  )
  // An unknown line could be that of any object in the file.
  return JSON.stringify([kind, place, place.isFileOnly && name, { ...finding, message }])
}

/**
 * Leaves out the findings of default deny that only repeat those of signers' policies on the same
 * object, and returns them too. The report's counts are left unchanged.
 */
export function dropSameCause(report: ScanReport): { rest: ScanReport; dropped: ScanFinding[] } {
  const dropped: ScanFinding[] = []
  const objects = report.objects.map((object) => {
    const isRepeat = ({ sameCauseAs, verdict, waiver }: ScanFinding) =>
      !waiver &&
      sameCauseAs?.every((policy) =>
        object.findings.some(
          (each) => each.policy === policy && each.verdict === verdict && !each.waiver,
        ),
      )
    if (!object.findings.some(isRepeat)) return object
    dropped.push(...object.findings.filter(isRepeat))
    return { ...object, findings: object.findings.filter((each) => !isRepeat(each)) }
  })
  return { rest: { ...report, objects }, dropped }
}
