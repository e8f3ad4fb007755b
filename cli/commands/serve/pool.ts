import cluster, { type Worker } from 'node:cluster'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { badInput } from '#cli/common/errors.ts'
import { explainListening } from '#cli/common/listen.ts'
import { Metrics, mergeSamples, type Samples, withoutGauges } from '#cli/common/metrics/samples.ts'
import type { ServerTls } from '#functions/runtimes/node.ts'
import { formatDeployment } from '#shared/deployment/embedded.ts'
import { MAX_WORKER_RESTART_MS, WORKER_KILL_MS, WORKER_RESTART_MS } from '#shared/limits/server.ts'
import { NewestBundle } from './bundles.ts'
import { Dispatcher } from './dispatcher.ts'
import type { InstancePlan, RunningServer } from './instance.ts'
import type { ServerLog } from './log.ts'
import { declareWorkers } from './metrics.ts'
import { ADDRESS_FLAGS, type ServeSettings } from './settings.ts'
import { type FromWorker, type ToWorker, WORKER_VARIABLE } from './worker.ts'

/** The restart backoff is reset after a worker has run this long, milliseconds. */
const WORKER_HEALTHY_MS = 60_000

/** How long a scrape waits for a busy worker before using its previous values, milliseconds. */
const WORKER_METRICS_MS = 1000

/**
 * Serves reviews from several processes on one port. Throws `CONFIG_INVALID` if one fails to start.
 */
export async function startPool(
  plan: InstancePlan,
  output: ServerLog,
  config: string,
): Promise<RunningServer> {
  const pool = new Pool(plan, output)
  await pool.start(config)
  return pool
}

interface Member {
  worker: Worker
  /** False until it listens to messages; earlier ones would be lost. */
  hears: boolean
  /** Its last report. */
  samples: Samples
  /** Called with its next report. */
  onSamples: Set<() => void>
  /** True if it exited cleanly. */
  ended: Promise<boolean>
}

class Pool implements RunningServer {
  port = 0
  readonly #program = readWorkerProgram()
  readonly #deployment: string
  readonly #settings: ServeSettings
  readonly #output: ServerLog
  readonly #members = new Set<Member>()
  readonly #restarts = new Set<NodeJS.Timeout>()
  readonly #bundle = new NewestBundle()
  readonly #dispatcher = new Dispatcher<Member>((member, socket) => {
    const message: ToWorker = { kind: 'connection' }
    // If the worker has just died, its exit handler closes the connection.
    member.worker.send(message, socket, { keepOpen: true }, () => undefined)
    sendTo(member, { kind: 'confirm' })
  })
  #tls: ServerTls | undefined
  readonly #metrics = new Metrics()
  readonly #exits = this.#metrics.counter('worker_exits_total', 'Workers that exited unexpectedly.')
  /** The totals of the workers that have ended. */
  #ofEnded: Samples = []
  #state: 'starting' | 'running' | 'stopping' = 'starting'

  constructor({ deployment, settings, tls }: InstancePlan, output: ServerLog) {
    this.#deployment = formatDeployment(deployment, deployment.index)
    this.#settings = settings
    this.#tls = tls
    this.#output = output
    // Both metrics are reported even when no worker is running.
    this.#exits.inc(0)
    declareWorkers(this.#metrics).set(0)
  }

  async start(config: string): Promise<void> {
    // A worker gets all it needs by message. Naming the config keeps it from looking for one, which
    // would fail once the file has moved.
    const args = ['serve', `--config=${config}`]
    // Long lines that several processes write to one pipe get mixed, so all pass through this one.
    cluster.setupPrimary({ exec: '-', args, stdio: ['pipe', 'pipe', 'inherit', 'ipc'] })
    try {
      await Promise.all(Array.from({ length: this.#settings.workers }, () => this.#fork(0)))
      const { port, host } = this.#settings
      this.port = await explainListening(
        this.#dispatcher.listen(port, host),
        { port, host },
        ADDRESS_FLAGS,
      )
      this.#state = 'running'
    } catch (thrown) {
      this.#state = 'stopping'
      this.#kill()
      throw thrown
    }
  }

  useTls(tls: ServerTls): void {
    this.#tls = tls
    for (const member of this.#members) sendTo(member, { kind: 'tls', tls })
  }

  async samples(): Promise<Samples> {
    await Promise.all([...this.#members].filter(({ hears }) => hears).map(requestSamples))
    const own = await this.#metrics.read()
    const living = [...this.#members].map(({ samples }) => samples)
    return mergeSamples([own, this.#ofEnded, ...living])
  }

  async stop(): Promise<boolean> {
    this.#state = 'stopping'
    for (const timer of this.#restarts) clearTimeout(timer)
    for (const member of this.#members) sendTo(member, { kind: 'stop' })
    const { shutdownDelayMs, shutdownTimeoutMs } = this.#settings
    const closing = setTimeout(() => this.#dispatcher.close(), shutdownDelayMs)
    const late = setTimeout(
      () => this.#kill(),
      shutdownDelayMs + shutdownTimeoutMs + WORKER_KILL_MS,
    )
    const ends = await Promise.all([...this.#members].map(({ ended }) => ended))
    clearTimeout(late)
    clearTimeout(closing)
    this.#dispatcher.close()
    return ends.every(Boolean)
  }

  #kill(): void {
    for (const timer of this.#restarts) clearTimeout(timer)
    for (const { worker } of this.#members) worker.process.kill('SIGKILL')
  }

  /** Resolves once the worker is ready. `failures` counts its short-lived predecessors. */
  #fork(failures: number): Promise<void> {
    const born = performance.now()
    const worker = cluster.fork({ [WORKER_VARIABLE]: '1' })
    // A worker that dies before it has read all is handled at its `close`.
    worker.process.stdin?.on('error', () => undefined).end(this.#program)
    const ended = new Promise<boolean>((resolve) =>
      worker.process.once('close', (code) => resolve(code === 0)),
    )
    const member: Member = { worker, hears: false, samples: [], onSamples: new Set(), ended }
    this.#members.add(member)
    this.#passLines(worker)
    let reason: string | undefined
    // A failed spawn or message is followed by `close`.
    worker.on('error', (error) => {
      reason ??= error.message
    })
    return new Promise((resolve, reject) => {
      worker.on('message', (message: FromWorker) => {
        if (message.kind === 'waiting') this.#begin(member)
        else if (message.kind === 'bundle') sendTo(member, this.#bundle.answer(member, message))
        else if (message.kind === 'failed') reason = message.message
        else if (message.kind === 'confirm') this.#dispatcher.confirm(member, message.isRefused)
        else if (message.kind === 'ready') {
          this.#dispatcher.add(member)
          resolve()
        } else {
          member.samples = message.samples
          for (const notify of member.onSamples) notify()
        }
      })
      worker.process.once('close', (code, signal) => {
        const why = reason ?? `a worker exited with ${signal ?? `exit code ${code}`}`
        reject(badInput(why))
        this.#replace(member, why, performance.now() - born < WORKER_HEALTHY_MS ? failures : 0)
      })
    })
  }

  #begin(member: Member): void {
    member.hears = true
    const plan = { deployment: this.#deployment, settings: this.#settings, tls: this.#tls }
    sendTo(member, this.#state === 'stopping' ? { kind: 'stop' } : { kind: 'start', ...plan })
  }

  #replace(member: Member, reason: string, failures: number): void {
    const isStopping = this.#state === 'stopping'
    this.#members.delete(member)
    this.#dispatcher.remove(member)
    if (!isStopping) this.#exits.inc()
    this.#ofEnded = mergeSamples([this.#ofEnded, withoutGauges(member.samples)])
    if (isStopping) return
    const restartMs = Math.min(WORKER_RESTART_MS * 2 ** failures, MAX_WORKER_RESTART_MS)
    const { pid } = member.worker.process
    if (this.#state === 'running') {
      this.#output.log({ level: 'error', event: 'worker', pid, reason, restartMs })
    }
    const timer = setTimeout(() => {
      this.#restarts.delete(timer)
      // The next worker's exit is logged and handled in the same way.
      this.#fork(failures + 1).catch(() => undefined)
    }, restartMs)
    this.#restarts.add(timer)
  }

  /** The incomplete last line of a killed worker is dropped. */
  #passLines({ process: { stdout } }: Worker): void {
    let rest = ''
    stdout?.setEncoding('utf8').on('data', (text: string) => {
      const end = text.lastIndexOf('\n') + 1
      if (end > 0) this.#output.write(rest + text.slice(0, end))
      rest = end > 0 ? text.slice(end) : rest + text
    })
  }
}

/**
 * Wraps the CommonJS bundle of cli/server.ts, which this file is part of, for a worker's standard
 * input. By the time that a worker restarts, the file may be gone, or be of another version.
 */
function readWorkerProgram(): Buffer {
  const file = fileURLToPath(import.meta.url)
  return Buffer.concat([
    Buffer.from('((module, __filename) => {'),
    readFileSync(file),
    Buffer.from(`\nmodule.exports.runProcess() })({}, ${JSON.stringify(file)})`),
  ])
}

function sendTo({ worker, hears }: Member, message: ToWorker): void {
  // Sending to a worker that has just died fails, which is harmless.
  if (hears) worker.send(message, () => undefined)
}

function requestSamples(member: Member): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(late)
      member.onSamples.delete(done)
      resolve()
    }
    const late = setTimeout(done, WORKER_METRICS_MS)
    member.onSamples.add(done)
    sendTo(member, { kind: 'samples' })
  })
}
