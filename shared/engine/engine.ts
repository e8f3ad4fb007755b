import { createInstanceState, type EngineOptions } from './instance.ts'
import { createMutate } from './mutate.ts'
import type { Engine } from './types.ts'
import { createValidate } from './validate.ts'

/**
 * Both phases over one instance. A function that serves a single phase uses `createMutate` or
 * `createValidate`, to keep the other out of its bundle.
 */
export function createEngine(options: EngineOptions): Engine {
  const instance = createInstanceState(options)
  return { mutate: createMutate(instance), validate: createValidate(instance) }
}
