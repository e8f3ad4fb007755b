import { createReference, type Reference } from '#cli/commands/build/reference.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { JsonObject } from '#shared/json.ts'
import { type Running, Workspace } from '#test/cluster/parts/workspace.ts'
import { peakMb, readCpuMs } from './peers/proc.ts'
import { CLI, findOtherCli } from './peers/programs.ts'
import { printVerdicts, type Verdict } from './peers/report.ts'
import { compareWithFirst, measureInTurns } from './vendors/compare.ts'

/** The server is to cost no more than the other checkout's, and a tenth is left for noise. */
const MAX_RATIO = 1.1
const STARTS = 7
/** With so many, the peak memory has stopped rising. */
const PODS = 2000
const CONNECTIONS = 10

interface Server extends Running {
  pid: number
  port: number
}

/** Measures the start and the peak memory of `serve` beside that of another checkout. Returns the exit code. */
export async function benchServe(checkout: string | undefined): Promise<number> {
  if (checkout === undefined) {
    console.error('--serve needs the folder of a checkout in which `npm run setup` has run')
    return 2
  }
  const builds = [
    { name: 'the other checkout', cli: findOtherCli(checkout) },
    { name: 'this checkout', cli: CLI },
  ]
  const [workspace, registry] = [new Workspace(), await startRegistry()]
  workspace.onClose(registry.close)
  try {
    const reference = await createReference(registry)
    const { config, files } = reference.project
    workspace.write('countersign.yaml', { ...config, policies: 'policies' })
    for (const [at, { text }] of files.entries()) workspace.write(`policies/${at}.yaml`, text)
    const verdicts: Verdict[] = []
    const compare = async (title: string, unit: string, rounds: number, read: Read) => {
      const series = await measureInTurns(builds, rounds, async ({ cli }) => {
        const server = await start(workspace, cli, reference)
        const figure = await read(server)
        server.child.kill('SIGKILL')
        await server.ended
        return figure
      })
      const cost = { title, unit, maxRatio: MAX_RATIO }
      verdicts.push(...compareWithFirst(cost, series))
    }
    await compare('CPU until serve listens', 'ms', STARTS, async ({ pid }) => readCpuMs(pid))
    await compare(`Peak memory after ${PODS} Pods`, 'MB', 1, async ({ pid, port }) => {
      await Promise.all(Array.from({ length: CONNECTIONS }, () => admitPods(port, reference)))
      return peakMb(pid)
    })
    console.log('\nThe targets')
    return printVerdicts(verdicts) ? 0 : 1
  } finally {
    await workspace.close()
  }
}

type Read = (server: Server) => Promise<number>

/** The flags are in the spellings that every release knows. */
function start(workspace: Workspace, cli: string, { env }: Reference) {
  const args = [cli, 'serve', '--config=countersign.yaml', '--behind-proxy', '--port=0']
  const running = workspace.start(process.execPath, args, { env })
  return new Promise<Server>((resolve, reject) => {
    const findPort = (text: string) => {
      const port = /"event":"listening".*?"port":(\d+)/.exec(text)?.[1]
      if (port === undefined) return
      running.child.stdout?.off('data', findPort)
      resolve({ ...running, pid: running.child.pid!, port: Number(port) })
    }
    running.child.stdout?.on('data', findPort)
    void running.ended.then(({ stderr }) => reject(new Error(`serve did not start: ${stderr}`)))
  })
}

/** Throws unless each Pod is pinned, and admitted without a warning. */
async function admitPods(port: number, { pod, review }: Reference): Promise<void> {
  const send = async (phase: Phase, object: JsonObject): Promise<string | undefined> => {
    const { rawPath, body = null } = review(phase, object)
    const headers = { 'content-type': 'application/json' }
    const url = `http://127.0.0.1:${port}${rawPath}`
    const text = await (await fetch(url, { method: 'POST', headers, body })).text()
    const { allowed, warnings, patch } = JSON.parse(text).response
    if (!allowed || warnings || (phase === 'mutate' && patch === undefined))
      throw new Error(`The Pod was not pinned and admitted: ${text}`)
    return patch
  }
  for (let sent = 0; sent < PODS / CONNECTIONS; sent++) {
    const patch = Buffer.from((await send('mutate', pod)) ?? '', 'base64').toString()
    await send('validate', applyPatch(pod, JSON.parse(patch)))
  }
}
