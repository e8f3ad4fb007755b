import type { InputObject } from '../../apiserver/source.ts'
import type { ScanFile, ScanManifest } from '../input.ts'
import type { JudgedRequest } from '../ports.ts'
import type { ScanFinding } from '../report.ts'
import { createCommentSuppressions } from './comments.ts'
import type { KnownGaps } from './gaps.ts'
import type {
  SuppressionDiagnostics,
  SuppressionScope,
  SuppressionSource,
  SuppressionTarget,
} from './source.ts'

/** All suppressions of one scan. */
export interface Suppressions {
  /**
   * Adds suppressions to the findings. Call it once for every object, even one without findings.
   */
  apply(
    manifest: ScanManifest,
    object: SuppressionTarget,
    findings: ScanFinding[],
    asked: JudgedRequest | undefined,
  ): ScanFinding[]
  /** Present if a baseline records what is not judged. */
  gaps: KnownGaps | undefined
  finish(): SuppressionDiagnostics
}

interface Options extends SuppressionScope {
  exceptions: readonly InputObject[]
  baseline: ScanFile | undefined
}

/** A comment takes precedence over a PolicyException, and both over the baseline. */
export async function loadSuppressions(options: Options): Promise<Suppressions> {
  const { sources, gaps } = await getSources(options)
  return {
    gaps,
    apply(manifest, object, findings, asked) {
      const lookups = sources.flatMap((source) => source.open(manifest, object, asked) ?? [])
      if (lookups.length === 0) return findings
      return findings.map((finding) => {
        // Every source is consulted, so that none is reported as unused because another came first.
        const waiver = lookups.map((lookup) => lookup(finding)).find(Boolean)
        return waiver === undefined ? finding : { ...finding, waiver }
      })
    },
    finish() {
      const diagnostics = sources.map((source) => source.finish())
      return {
        errors: diagnostics.flatMap(({ errors }) => errors),
        notices: diagnostics.flatMap(({ notices }) => notices),
      }
    },
  }
}

async function getSources({
  exceptions,
  baseline,
  ...scope
}: Options): Promise<{ sources: SuppressionSource[]; gaps?: KnownGaps | undefined }> {
  const sources = [createCommentSuppressions(scope)]
  if (exceptions.length > 0) {
    const { createExceptionSuppressions } = await import('./exceptions.ts')
    sources.push(createExceptionSuppressions(exceptions, scope))
  }
  if (baseline === undefined) return { sources }
  const { createBaselineSuppressions } = await import('./known.ts')
  const known = createBaselineSuppressions(baseline, scope)
  return { sources: [...sources, known], gaps: known.gaps }
}
