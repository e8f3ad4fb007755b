import { AdmissionError } from '#shared/errors.ts'
import { explainGlobMistake } from '#shared/policy/analysis/image-globs.ts'
import { compileGlob } from '#shared/policy/glob.ts'

/** Returns why a glob of `--images` would not match what its author means. */
export function checkGlob(glob: string): string | undefined {
  try {
    compileGlob(glob)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return thrown.message
    throw thrown
  }
  return explainGlobMistake(glob)
}
