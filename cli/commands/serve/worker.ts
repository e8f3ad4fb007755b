import cluster from 'node:cluster'
import type { Socket } from 'node:net'
import type { ExitCode, Io } from '#cli/common/io.ts'
import type { Samples } from '#cli/common/metrics/samples.ts'
import type { ServerTls } from '#functions/runtimes/node.ts'
import { parseDeployment } from '#shared/deployment/embedded.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { type BundleQuery, type BundleReply, PrimaryBundles } from './bundles.ts'
import { startWorkerInstance, type WorkerInstance } from './instance.ts'
import { ServerLog } from './log.ts'
import type { ServeSettings } from './settings.ts'

/** Distinguishes our workers from those of a process manager, which are cluster workers too. */
export const WORKER_VARIABLE = 'COUNTERSIGN_SERVE_WORKER'

/** Workers read no files, so one that restarts later gets the same policies as the others. */
export type ToWorker =
  | { kind: 'start'; deployment: string; settings: ServeSettings; tls: ServerTls | undefined }
  | { kind: 'tls'; tls: ServerTls }
  | { kind: 'connection' }
  // Sent after each connection, because Node drops the connection's message if the worker has run
  // out of file descriptors.
  | { kind: 'confirm' }
  | { kind: 'samples' }
  | { kind: 'stop' }
  | BundleReply

export type FromWorker =
  | { kind: 'waiting' }
  | { kind: 'ready' }
  | { kind: 'confirm'; isRefused: boolean }
  | { kind: 'failed'; message: string }
  | { kind: 'samples'; samples: Samples }
  | BundleQuery

export function isWorker(io: Io): boolean {
  return cluster.isWorker && io.env[WORKER_VARIABLE] !== undefined
}

/** Runs one worker until the primary stops it or it receives a signal. */
export async function runWorker(io: Io): Promise<ExitCode> {
  const output = new ServerLog(io)
  process.once('exit', () => output.flush())
  const tell = (message: FromWorker) =>
    new Promise<void>((resolve) => process.send?.(message, () => resolve()))
  const bundles = new PrimaryBundles((question) => void tell(question))
  let started: Promise<WorkerInstance | undefined> | undefined
  await new Promise<void>((stop) => {
    const start = async (plan: ToWorker & { kind: 'start' }) => {
      try {
        const deployment = parseDeployment(plan.deployment)
        const instance = await startWorkerInstance(
          { ...plan, deployment },
          io.env,
          output.log,
          bundles,
        )
        await tell({ kind: 'ready' })
        return instance
      } catch (thrown) {
        await tell({ kind: 'failed', message: toAdmissionError(thrown, 'starting').message })
        stop()
        return undefined
      }
    }
    let isRefused = false
    const take = async (socket: Socket | undefined) => {
      const instance = await started
      if (socket === undefined || instance?.accept(socket)) return
      isRefused = true
      socket.destroy()
    }
    const confirm = async () => {
      await started
      await tell({ kind: 'confirm', isRefused })
    }
    process.on('message', async (message: ToWorker, handle) => {
      if (message.kind === 'start') started = start(message)
      else if (message.kind === 'stop') stop()
      // The primary sends no other kind of handle.
      else if (message.kind === 'connection') await take(handle as Socket | undefined)
      else if (message.kind === 'confirm') await confirm()
      else if (message.kind === 'bundle') bundles.receive(message)
      else if (message.kind === 'tls') (await started)?.useTls(message.tls)
      else await tell({ kind: 'samples', samples: (await (await started)?.samples()) ?? [] })
    })
    io.signal.addEventListener('abort', () => stop())
    if (io.signal.aborted) stop()
    else void tell({ kind: 'waiting' })
  })
  const instance = await started
  const isWhole = (await instance?.stop()) ?? true
  await tell({ kind: 'samples', samples: (await instance?.samples()) ?? [] })
  output.flush()
  cluster.worker?.disconnect()
  return isWhole ? 0 : 1
}
