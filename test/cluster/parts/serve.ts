import { readFileSync } from 'node:fs'
import path from 'node:path'
import { onTestFinished, vi } from 'vitest'
import { ROOT } from '#test/docs/pages.ts'
import { call, recordsOf } from '#test/fakes/served.ts'
import { freePort } from './ports.ts'
import type { Workspace } from './workspace.ts'

export const BUILT = [process.execPath, path.join(ROOT, 'dist/cli/countersign.mjs')]
export const SOON = { timeout: 60_000, interval: 50 }

/** A file of infra/server. */
export const serverFile = (name: string) =>
  readFileSync(path.join(ROOT, 'infra/server', name), 'utf8')

/**
 * Runs a command line of `serve` until the test ends, with the variable `SEAL`. Whatever addresses
 * it names, it listens on free ports of the loopback interface.
 */
export async function startServe(
  workspace: Workspace,
  command: readonly string[],
  wanted?: number,
) {
  const port = wanted ?? (await freePort())
  const metricsPort = await freePort()
  const seal = Buffer.alloc(32, 7).toString('base64')
  const metrics = async () => (await call(`http://127.0.0.1:${metricsPort}/metrics`)).text
  const addresses = ['--listen=127.0.0.1', `--port=${port}`, `--metrics-port=${metricsPort}`]
  const { child, ended } = workspace.start('env', [`SEAL=${seal}`, ...command, ...addresses])
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await ended
  })
  let log = ''
  child.stdout?.on('data', (text) => {
    log += text
  })
  const logged = (event: string) => recordsOf(log).filter((each) => each.event === event)
  await vi.waitUntil(() => log.includes('"listening"') || child.exitCode !== null, SOON)
  if (child.exitCode !== null) throw new Error(`serve did not start: ${(await ended).stderr}`)
  return { child, ended, logged, metrics, metricsPort, origin: `https://127.0.0.1:${port}` }
}
