import type { Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import type { NewFile } from '../write.ts'

/** One of the next steps: what it is for, and shell commands to run in the project. */
export interface NextStep {
  text: string
  commands: readonly string[]
}

/** What a way of deploying adds to a project. */
export interface TargetParts {
  files: readonly NewFile[]
  /** Patterns for .gitignore, beside the files that are secret. */
  ignored: readonly string[]
  /** From a new project to functions that answer at `endpoint`. */
  steps: readonly NextStep[]
  /** What to run after a change to the config or the policies. */
  again: readonly string[]
  /** Further arguments of `doctor` and `webhooks`. */
  connect?: string
}

/** Makes the parts of one way of deploying. */
export type DeployTarget = (project: Project, options: InitOptions) => Promise<TargetParts>
