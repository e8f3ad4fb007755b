// Builds dist/, since nothing here runs the TypeScript sources as they are: what the package holds
// apart from the module, the programs for developers, and the functions with the example config.
// `--cli` stops after the command line. Other arguments go to `countersign build`.
import { spawnSync } from 'node:child_process'
import { rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { build } from 'esbuild'
import { nameBuild, root } from './checkout.ts'
import { buildCli } from './cli.ts'
import { buildFunctions } from './functions.ts'
import { formatLicences } from './libraries.ts'
import { buildPlayground } from './playground.ts'
import { formatSbom, writeManifests } from './sbom.ts'
import { buildTemplates } from './templates.ts'

const dist = path.join(root, 'dist')

/** These run only in a checkout, so their dependencies stay in node_modules. */
const PROGRAMS = [
  { source: 'test/bench/bench.ts', out: 'bench/bench' },
  { source: 'test/conformance/run.ts', out: 'conformance/run' },
  { source: 'test/generator/main.ts', out: 'generator/generate' },
]

async function buildProgram({ source, out }) {
  const folder = path.join(dist, path.dirname(out))
  await rm(folder, { recursive: true, force: true })
  await build({
    absWorkingDir: root,
    entryPoints: [{ in: source, out: path.basename(out) }],
    outdir: folder,
    bundle: true,
    splitting: true,
    packages: 'external',
    platform: 'node',
    target: 'node26',
    format: 'esm',
    outExtension: { '.js': '.mjs' },
    chunkNames: '[name]-[hash]',
    logLevel: 'warning',
  })
}

const buildName = await nameBuild()
const inCli = await buildCli(buildName)
if (process.argv.includes('--cli')) process.exit()

const inOthers = await Promise.all([
  buildFunctions(buildName),
  buildPlayground(path.join(dist, 'cli/playground.json')),
  buildTemplates(),
])
const libraries = [...new Set([...inCli, ...inOthers.flat()])].sort()
await writeFile(path.join(dist, 'LICENSES.txt'), formatLicences(libraries))
await writeFile(path.join(dist, 'sbom.cdx.json'), formatSbom(libraries))
writeManifests(libraries, path.join(dist, 'libraries'))
await Promise.all(PROGRAMS.map(buildProgram))

const args = ['build', '--config', 'infra/countersign.yaml', ...process.argv.slice(2)]
const { status } = spawnSync(process.execPath, [path.join(dist, 'cli/countersign.mjs'), ...args], {
  cwd: root,
  stdio: 'inherit',
})
process.exitCode = status ?? 1
