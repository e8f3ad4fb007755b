import { execFile } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { HttpEvent, HttpResult } from '#functions/runtimes/lambda/handler.ts'

/** A function's bundle, and what it runs on. */
export interface LambdaFunction {
  node: string
  entry: string
  env: Readonly<Record<string, string>>
}

/** Milliseconds of CPU, of all threads. */
export interface CpuTimes {
  boot: number
  init: number
  review: number
}

export function sumCpu({ boot, init, review }: CpuTimes): number {
  return boot + init + review
}

const SCRIPT = `
const readCpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000
const { stdout } = process
const boot = readCpuMs()
const { handler } = await import(process.argv[1])
const started = readCpuMs()
const result = await handler(JSON.parse(process.argv[2]), {})
const cpu = { boot, init: started - boot, review: readCpuMs() - started }
stdout.write(JSON.stringify({ cpu, result }), () => process.exit())
`

/** Starts a new process for the function, and lets it answer one event. */
export async function invokeCold(
  { node, entry, env }: LambdaFunction,
  event: HttpEvent,
): Promise<{ cpu: CpuTimes; result: HttpResult }> {
  const url = pathToFileURL(entry).href
  const args = ['--input-type=module', '-e', SCRIPT, url, JSON.stringify(event)]
  const { stdout } = await promisify(execFile)(node, args, { env })
  // The function logs too, and the script's result is the last line.
  return JSON.parse(stdout.slice(stdout.lastIndexOf('\n') + 1))
}
