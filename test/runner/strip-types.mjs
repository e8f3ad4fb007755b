import { createHash, randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { transform, version } from 'esbuild'

/** Most test files have a process of their own, and each imports hundreds of the same modules. */
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/stripped-types/', import.meta.url))
mkdirSync(CACHE, { recursive: true })

/** The module hook that lets Node import TypeScript, which Node 20 cannot do by itself. */
export async function load(url, context, nextLoad) {
  const file = new URL(url)
  if (!file.pathname.endsWith('.ts')) return nextLoad(url, context)
  // Vitest adds the time to the URL of each test file, which would never be found in the cache.
  file.search = ''
  const source = readFileSync(file)
  const options = {
    loader: 'ts',
    target: `node${process.versions.node}`,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    sourcefile: file.href,
    sourcemap: 'inline',
    sourcesContent: false,
  }
  const hash = createHash('sha256')
    .update(JSON.stringify([version, options]))
    .update(source)
  const cached = CACHE + hash.digest('hex')
  if (!existsSync(cached)) {
    // Another process must not read half of the file.
    const draft = CACHE + randomUUID()
    writeFileSync(draft, (await transform(source, options)).code)
    renameSync(draft, cached)
  }
  return { format: 'module', source: readFileSync(cached, 'utf8'), shortCircuit: true }
}
