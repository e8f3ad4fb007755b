import { readFileSync } from 'node:fs'
import { transform } from 'esbuild'

/** The module hook that lets Node import TypeScript, which Node 20 cannot do by itself. */
export async function load(url, context, nextLoad) {
  const file = new URL(url)
  if (!file.pathname.endsWith('.ts')) return nextLoad(url, context)
  const { code } = await transform(readFileSync(file), {
    loader: 'ts',
    target: `node${process.versions.node}`,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    sourcefile: url,
    sourcemap: 'inline',
    sourcesContent: false,
  })
  return { format: 'module', source: code, shortCircuit: true }
}
