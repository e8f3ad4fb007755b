// Resolves each import of the project once per process. Otherwise Node looks at the disk for each of thousands of import statements, and
// vitest sends each to its main process, for a graph that only its watch mode reads. This is a module of its own, so that it registers once.
import { type ResolveFnOutput, registerHooks } from 'node:module'

/** These are of one package, so a specifier that is not relative means the same in all of their files. */
const FOLDERS = ['cli', 'functions', 'shared', 'test'].map(
  (name) => new URL(`../../${name}/`, import.meta.url).href,
)

const resolved = new Map<string, ResolveFnOutput>()

registerHooks({
  resolve(specifier, context, nextResolve) {
    const { parentURL = '', conditions } = context
    if (!conditions.includes('import') || !FOLDERS.some((folder) => parentURL.startsWith(folder)))
      return nextResolve(specifier, context)
    const key = specifier.startsWith('.') ? new URL(specifier, parentURL).href : specifier
    const found = resolved.get(key) ?? nextResolve(specifier, context)
    resolved.set(key, found)
    return { ...found, shortCircuit: true }
  },
})
