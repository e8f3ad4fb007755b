import { createIsolate, type EngineOptions } from './isolate.ts'
import { createMutate } from './mutate.ts'
import type { Engine } from './types.ts'
import { createValidate } from './validate.ts'

/**
 * Both phases over one isolate. A function that serves a single phase uses `createMutate` or
 * `createValidate`, to keep the other out of its bundle.
 */
export function createEngine(options: EngineOptions): Engine {
  const isolate = createIsolate(options)
  return { mutate: createMutate(isolate), validate: createValidate(isolate) }
}
