import type { SourceFile } from '#cli/sources/gather.ts'
import type { ScanInput, Unrendered } from '#shared/tools/scan/input.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'

/** What would be applied, and what could not be rendered. */
export interface RenderedSources extends Pick<ScanInput, 'releases' | 'unlistedHosts'> {
  files: SourceFile[]
  unrendered: Unrendered[]
  notices?: ScanNotice[]
}

export function joinOutputs(outputs: readonly RenderedSources[]): RenderedSources {
  return {
    files: outputs.flatMap(({ files }) => files),
    unrendered: outputs.flatMap(({ unrendered }) => unrendered),
    notices: outputs.flatMap(({ notices = [] }) => notices),
  }
}
