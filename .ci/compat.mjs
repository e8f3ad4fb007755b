// Runs the checks of what a release promised, and compares their failures with those that compat-failures/RELEASE.json gives a reason for.
// Usage: node .ci/compat.mjs RELEASE SCRIPT
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

const [release, script] = process.argv.slice(2)
const list = new URL(`compat-failures/${release}.json`, import.meta.url)
const known = JSON.parse(readFileSync(list, 'utf8'))
const { stdout } = spawnSync(process.execPath, [script, '.'], {
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
})
const failures = stdout.split('\n').filter((line) => line.startsWith('FAILED '))
const [, passed, failed] = /^(\d+) passed, (\d+) failed$/m.exec(stdout) ?? []
const names = Object.keys(known)
const isAbout = (line, name) => `${line}: `.startsWith(`FAILED ${name}: `)

const faults = [
  ...failures.filter((line) => !names.some((name) => isAbout(line, name))),
  ...names
    .filter((name) => !failures.some((line) => isAbout(line, name)))
    .map((name) => `listed, but does not fail: ${name}`),
  ...names.filter((name) => !known[name]).map((name) => `listed without a reason: ${name}`),
]
if (!(Number(passed) > 0 && Number(failed) === failures.length))
  faults.push('the checks did not run to their end')

for (const name of names) console.log(`known: ${name}: ${known[name]}`)
for (const fault of faults) console.log(fault)
console.log(`${passed ?? 0} checks hold`)
process.exitCode = faults.length === 0 ? 0 : 1
