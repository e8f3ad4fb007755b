import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { build } from 'esbuild'
import { packageRoot } from '#cli/common/package.ts'
import { browserFile } from './document.ts'

/** The playground's script with its worker inside, and the licences of the libraries in both. */
export async function bundlePlayground(): Promise<{ script: string; licences: string[] }> {
  const worker = await bundled('playground/worker.ts')
  const page = await bundled('playground/main.ts', { WORKER_SOURCE: JSON.stringify(worker.code) })
  // esbuild escapes `</script`, but `<!--` also changes where HTML takes a script to end.
  const script = page.code.replaceAll('<!--', '\\x3c!--')
  return { script, licences: await licencesOf([...worker.inputs, ...page.inputs]) }
}

async function bundled(entry: string, define: Record<string, string> = {}) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: packageRoot(),
    entryPoints: [browserFile(entry)],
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
    inputs: Object.keys(metafile.inputs),
  }
}

async function licencesOf(inputs: readonly string[]): Promise<string[]> {
  const packages = new Map<string, string>()
  for (const input of inputs) {
    const file = path.resolve(packageRoot(), input).replaceAll(path.sep, '/')
    const [folder, name] = /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file) ?? []
    if (folder && name) packages.set(name, folder)
  }
  packages.set('countersign', packageRoot())
  return Promise.all([...packages].sort().map(([name, folder]) => licenceOf(name, folder)))
}

async function licenceOf(name: string, folder: string): Promise<string> {
  const files = (await readdir(folder)).filter((file) => /^(licen[cs]e|notice)\b/i.test(file))
  const texts = await Promise.all(files.map((file) => readFile(path.join(folder, file), 'utf8')))
  return [name, ...texts].join('\n\n')
}
