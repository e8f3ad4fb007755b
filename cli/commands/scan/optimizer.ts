import type { ScanFile } from '#shared/scan/input.ts'

/**
 * A smaller scan ends before V8 optimizes much, and changing a flag invalidates Node's code cache.
 */
const MIN_CHARS = 200_000

/**
 * A scan has hundreds of warm functions and no hot one. With V8's default inlining, compiling them
 * takes a third of the CPU time, which is more than the faster code saves.
 */
export async function limitInlining(files: readonly ScanFile[]): Promise<void> {
  if (files.reduce((sum, { text }) => sum + text.length, 0) < MIN_CHARS) return
  const { setFlagsFromString } = await import('node:v8')
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=150')
}
