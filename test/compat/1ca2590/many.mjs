// Runs the command line many times in one process, which is quicker than a process each: many.mjs PROGRAM RUNS.json ANSWERS.json.
// For what ends while arguments are read; the program reads process.argv anew with each import.
import { readFileSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'

const [program, runs, answers] = process.argv.slice(2)
process.setMaxListeners(0)
process.stdout.setMaxListeners(0)
const all = []
for (const [index, parameters] of JSON.parse(readFileSync(runs, 'utf8')).entries()) {
  const said = { out: '', err: '' }
  const { stdout, stderr } = process
  const writes = [stdout.write, stderr.write]
  stdout.write = (text) => {
    said.out += text
    return true
  }
  stderr.write = (text) => {
    said.err += text
    return true
  }
  process.argv = [process.argv[0], program, ...parameters]
  process.exitCode = 0
  try {
    await import(`${pathToFileURL(program)}?run=${index}`)
    all.push({ code: process.exitCode, ...said })
  } catch (thrown) {
    all.push({ code: 70, ...said, err: String(thrown?.message ?? thrown) })
  } finally {
    ;[stdout.write, stderr.write] = writes
  }
}
writeFileSync(answers, JSON.stringify(all))
process.exit(0)
