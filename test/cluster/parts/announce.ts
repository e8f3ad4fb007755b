import { MISSING } from './programs.ts'

/** Says once why every test is skipped, where they are. */
export function setup(): void {
  if (MISSING.length === 0) return
  console.warn(
    `SKIPPED: the cluster suite needs ${MISSING.join(', ')} on the PATH or in KUBEBUILDER_ASSETS. See docs/development/testing.md.`,
  )
}
