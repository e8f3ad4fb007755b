// Builds the command line for a quick start. Node spends over a millisecond on each file that it
// loads, which for a small scan can be more than all the rest.
import { chmod, rm } from 'node:fs/promises'
import path from 'node:path'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { SERVER_COMMANDS } from '../../cli/server-commands.ts'
import { defineBuild, root } from './checkout.ts'
import { listLibraries } from './libraries.ts'

const outdir = path.join(root, 'dist/cli')

/** These and their imports become one file. */
const CORE = ['#cli/commands/scan/command.ts', '#cli/commands/scan/run.ts']

/** Likewise what a project adds to that, for all but the parts that a scan without one may load. */
const PROJECT = '#cli/commands/scan/project/configured.ts'
const WITHOUT_PROJECT =
  /^(shared.(cel|schema|yaml|tools.(apiserver|scan))|cli.(commands.scan|render|sources))\b(?!.(kyverno|project))/

/** Some libraries are CommonJS, and `require` Node's own modules. */
const BANNER = `#!/usr/bin/env node
import{createRequire as __cr}from'node:module';const require=__cr(import.meta.url);`

const SERVER_BANNER = `'use strict';const __url=require('node:url').pathToFileURL(__filename).href;`

/**
 * esbuild makes a chunk for each set of `import()`s that share a file, which cuts the core into over
 * a hundred. If every `import()` also leads to the core, that set is the same for all of it.
 */
const undividedCore: Plugin = {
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

/** `debug` would load this optional package from the user's project, in a version that nothing has tested. */
const withoutSupportsColor: Plugin = {
  name: 'without-supports-color',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^supports-color$/ }, ({ path: name }) => ({
      path: name,
      namespace: 'empty',
    }))
    onLoad({ filter: /./, namespace: 'empty' }, () => ({ contents: '' }))
  },
}

/**
 * proper-lockfile loads two packages that patch `fs` and `process` and listen to signals, so that
 * the first Ctrl-C would kill a command. It needs neither, because a lock that is left goes stale.
 */
const withoutProcessHooks: Plugin = {
  name: 'without-process-hooks',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(graceful-fs|signal-exit)$/ }, ({ path: name, importer }) =>
      importer.includes('proper-lockfile') ? { path: name, namespace: 'stand-in' } : undefined,
    )
    onLoad({ filter: /./, namespace: 'stand-in' }, ({ path: name }) => ({
      contents: `module.exports = ${name === 'signal-exit' ? '() => {}' : "{ ...require('node:fs') }"}`,
    }))
  },
}

/**
 * The server is a file of its own, which cli/main.ts loads. It is required, because to import it
 * Node would first search all of it for exports.
 */
const separateServer: Plugin = {
  name: 'separate-server',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^\.\/server\.ts$/ }, ({ importer }) =>
      importer === path.join(root, 'cli/main.ts')
        ? { path: 'server', namespace: 'server' }
        : undefined,
    )
    onLoad({ filter: /./, namespace: 'server' }, () => ({
      contents: "export const { runProcess } = require('./server.cjs')",
    }))
    onResolve({ filter: /./, namespace: 'server' }, () => ({ external: true }))
  },
}

/** Only the command that is named is ever loaded, so the server can do without the others. */
const onlyServerCommands = (names: readonly string[]): Plugin => ({
  name: 'only-server-commands',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/commands\// }, ({ kind, path: name }) =>
      kind === 'dynamic-import' && !names.includes(name.split('/')[2] ?? '')
        ? { path: name, external: true }
        : undefined,
    )
  },
})

/** Writes the command with all its libraries into dist/cli, and returns the folders of those. */
export async function buildCli(buildName: string): Promise<string[]> {
  const options = {
    absWorkingDir: root,
    outdir,
    bundle: true,
    platform: 'node',
    target: 'node26',
    // With its ES modules, the AWS SDK keeps its named exports, and loses what is not used.
    mainFields: ['module', 'main'],
    conditions: ['module'],
    define: defineBuild(buildName),
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    logLevel: 'warning',
  } satisfies BuildOptions
  await rm(outdir, { recursive: true, force: true })
  const results = await Promise.all([
    build({
      ...options,
      entryPoints: [{ in: 'cli/main.ts', out: 'countersign' }],
      format: 'esm',
      outExtension: { '.js': '.mjs' },
      banner: { js: BANNER },
      splitting: true,
      chunkNames: '[name]-[hash]',
      plugins: [withoutSupportsColor, withoutProcessHooks, separateServer, undividedCore],
    }),
    build({
      ...options,
      entryPoints: ['cli/server.ts'],
      // Its workers read it from standard input, where an ES module needs a flag that their threads would inherit.
      format: 'cjs',
      outExtension: { '.js': '.cjs' },
      banner: { js: SERVER_BANNER },
      define: { ...options.define, 'import.meta.url': '__url' },
      plugins: [withoutSupportsColor, withoutProcessHooks, onlyServerCommands(SERVER_COMMANDS)],
    }),
  ])
  // `npm link` sets this mode only once, and every build writes the file anew.
  await chmod(path.join(outdir, 'countersign.mjs'), 0o755)
  return results.flatMap(({ metafile }) => listLibraries(metafile))
}
