// The entry of the commands in server-commands.ts. It is bundled into one file with all that they can
// reach, so they open no other file of the package, and keep working when an install replaces it.
export { runProcess } from './process.ts'
