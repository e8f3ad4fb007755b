// Prints the slowest test files in a folder of vitest's JSON reports: node .ci/slowest.mjs FOLDER
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'

const LISTED_FILES = 20

const [folder] = process.argv.slice(2)
const files = readdirSync(folder)
  .filter((name) => name.endsWith('.json'))
  .flatMap((name) => JSON.parse(readFileSync(path.join(folder, name), 'utf8')).testResults)
  .map(({ name, startTime, endTime }) => ({ name, seconds: (endTime - startTime) / 1000 }))
  .sort((a, b) => b.seconds - a.seconds)

for (const { name, seconds } of files.slice(0, LISTED_FILES)) {
  console.log(`${path.relative('.', name).padEnd(60)} ${seconds.toFixed(0).padStart(5)}`)
}
