// Runs the command many times in one process, which is quicker than a process each: many.mjs PROGRAM RUNS.json ANSWERS.ndjson.
import { appendFileSync, readFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'

const [program, runs, answers] = process.argv.slice(2)
for (const each of [process, process.stdout, process.stderr]) each.setMaxListeners(0)
const env = { ...process.env }
for (const [index, parameters] of JSON.parse(readFileSync(runs, 'utf8')).entries()) {
  const said = { out: '', err: '' }
  process.stdout.write = (text) => {
    said.out += text
    return true
  }
  process.stderr.write = (text) => {
    said.err += text
    return true
  }
  process.argv = [process.argv[0], program, ...parameters]
  process.exitCode = 0
  // The command adds to variables such as NO_PROXY, which would double with every run.
  process.env = { ...env }
  await import(`${pathToFileURL(program)}?run=${index}`)
  appendFileSync(answers, `${JSON.stringify({ code: process.exitCode, ...said })}\n`)
}
process.exit(0)
