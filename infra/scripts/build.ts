// Builds dist/: what the package holds apart from the module, and the functions with the example config.
// `--cli` stops after the command line. Other arguments go to `countersign build`.
import { spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { nameBuild, root } from './checkout.ts'
import { buildCli } from './cli.ts'
import { buildFunctions } from './functions.ts'
import { formatLicences } from './libraries.ts'
import { buildPlayground } from './playground.ts'
import { formatSbom, writeManifests } from './sbom.ts'
import { buildTemplates } from './templates.ts'

const dist = path.join(root, 'dist')

const buildName = nameBuild()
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

const args = ['build', '--config', 'infra/countersign.yaml', ...process.argv.slice(2)]
const { status } = spawnSync(process.execPath, [path.join(dist, 'cli/countersign.mjs'), ...args], {
  cwd: root,
  stdio: 'inherit',
})
process.exitCode = status ?? 1
