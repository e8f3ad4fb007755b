import type { InputObject } from '../../apiserver/source.ts'
import type { ScanFile, ScanManifest } from '../input.ts'
import type { JudgedRequest } from '../ports.ts'
import type { ScanFinding } from '../report.ts'
import { commentWaivers } from './comments.ts'
import type { WaivedObject, WaiverRemarks, WaiverScope, WaiverSource } from './source.ts'

/** Everything that keeps findings of one scan from counting. */
export interface Waivers {
  /** The findings with their waivers. Call it once for every object, even one without findings. */
  apply(
    manifest: ScanManifest,
    object: WaivedObject,
    findings: ScanFinding[],
    asked: JudgedRequest | undefined,
  ): ScanFinding[]
  finish(): WaiverRemarks
}

interface Options extends WaiverScope {
  exceptions: readonly InputObject[]
  baseline: ScanFile | undefined
}

/** A comment takes precedence over a PolicyException, and both over the baseline. */
export async function loadWaivers(options: Options): Promise<Waivers> {
  const sources = await sourcesOf(options)
  return {
    apply(manifest, object, findings, asked) {
      const lookups = sources.flatMap((source) => source.open(manifest, object, asked) ?? [])
      if (lookups.length === 0) return findings
      return findings.map((finding) => {
        // Every source is asked, so that none is called unused because another came first.
        const waiver = lookups.map((lookup) => lookup(finding)).find(Boolean)
        return waiver === undefined ? finding : { ...finding, waiver }
      })
    },
    finish() {
      const remarks = sources.map((source) => source.finish())
      return {
        errors: remarks.flatMap(({ errors }) => errors),
        notices: remarks.flatMap(({ notices }) => notices),
      }
    },
  }
}

async function sourcesOf({ exceptions, baseline, ...scope }: Options): Promise<WaiverSource[]> {
  const sources = [commentWaivers(scope)]
  if (exceptions.length > 0) {
    const { exceptionWaivers } = await import('./exceptions.ts')
    sources.push(exceptionWaivers(exceptions, scope))
  }
  if (baseline !== undefined) {
    const { baselineWaivers } = await import('./known.ts')
    sources.push(baselineWaivers(baseline, scope))
  }
  return sources
}
