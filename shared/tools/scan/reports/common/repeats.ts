import type { ScanFinding, ScannedObject, ScanReport } from '../../report.ts'

export interface MergedFinding extends ScanFinding {
  /** Each object that has this finding, if kustomizations or charts rendered them. */
  objects?: readonly ScannedObject[]
}

/**
 * Keeps only the first of the findings that several kustomizations or charts render alike from one
 * source, because they are one thing to fix. The counts of the result are still those of the scan.
 */
export function mergeRepeats(report: ScanReport): ScanReport {
  if (!report.objects.some(({ renderedFrom }) => renderedFrom)) return report
  const sharing = new Map<string, ScannedObject[]>()
  const occurrences = new Map<string, number>()
  const objects = report.objects.map((object) => {
    const { renderedFrom } = object
    if (renderedFrom === undefined) return object
    // Each release of a chart has its own values, and so is fixed by itself.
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
