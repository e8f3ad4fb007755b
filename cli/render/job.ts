import type { Io } from '#cli/common/io.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'

/** The options of `scan` that rendering reads, or repeats in a command that it prints. */
export interface RenderFlags {
  render?: true
  values?: string[]
  release?: string[]
  chartHost?: string[]
  fix?: true
  baseline?: string

  policies?: string[]
  library?: string[]
  only?: string[]
  skip?: string[]
  skipKind?: string[]
  complete?: true
  kubernetes?: string

  verifyImages?: true
  registry?: string
  config?: string
  cluster?: string
  project: boolean

  namespace?: string
  user?: string
  group?: string[]
}

/** What rendering needs of the command that asks for it. */
export interface RenderJob {
  io: Io
  flags: RenderFlags
  settings: Omit<ScanInput, 'files'>
}
