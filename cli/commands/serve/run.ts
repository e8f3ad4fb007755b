import { once } from 'node:events'
import { readDeployment } from '#cli/common/deployment.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { Metrics } from '#cli/common/metrics/samples.ts'
import { serveMetrics } from '#cli/common/metrics/server.ts'
import { joinField } from '#cli/common/output/print.ts'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { listAdmissionVariables } from '#functions/adapters/ports.ts'
import type { Config } from '#shared/deployment/config.ts'
import { withIndex } from '#shared/deployment/deployment.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { createPolicyIndex } from '#shared/policy/analysis/create-index.ts'
import { policyKeys } from '#shared/policy/types.ts'
import type { LogPort } from '#shared/ports.ts'
import { type RunningServer, startInstance } from './instance.ts'
import { ServerLog } from './log.ts'
import { startPool } from './pool.ts'
import { runPreflightChecks } from './preflight.ts'
import { parseSettings, type ServeOptions, type ServeSettings } from './settings.ts'
import { followTls, readTls } from './tls.ts'
import { isWorker, runWorker } from './worker.ts'

/** Serves until `io.signal` fires. Throws if the server cannot start. */
export function serve(io: Io, options: ServeOptions): Promise<ExitCode> {
  io.runUntilStopped()
  return isWorker(io) ? runWorker(io) : runPrimary(io, options)
}

/**
 * Runs the primary process, which reads the files and serves the metrics. With a single worker, it
 * serves the reviews too.
 */
async function runPrimary(io: Io, options: ServeOptions): Promise<ExitCode> {
  const settings = parseSettings(options)
  const { tlsFiles } = settings
  const { deployment, warnings } = await readDeployment(options.config)
  await runPreflightChecks(deployment.config, io, tlsFiles)
  const tls = tlsFiles && (await readTls(tlsFiles))
  const output = new ServerLog(io)
  const { log } = output
  const about = {
    version: packageVersion(),
    build: packageBuild(),
    deployment: deployment.hash.slice(0, 12),
  }
  const own = new Metrics()
  const labelNames = Object.keys(about)
  own
    .gauge('info', 'The version, the build, and the hash of config and policies.', { labelNames })
    .set(about, 1)
  let answering: RunningServer | undefined
  const metrics = await serveMetrics(settings.metrics, async () => [
    (await answering?.samples()) ?? [],
    await own.read(),
  ])
  const flush = () => output.flush()
  process.once('exit', flush)
  const over = new AbortController()
  try {
    const notes = [...warnings, ...findQuotedVariables(deployment.config, io.env)]
    logNotes(log, notes, deployment.config, settings)
    // Otherwise the first review of each worker would load every policy, and wait for the index.
    const index = await createPolicyIndex(deployment.policies)
    const plan = { deployment: withIndex(deployment, index), settings, tls: tls?.pem }
    answering = await (settings.workers > 1
      ? startPool(plan, output, options.config)
      : startInstance(plan, io.env, log))
    if (tlsFiles && tls) {
      const expiry = own.gauge(
        'tls_certificate_expiry_timestamp_seconds',
        'When the certificate in use expires.',
      )
      expiry.set(Date.parse(tls.certificate.notAfter) / 1000)
      void followTls(tlsFiles, tls, {
        signal: over.signal,
        log: countReloads(own, log),
        use: ({ pem, certificate }) => {
          answering?.useTls(pem)
          expiry.set(Date.parse(certificate.notAfter) / 1000)
        },
      })
    }
    log({
      level: 'info',
      event: 'listening',
      host: settings.host,
      port: answering.port,
      metricsPort: metrics?.port,
      workers: settings.workers,
      ...about,
      policies: policyKeys(deployment.policies),
      certificate: tls?.certificate,
    })
    if (!io.signal.aborted) await once(io.signal, 'abort')
    const stopped = answering.stop()
    log({ level: 'info', event: 'stopping' })
    const isWhole = await stopped
    log({ level: isWhole ? 'info' : 'error', event: 'stopped' })
    return isWhole ? 0 : 1
  } finally {
    over.abort()
    metrics?.hangUp()
    await metrics?.close()
    process.off('exit', flush)
    flush()
  }
}

/** A shell and systemd take the quotes off the values in a file, but container tools do not. */
function findQuotedVariables(config: Config, env: Io['env']): Diagnostic[] {
  const message =
    'starts and ends with a quote, so it is probably wrong: the env files of kubectl, podman and Docker keep quotes. Load the file as docs/guides/server.md shows'
  return listAdmissionVariables(config)
    .filter((name) => /^(['"]).*\1$/s.test(env[name] ?? ''))
    .map((path) => ({ path, message }))
}

function logNotes(
  log: LogPort,
  warnings: readonly Diagnostic[],
  { clusters }: Config,
  { tlsFiles }: ServeSettings,
): void {
  for (const note of warnings) log({ level: 'warn', event: 'note', ...joinField(note) })
  if (tlsFiles?.clientCa === undefined) return
  for (const [at, { name, mtls }] of clusters.entries()) {
    if (mtls !== undefined) continue
    const message = `${name} has no mtls, so it needs no client certificate despite --client-ca`
    log({ level: 'warn', event: 'note', path: `clusters[${at}]`, message })
  }
}

function countReloads(metrics: Metrics, log: LogPort): LogPort {
  const reloads = metrics.counter('tls_reloads_total', 'Changes of the TLS files.', ['outcome'])
  for (const outcome of ['swapped', 'refused']) reloads.inc({ outcome }, 0)
  return (record) => {
    reloads.inc({ outcome: String(record.outcome) })
    log(record)
  }
}
