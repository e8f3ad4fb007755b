// Compiles what the templates in infra/ need and an install does not bring, into dist/templates.
import path from 'node:path'
import { type BuildOptions, build } from 'esbuild'
import { root } from './checkout.ts'
import { listLibraries } from './libraries.ts'

const OPTIONS = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node26',
  logLevel: 'warning',
} satisfies BuildOptions

/** The CDK stays outside, because it is a dependency of the user's project. */
export async function buildStack(outfile: string): Promise<void> {
  const entryPoints = ['infra/stack/app.ts']
  await build({ ...OPTIONS, entryPoints, outfile, packages: 'external', format: 'esm' })
}

/** Returns the folders of the libraries that it has bundled. */
export async function buildTemplates(): Promise<string[]> {
  const folder = path.join(root, 'dist/templates')
  await buildStack(path.join(folder, 'stack.mjs'))
  // The osls plugin reads the config with the parser that the command has.
  const { metafile } = await build({
    ...OPTIONS,
    entryPoints: ['yaml'],
    outfile: path.join(folder, 'yaml.cjs'),
    format: 'cjs',
    minifyWhitespace: true,
    metafile: true,
  })
  return listLibraries(metafile)
}
