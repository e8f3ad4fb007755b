import type { Format, Io } from '#cli/common/io.ts'
import type { SecretMasker } from './secret-masker.ts'

/** The command line of `simulate`, as it was typed. */
export interface SimulateOptions {
  filename: string[]
  paths: string[]
  existing?: string[]
  complete?: true
  kubernetes?: string

  namespace?: string
  user?: string
  group?: string[]
  operation?: string
  old?: string[]
  subresource?: string
  patch?: string
  patchType?: 'strategic' | 'merge' | 'json' | 'apply'
  body?: string
  all?: true
  dryRun?: true
  validate: 'strict' | 'warn' | 'ignore' | 'true' | 'false'
  timeout?: string
  controllers: boolean

  config?: string
  cluster?: string
  project: boolean
  bundles?: string
  registry?: string

  answer?: string[]
  answers?: string
  callHost?: string[]
  forward?: string[]
  ca?: string
  offline?: boolean
  record?: string

  output: Format
  html?: string
  verbose?: true
}

/** What the parts of one run share. */
export interface SimulateSession {
  io: Io
  options: SimulateOptions
  /** Notes on how the simulation differs from a cluster. They are printed with the result. */
  notes: Set<string>
  masker: SecretMasker
}
