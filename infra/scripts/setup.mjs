// Prepares a checkout: installs the locked dependencies and rebuilds `dist`. Silent and fast when
// both are up to date. `--no-build` stops after the dependencies, and `--functions` builds only the
// functions. `--prepare` also builds the module, for npm's script of that name: the only one that
// runs in an install from git, as by pre-commit.
// This one script is JavaScript, so that a Node that is too old can run it and say so.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

const root = path.resolve(fileURLToPath(new URL('../..', import.meta.url)))
const MIN_NODE = 26

function checkNode() {
  if (Number.parseInt(process.versions.node, 10) >= MIN_NODE) return
  console.error(`countersign needs Node ${MIN_NODE} or newer; this is ${process.version}`)
  process.exit(2)
}

/** Runs a command that shows its output; ends this process with its code when it fails. */
function run(command, args) {
  const { status, error } = spawnSync(command, args, {
    cwd: root,
    // Standard output belongs to whatever runs after this.
    stdio: ['ignore', 2, 2],
  })
  if (error) console.error(`cannot run ${command}: ${error.message}`)
  if (status !== 0) process.exit(status ?? 1)
}

function hashOf(...texts) {
  return createHash('sha256').update(texts.join('\n')).digest('hex')
}

function read(file) {
  return existsSync(file) ? readFileSync(file, 'utf8') : ''
}

function install() {
  const stamp = path.join(root, 'node_modules/.countersign-lock')
  const lockFile = path.join(root, 'package-lock.json')
  const lock = hashOf(read(lockFile), process.versions.modules)
  if (read(stamp) === lock) return
  // Detects a manual `npm ci`: npm records what it installed in this file.
  const installed = path.join(root, 'node_modules/.package-lock.json')
  if (!existsSync(installed) || statSync(installed).mtimeMs < statSync(lockFile).mtimeMs) {
    console.error('Installing dependencies, once …')
    // Within `npm install --global` or `--omit=dev`, those settings are inherited.
    const here = ['--global=false', `--prefix=${root}`, '--include=dev']
    const args = ['ci', ...here, '--no-audit', '--no-fund', '--loglevel=error']
    const npm = process.env.npm_execpath
    if (npm?.endsWith('.js')) run(process.execPath, [npm, ...args])
    else run('npm', args)
  }
  writeFileSync(stamp, lock)
}

/** The inputs of the build. */
const SOURCES = ['cli', 'functions', 'shared', 'infra', 'package.json', 'package-lock.json']

function sourceFiles(where) {
  const full = path.join(root, where)
  if (!existsSync(full)) return []
  if (!statSync(full).isDirectory()) return [where]
  return readdirSync(full, { withFileTypes: true })
    .filter((entry) => entry.name !== 'node_modules')
    .flatMap((entry) => sourceFiles(path.join(where, entry.name)))
}

function buildIfNeeded(script, folder) {
  const stamp = path.join(root, folder, '.built')
  const state = SOURCES.flatMap(sourceFiles)
    .sort()
    .map((file) => `${file} ${statSync(path.join(root, file)).mtimeMs}`)
  const now = hashOf(...state, read(path.join(root, 'node_modules/.countersign-lock')))
  if (read(stamp) === now) return
  console.error(`Building ${folder} …`)
  run(process.execPath, [path.join(root, script)])
  writeFileSync(stamp, now)
}

/**
 * To prepare a package from git, npm runs `npm install` in a temporary clone. Under `--global` that
 * links the clone into the global folder, and the install then collapses when the clone is deleted.
 */
function refuseLinkToTemporaryClone() {
  const prefix = process.env.npm_config_global_prefix
  if (!prefix || !/[\\/]_cacache[\\/]tmp[\\/]/.test(root)) return
  const links = ['lib', '.'].map((lib) => path.join(prefix, lib, 'node_modules/countersign'))
  if (!links.some((link) => existsSync(link) && realpathSync(link) === root)) return
  console.error('npm cannot install this globally from git unless you add --install-links')
  process.exit(2)
}

const has = (name) => existsSync(path.join(root, 'node_modules', name))
const isPreparing = process.argv.includes('--prepare')
const caller = isPreparing ? process.env.npm_command : undefined
// Only npm writes that file, and no other package manager installs the versions of package-lock.json.
const isJustInstalled = caller === 'install' && has('.package-lock.json') && has('esbuild')
// `npm ci` is what `install` itself runs.
if (caller === 'ci') process.exit()

checkNode()
if (isPreparing) refuseLinkToTemporaryClone()
if (!isJustInstalled) install()
if (process.argv.includes('--functions')) {
  const { updateFunctions } = await import('./functions.ts')
  await updateFunctions()
} else if (!process.argv.includes('--no-build')) {
  buildIfNeeded('infra/scripts/build.ts', 'dist')
}
if (isPreparing) buildIfNeeded('infra/scripts/module.ts', 'dist/module')
