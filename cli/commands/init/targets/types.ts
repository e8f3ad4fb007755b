import type { NewFile } from '../write.ts'

/** A step for the user: a description, and shell commands to run in the project. */
export interface NextStep {
  text: string
  commands: readonly string[]
}

/** The files and steps that a deployment target adds to a project. */
export interface TargetSetup {
  /** The npm packages to pin beside Countersign. Their versions come from infra/package.json. */
  tools: readonly string[]
  /** Scripts for package.json, which add to `build` and `lint` or replace them. */
  scripts?: Readonly<Record<string, string>>
  files: readonly NewFile[]
  /** Patterns for .gitignore, beside those of every project. */
  ignored: readonly string[]
  /** The steps from `npm install` to running functions, without the install itself. */
  steps: readonly NextStep[]
  /** The commands to run after a change to the config or the policies. */
  redeploy: readonly string[]
}
