import { createIsolate, type EngineOptions } from './isolate.ts'
import { createMutate } from './mutate.ts'
import type { Engine } from './types.ts'
import { createValidate } from './validate.ts'

/** Both flows of image policies over one isolate. A function that serves one phase only takes `createMutate` or `createValidate`. */
export function createEngine(options: EngineOptions): Engine {
  const isolate = createIsolate(options)
  return { mutate: createMutate(isolate), validate: createValidate(isolate) }
}
