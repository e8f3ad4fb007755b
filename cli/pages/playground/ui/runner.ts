import { type PlaygroundOutcome, stopped } from '../outcome.ts'
import type { PlaygroundState } from '../state.ts'

/** One run in the playground, milliseconds: several policies can spend their whole CEL budget in it. */
export const PLAYGROUND_RUN_MS = 30_000

/** Runs the chain in a worker, one state at a time. */
export class PlaygroundRunner {
  readonly #url: string
  readonly #show: (outcome: PlaygroundOutcome) => void
  #worker: Worker | undefined
  /** Set while a run is under way. */
  #deadline: number | undefined

  constructor(source: string, show: (outcome: PlaygroundOutcome) => void) {
    this.#url = URL.createObjectURL(new Blob([source], { type: 'text/javascript' }))
    this.#show = show
  }

  run(state: PlaygroundState): void {
    this.cancel()
    this.#worker ??= this.#start()
    this.#worker.postMessage(state)
    const reason = `Stopped after ${PLAYGROUND_RUN_MS / 1000} seconds. Use countersign simulate for input of this size.`
    this.#deadline = window.setTimeout(() => this.#fail(reason), PLAYGROUND_RUN_MS)
  }

  /** CEL evaluation never yields, so the only way to stop a run is to end its worker. */
  cancel(): void {
    if (this.#deadline === undefined) return
    this.#worker?.terminate()
    this.#worker = undefined
    this.#settle()
  }

  #start(): Worker {
    const worker = new Worker(this.#url)
    worker.addEventListener('message', ({ data }: MessageEvent<PlaygroundOutcome>) => {
      if (worker !== this.#worker) return
      this.#settle()
      this.#show(data)
    })
    worker.addEventListener('error', ({ message }) => {
      if (worker === this.#worker) this.#fail(message || 'This browser did not start the worker.')
    })
    return worker
  }

  #fail(reason: string): void {
    this.cancel()
    this.#show(stopped(reason))
  }

  #settle(): void {
    window.clearTimeout(this.#deadline)
    this.#deadline = undefined
  }
}
