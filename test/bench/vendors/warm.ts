import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, statSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { HttpEvent } from '#functions/runtimes/lambda/handler.ts'
import type { Phase } from '#shared/admission/response.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import type { Webhooks } from '../cold-pod/admit.ts'
import type { LambdaFunction } from '../cold-pod/instance.ts'
import { serveLogged } from '../peers/contender.ts'
import { readCpuMs } from '../peers/proc.ts'
import { CLI } from '../peers/programs.ts'

export interface Answers {
  bodies: string[]
  cpuMs: number
}

/** Sends the events to running functions, one after the other. */
export type Send = (phase: Phase, events: readonly HttpEvent[]) => Promise<Answers>

/** Only the handler's CPU counts, without that of receiving the events. */
const INSTANCE = `
const { handler } = await import(process.argv[1])
process.on('message', async (events) => {
  const bodies = []
  const before = process.cpuUsage()
  for (const event of events) bodies.push((await handler(event, {})).body)
  const { user, system } = process.cpuUsage(before)
  setImmediate(() => process.send({ bodies, cpuMs: (user + system) / 1000 }))
})
process.on('disconnect', () => process.exit())
process.send('ready')
`

/** Starts one instance of each built function. `countLogBytes` tells how much both have logged. */
export async function startLambda(workspace: Workspace, webhooks: Webhooks) {
  const instances = {
    mutate: await startInstance(workspace, webhooks.mutate),
    validate: await startInstance(workspace, webhooks.validate),
  }
  const send: Send = (phase, events) => instances[phase].send(events)
  const countLogBytes = () =>
    statSync(instances.mutate.log).size + statSync(instances.validate.log).size
  return { send, countLogBytes }
}

async function startInstance(workspace: Workspace, { node, entry, env }: LambdaFunction) {
  const log = path.join(path.dirname(entry), 'output.log')
  const output = openSync(log, 'w')
  const args = ['--input-type=module', '-e', INSTANCE, pathToFileURL(entry).href]
  const child = spawn(node, args, { env, stdio: ['ignore', output, 'inherit', 'ipc'] })
  closeSync(output)
  workspace.onClose(async () => void child.kill('SIGKILL'))
  const ended = new AbortController()
  child.once('exit', (code) => ended.abort(new Error(`${entry} exited with ${code}`)))
  const receive = async () => (await once(child, 'message', { signal: ended.signal }))[0]
  await receive()
  return {
    log,
    send(events: readonly HttpEvent[]): Promise<Answers> {
      child.send(events)
      return receive()
    },
  }
}

/** Starts `serve` without TLS, whose CPU would hide some of a difference. */
export async function startServe(
  workspace: Workspace,
  config: string,
  env: LambdaFunction['env'],
): Promise<Send> {
  const port = await freePort()
  const pid = await serveLogged(workspace, port, [
    ...[
      'env',
      ...Object.entries(env).map(([name, value]) => `${name}=${value}`),
      process.execPath,
      CLI,
    ],
    ...['serve', `--config=${config}`, '--behind-proxy', '--listen=127.0.0.1', `--port=${port}`],
  ])
  return async (_, events) => {
    const bodies: string[] = []
    const before = readCpuMs(pid)
    for (const { rawPath, rawQueryString, body } of events) {
      const response = await fetch(`http://127.0.0.1:${port}${rawPath}?${rawQueryString}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: body ?? null,
      })
      bodies.push(await response.text())
    }
    return { bodies, cpuMs: readCpuMs(pid) - before }
  }
}
