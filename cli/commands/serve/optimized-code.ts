import { setFlagsFromString } from 'node:v8'

/**
 * When a server falls idle, V8 collects its garbage in a mode that also drops the shapes of objects
 * which live only during a review, and all optimized code that knows them. The next thousands of
 * Pods then run slow code. With this flag V8 makes an ordinary collection, which keeps them.
 *
 * Changing a flag invalidates Node's code cache, so call this once the code is loaded.
 */
export function keepOptimizedCode(): void {
  // This is the V8 of Node 24. Those of Node 20, 22 and 26 lack the flag, and would print an error.
  if (process.versions.v8.startsWith('13.6.'))
    setFlagsFromString('--no-memory-reducer-favors-memory')
}
