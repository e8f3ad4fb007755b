import { Worker } from 'node:worker_threads'

/** One mutant takes milliseconds, so even the busiest machine finishes it within this time. */
const HANG_MS = 120_000

const WATCH = `
const { parentPort } = require('node:worker_threads')
let timer
parentPort.on('message', (mutant) => {
  clearTimeout(timer)
  timer = setTimeout(() => {
    require('node:fs').writeSync(2, mutant + ' hangs.\\n')
    process.kill(process.pid, 'SIGKILL')
  }, ${HANG_MS})
})`

/** Names a mutant that never finishes, and ends the process. A test's timeout cannot interrupt an endless loop, but a thread can. */
export function startWatchdog() {
  const worker = new Worker(WATCH, { eval: true, execArgv: [] })
  return { watch: (mutant: string) => worker.postMessage(mutant), stop: () => worker.terminate() }
}
