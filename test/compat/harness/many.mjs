// Runs the command many times in one process, which is quicker than a process each: many.mjs PROGRAM RUNS.json ANSWERS.ndjson.
import { appendFileSync, readFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'

const [program, runs, answers] = process.argv.slice(2)
for (const each of [process, process.stdout, process.stderr]) each.setMaxListeners(0)
// A command ends its process a second after its work, if something keeps that alive.
const { exit } = process
process.exit = () => undefined
const env = { ...process.env }
for (const [index, parameters] of JSON.parse(readFileSync(runs, 'utf8')).entries()) {
  const said = { out: '', err: '' }
  for (const name of ['out', 'err']) {
    process[`std${name}`].write = (text, done) => {
      said[name] += text
      if (typeof done === 'function') done()
      return true
    }
  }
  process.argv = [process.argv[0], program, ...parameters]
  process.exitCode = 0
  // The command adds to variables such as NO_PROXY, which would double with every run.
  process.env = { ...env }
  const earlier = process.listeners('exit')
  await import(`${pathToFileURL(program)}?run=${index}`)
  // A command sets its exit code when its process ends.
  for (const listener of process.listeners('exit').filter((each) => !earlier.includes(each))) {
    process.off('exit', listener)
    listener()
  }
  appendFileSync(answers, `${JSON.stringify({ code: process.exitCode, ...said })}\n`)
}
exit(0)
