// Builds what `import 'countersign'` gives. Its dependencies are bundled, so that one set of files
// serves Node, bundlers and a browser without an import map.
import { execFileSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { build } from 'esbuild'
import { defineBuild, nameBuild, root } from './checkout.ts'
import { formatLicences, listLibraries } from './libraries.ts'

const outdir = path.join(root, 'dist/module')
const typesFolder = path.join(outdir, 'types')
const ENTRY = 'cli/module/countersign.ts'

rmSync(outdir, { recursive: true, force: true })
const { metafile } = await build({
  absWorkingDir: root,
  entryPoints: [ENTRY],
  outdir,
  bundle: true,
  splitting: true,
  // Also makes any import of `node:` an error.
  platform: 'browser',
  target: 'es2023',
  format: 'esm',
  define: defineBuild(nameBuild()),
  minifyWhitespace: true,
  metafile: true,
  logLevel: 'warning',
})
writeFileSync(path.join(outdir, 'LICENSES.txt'), formatLicences(listLibraries(metafile)))
writeDeclarations([ENTRY])

/**
 * Writes the declarations of these sources, then of those that the declarations import. Left to
 * follow imports itself, the compiler would spend seconds on the whole engine.
 */
function writeDeclarations(sources: readonly string[], done: readonly string[] = []): void {
  const flags = '--ignoreConfig --declaration --emitDeclarationOnly --noCheck --noResolve --lib es5'
  const args = [...flags.split(' '), '--rootDir', '.', '--outDir', typesFolder, ...sources]
  execFileSync(process.execPath, ['node_modules/typescript/bin/tsc', ...args], {
    cwd: root,
    stdio: 'inherit',
  })
  const declared = [...done, ...sources]
  const next = [...new Set(sources.flatMap(relink))].filter((each) => !declared.includes(each))
  if (next.length > 0) writeDeclarations(next, declared)
}

/** Points a declaration's imports away from the sources, which a user's compiler would check. Returns those. */
function relink(source: string): string[] {
  const file = path.join(typesFolder, source.replace(/\.ts$/, '.d.ts'))
  const folder = path.posix.dirname(source)
  const imported: string[] = []
  const text = readFileSync(file, 'utf8').replace(/ from '([#.][^']+)\.ts'/g, (_, name: string) => {
    const target = name.startsWith('#') ? name.slice(1) : path.posix.join(folder, name)
    imported.push(`${target}.ts`)
    return ` from './${path.posix.relative(folder, target)}.js'`
  })
  writeFileSync(file, text)
  return imported
}
