/**
 * Keeps a module once it is loaded: every `import()` goes through the module loader, even of a
 * loaded module. Requests share the module only, never the promise.
 */
export function lazy<Module extends object>(load: () => Promise<Module>): () => Promise<Module> {
  let loaded: Module | undefined
  return async () => {
    loaded ??= await load()
    return loaded
  }
}

/** For a call that starts before its result is known to be needed. Only who awaits it gets its error. */
export function startEarly<T>(call: Promise<T>): Promise<T> {
  call.catch(() => undefined)
  return call
}

/** Wraps `run` so that it runs once; later calls get the same promise. Keep it within one request. */
export function once<T>(run: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined
  return () => (result ??= run())
}
