/**
 * A scan or an audit has hundreds of warm functions and no hot one. With V8's default inlining,
 * compiling them takes a third of the CPU time, which is more than the faster code saves. Changing
 * a flag invalidates Node's code cache, so this is not for a command that ends at once.
 */
export async function limitInlining(): Promise<void> {
  const { setFlagsFromString } = await import('node:v8')
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=150')
}
