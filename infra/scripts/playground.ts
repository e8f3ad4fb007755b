// Bundles the playground's script, which `countersign playground` puts into the page that it writes.
import { writeFile } from 'node:fs/promises'
import { build } from 'esbuild'
import { root } from './checkout.ts'
import { describeLibrary, listLibraries, readLicences } from './libraries.ts'

/**
 * Writes the script with its worker inside, and the licences of the libraries in both, as JSON.
 * Returns the folders of those libraries.
 */
export async function buildPlayground(file: string): Promise<string[]> {
  const worker = await bundled('playground/worker.ts')
  const page = await bundled('playground/main.ts', { WORKER_SOURCE: JSON.stringify(worker.code) })
  // esbuild escapes `</script`, but `<!--` also changes where HTML takes a script to end.
  const script = page.code.replaceAll('<!--', '\\x3c!--')
  const libraries = [...new Set([...worker.libraries, ...page.libraries])]
  const own = { name: 'countersign', texts: readLicences('.'), source: undefined }
  const licences = [own, ...libraries.map(describeLibrary)]
    .map(({ name, texts, source }) =>
      [name, ...texts, ...(source ? [`Source: ${source}`] : [])].join('\n\n'),
    )
    .sort()
  await writeFile(file, JSON.stringify({ script, licences }))
  return libraries
}

async function bundled(entry: string, define: Record<string, string> = {}) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [`cli/pages/${entry}`],
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2023',
    define,
    legalComments: 'none',
    metafile: true,
    write: false,
    logLevel: 'silent',
  })
  return {
    code: outputFiles.map(({ text }) => text).join(''),
    libraries: listLibraries(metafile),
  }
}
