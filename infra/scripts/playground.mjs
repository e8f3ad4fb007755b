// Bundles the playground's script when the package is built, so that its editor (CodeMirror) is a
// development dependency. `countersign playground` puts the result into the page that it writes.
import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

const root = path.resolve(fileURLToPath(new URL('../..', import.meta.url)))

/** Writes the script with its worker inside, and the licences of the libraries in both, as JSON. */
export async function buildPlayground(file) {
  const worker = await bundled('playground/worker.ts')
  const page = await bundled('playground/main.ts', { WORKER_SOURCE: JSON.stringify(worker.code) })
  // esbuild escapes `</script`, but `<!--` also changes where HTML takes a script to end.
  const script = page.code.replaceAll('<!--', '\\x3c!--')
  const licences = await licencesOf([...worker.inputs, ...page.inputs])
  await writeFile(file, JSON.stringify({ script, licences }))
}

async function bundled(entry, define = {}) {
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
    inputs: Object.keys(metafile.inputs),
  }
}

async function licencesOf(inputs) {
  const packages = new Map()
  for (const input of inputs) {
    const file = path.resolve(root, input).replaceAll(path.sep, '/')
    const [folder, name] = /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file) ?? []
    if (folder && name) packages.set(name, folder)
  }
  packages.set('countersign', root)
  return Promise.all([...packages].sort().map(([name, folder]) => licenceOf(name, folder)))
}

async function licenceOf(name, folder) {
  const files = (await readdir(folder)).filter((file) => /^(licen[cs]e|notice)\b/i.test(file))
  const texts = await Promise.all(files.map((file) => readFile(path.join(folder, file), 'utf8')))
  return [name, ...texts].join('\n\n')
}
