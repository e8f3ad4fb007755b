// The entry of the commands in server-commands.ts. It is bundled into one file with all that they can
// reach, so they open no other file of the package, and keep working when an install replaces it.
import { runProcess } from './process.ts'

export { runProcess }

// A worker of `serve` gets this file on standard input, so main.ts does not start it.
if (process.argv[1] === '-') await runProcess()
