// Bundles the TypeScript sources, since nothing here runs them as they are: the command line, bench,
// conformance and generator, then the playground's script and the functions with the example config.
// `--cli` stops after the command line, and needs no devDependencies. `--budgets` goes to `countersign build`.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, copyFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { CLI_OPTIONS } from './cli.mjs'
import { buildPlayground } from './playground.mjs'

const root = path.resolve(fileURLToPath(new URL('../..', import.meta.url)))
const dist = path.join(root, 'dist')
const isCliOnly = process.argv.includes('--cli')

/**
 * Programs by output path. Most dependencies stay external: they are installed beside dist, both in a
 * checkout and in the published package.
 */
const programs = [
  { source: 'cli/main.ts', out: 'cli/countersign' },
  { source: 'test/bench/bench.ts', out: 'bench/bench' },
  { source: 'test/conformance/run.ts', out: 'conformance/run' },
  { source: 'test/generator/main.ts', out: 'generator/generate' },
]

for (const { source, out } of isCliOnly ? programs.slice(0, 1) : programs) {
  const folder = path.join(dist, path.dirname(out))
  await rm(folder, { recursive: true, force: true })
  if (!existsSync(path.join(root, source))) continue
  await build({
    absWorkingDir: root,
    entryPoints: [{ in: source, out: path.basename(out) }],
    outdir: folder,
    bundle: true,
    splitting: true,
    packages: 'external',
    platform: 'node',
    target: 'node20',
    format: 'esm',
    outExtension: { '.js': '.mjs' },
    chunkNames: '[name]-[hash]',
    ...(out.startsWith('cli/') && CLI_OPTIONS),
    logLevel: 'warning',
  })
}

// `npm link` sets this mode only once, and every build writes the file anew.
await chmod(path.join(dist, 'cli/countersign.mjs'), 0o755)
if (isCliOnly) process.exit()

// npm packs no lock file from the root, and ignores a shrinkwrap in a packed file. The Containerfile installs from this copy.
await copyFile(path.join(root, 'package-lock.json'), path.join(dist, 'cli/package-lock.json'))
await buildPlayground(path.join(dist, 'cli/playground.json'))

const args = [
  'build',
  '--config',
  'infra/countersign.yaml',
  '--out',
  'dist',
  ...process.argv.slice(2),
]
const { status } = spawnSync(process.execPath, [path.join(dist, 'cli/countersign.mjs'), ...args], {
  cwd: root,
  stdio: 'inherit',
})
process.exitCode = status ?? 1
