// Builds the command line for a quick start. Node spends over a millisecond on each file that it
// loads, which for a small scan can be more than all the rest.
import { copyFileSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

const root = path.resolve(fileURLToPath(new URL('../..', import.meta.url)))

/**
 * Every scan loads the first four packages, 80 files in all, and every config needs a small part of
 * zod. The others stay external, installed beside dist.
 */
const BUNDLED = ['commander', 'ignore', 'picocolors', 'yaml', 'zod']

/** These and their imports become one file. */
const CORE = ['#cli/commands/scan/command.ts', '#cli/commands/scan/run.ts']

/** Likewise what a project adds to that, for all but the parts that a scan without one may load. */
const PROJECT = '#cli/commands/scan/project/configured.ts'
const WITHOUT_PROJECT =
  /^(shared.(cel|schema|yaml|tools.(apiserver|scan))|cli.(commands.scan|render|sources))\b(?!.(kyverno|project))/

/** The bundled packages are CommonJS, and `require` Node's own modules. */
const BANNER = `#!/usr/bin/env node
import{createRequire as __cr}from'node:module';const require=__cr(import.meta.url);`

/**
 * esbuild makes a chunk for each set of `import()`s that share a file, which cuts the core into over
 * a hundred. If every `import()` also leads to the core, that set is the same for all of it.
 */
const undividedCore = {
  name: 'undivided-core',
  setup({ onResolve, onLoad, resolve }) {
    onResolve({ filter: /\.ts$/, namespace: 'file' }, async ({ kind, path: name, resolveDir }) => {
      if (kind !== 'dynamic-import') return undefined
      const { path: file, errors } = await resolve(name, { kind: 'import-statement', resolveDir })
      return { path: path.relative(root, file), namespace: 'lazy', errors }
    })
    onLoad({ filter: /./, namespace: 'lazy' }, ({ path: file }) => {
      const shared = WITHOUT_PROJECT.test(file) ? CORE : [...CORE, PROJECT]
      const imports = shared.map((name) => `import '${name}'\n`).join('')
      return {
        contents: `${imports}export * from ${JSON.stringify(`./${file}`)}`,
        resolveDir: root,
      }
    })
  },
}

/** The licence of a bundled package has to go along with its code. */
const licences = {
  name: 'licences',
  setup({ onEnd, initialOptions: { outdir } }) {
    onEnd(({ errors }) => {
      if (errors.length > 0) return
      for (const name of BUNDLED) {
        const folder = path.join(root, 'node_modules', name)
        const licence = readdirSync(folder).find((file) => file.startsWith('LICENSE'))
        copyFileSync(path.join(folder, licence), path.join(outdir, `${name}.LICENSE.txt`))
      }
    })
  },
}

const { dependencies } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))

/**
 * Computes the source hashes that are compiled into the command, with the same code that computes
 * them for the functions.
 */
async function defineBuild() {
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: ['cli/common/code-hash.ts'],
    format: 'esm',
    write: false,
  })
  const module = `data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString('base64')}`
  const { hashCliSources, hashPackageCode } = await import(module)
  const cliHash = hashCliSources(root)
  return {
    COUNTERSIGN_CLI_HASH: JSON.stringify(cliHash),
    COUNTERSIGN_BUILD: JSON.stringify(hashPackageCode(root, cliHash)),
  }
}

/** Where esbuild's options for the command line differ from those for the other programs. */
export const CLI_OPTIONS = {
  packages: 'bundle',
  external: Object.keys(dependencies).filter((name) => !BUNDLED.includes(name)),
  plugins: [undividedCore, licences],
  banner: { js: BANNER },
  define: await defineBuild(),
  minifyWhitespace: true,
  lineLimit: 200,
}
