// Removes from package.json, in the current folder, each package that the command is not built from.
// `npm ci` then takes a fraction of the time, and still installs the locked versions.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'

const sources = ['cli', 'functions', 'shared', 'infra/scripts']
  .flatMap((folder) => readdirSync(folder, { recursive: true }).map((at) => path.join(folder, at)))
  .filter((file) => file.endsWith('.ts'))
  .map((file) => readFileSync(file, 'utf8'))
  .join('\n')
const imported = new Set(sources.match(/(?<=\b(?:from |import\()')(?:@[^/']+\/)?[^/']+/g))

const manifest = JSON.parse(readFileSync('package.json', 'utf8'))
const needed = Object.entries(manifest.devDependencies).filter(([name]) => imported.has(name))
const devDependencies = Object.fromEntries(needed)
writeFileSync('package.json', JSON.stringify({ ...manifest, devDependencies }, null, 2))
