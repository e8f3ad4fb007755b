import pLimit from 'p-limit'
import { findClusters, readDeployment } from '#cli/common/deployment.ts'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { parseHost, parsePort } from '#cli/common/listen.ts'
import { serveMetrics } from '#cli/common/metrics/server.ts'
import { joinField } from '#cli/common/output/print.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { findProxyErrors } from '#functions/adapters/http/proxy-settings.ts'
import { createJsonLog } from '#functions/adapters/log.ts'
import { createController } from '#functions/controller.ts'
import type { ControllerRun } from '#functions/fleet/run-record.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { wait } from '#shared/timeout.ts'
import { ControllerMetrics } from './metrics.ts'

/** Runs at once: a cluster that hangs holds up no other, and few audits share the memory. */
const CONCURRENT_RUNS = 4

/** How often the controller checks whether the Vault token is due, milliseconds. */
const RENEWAL_TICK_MS = 1000

export interface ControllerOptions {
  config: string
  cluster?: string[]
  once?: true
  metricsPort?: string
  metricsHost: string
}

/** Runs the controller until `io.signal` fires, or once. Throws if it cannot start. */
export async function control(io: Io, options: ControllerOptions): Promise<ExitCode> {
  const { metricsPort, metricsHost } = options
  const address =
    metricsPort === undefined
      ? undefined
      : {
          host: parseHost('--metrics-host', metricsHost),
          port: parsePort('--metrics-port', metricsPort),
        }
  const { deployment, warnings } = await readDeployment(options.config)
  const errors = findProxyErrors(io.env)
  if (errors.length > 0) throw new AdmissionError('CONFIG_INVALID', 'not started', { errors })
  const log = createJsonLog((line) => io.out(`${line}\n`))
  for (const note of warnings) log({ level: 'warn', event: 'note', ...joinField(note) })
  const clusters = selectClusters(deployment.config, options)
  const runController = createController(deployment, serverPlatform(io.env, log))
  const limit = pLimit(CONCURRENT_RUNS)
  const waiting: (() => Promise<void>)[] = []
  // Clusters may share a registry's quota, so a free place goes to any of those that wait.
  const run = (name: string) =>
    new Promise<ControllerRun>((resolve) => {
      waiting.push(() => runController(name, io.signal).then(resolve))
      void limit(() => waiting.splice(Math.floor(Math.random() * waiting.length), 1)[0]?.())
    })
  if (options.once) {
    const runs = await Promise.all(clusters.map(({ name }) => run(name)))
    refuseInterrupted(io.signal)
    return toExitCode(runs)
  }
  io.runUntilStopped()
  const metrics = new ControllerMetrics()
  for (const { name, intervalMs } of clusters) metrics.add(name, intervalMs)
  const server = await serveMetrics(address, async () => [await metrics.read()], '--metrics-host')
  const names = clusters.map(({ name }) => name)
  log({ level: 'info', event: 'started', clusters: names, metricsPort: server?.port })
  const repeat = async ({ name, intervalMs }: (typeof clusters)[number]) => {
    while (!io.signal.aborted) {
      const due = wait(intervalMs, io.signal).catch(() => undefined)
      metrics.count(await run(name))
      await due
    }
  }
  // A token's period may be shorter than the time between two runs.
  const ticks = runController.renew && setInterval(runController.renew, RENEWAL_TICK_MS)
  try {
    await Promise.all(clusters.map(repeat))
    return 0
  } finally {
    clearInterval(ticks)
    server?.hangUp()
    await server?.close()
  }
}

function selectClusters(config: Config, { cluster: names, config: file }: ControllerOptions) {
  const selected = names
    ? findClusters(config, names, file)
    : config.clusters.filter(({ controller }) => controller !== undefined)
  if (selected.length === 0) throw badInput(`${file}: no cluster has a controller`)
  return selected.map(({ name, controller }) => {
    if (controller === undefined) throw badInput(`${file}: cluster ${name} has no controller`)
    return { name, intervalMs: controller.intervalMinutes * 60_000 }
  })
}

function toExitCode(runs: readonly ControllerRun[]): ExitCode {
  if (runs.some(({ errors, audit }) => errors.length > 0 || audit?.unknown)) return 2
  return runs.some(
    ({ sync, audit }) => audit?.findings || (sync?.hadDrift && sync.outcome !== 'synced'),
  )
    ? 1
    : 0
}
