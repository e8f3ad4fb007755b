import type { NextStep } from '../files.ts'
import type { NewFile } from '../write.ts'

/** The files and steps that a deployment target adds to a project. */
export interface TargetSetup {
  /** The npm packages to pin beside Countersign. Their versions come from infra/package.json. */
  tools: readonly string[]
  /** Scripts for package.json, which add to `build` and `lint` or replace them. */
  scripts?: Readonly<Record<string, string>>
  files: readonly NewFile[]
  /** Patterns for .gitignore, beside those of every project. */
  ignored: readonly string[]
  /** The steps that the config needs in order to load, before clusters are added. */
  preparation?: readonly NextStep[]
  /** The steps from a config with clusters to running functions. */
  steps: readonly NextStep[]
  /** The commands to run after a change to the config or the policies, if not `npm run deploy`. */
  redeploy?: readonly string[]
  /** How to run the controller, if the deployment does not. */
  controller?: NextStep
  /** What an upgrade takes besides a new pin. */
  upgrade?: NextStep
}
