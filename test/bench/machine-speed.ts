import { createDevCertificates } from '#cli/emulators/tls.ts'
import type { Api } from '#test/cluster/parts/api.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { median } from './measure.ts'
import type { Webhooks } from './peers/contender.ts'
import { send, times } from './peers/load.ts'
import { createNamespace } from './peers/pods.ts'

/**
 * The slowest sample of a run may take this many times as long as the fastest. On two cores, samples
 * differ by a quarter when nothing else runs, and by about a half when another process takes a core.
 */
const MAX_CHANGE = 1.5

/** For the connections and the heap of an API server that has just started. */
const WARM_UP_PODS = 500
/** About a second's worth, so that the median outlasts what a measurement has left to clean up. */
const SAMPLE_PODS = 500
/** One connection would not notice that something else has taken the second core. */
const CONNECTIONS = 4

export const NO_WEBHOOKS: Webhooks = {
  name: 'No webhooks',
  role: 'floor',
  namespace: 'no-webhooks',
  configurations: [],
}

export interface SpeedSample {
  when: string
  /** The median time for a Pod. */
  ms: number
}

/**
 * Times an API server without webhooks between the measurements of a run. Its work is always the
 * same, so if its speed changes, the machine's has, and the run's figures cannot be compared.
 */
export class MachineSpeed {
  readonly #workspace = new Workspace()
  readonly #samples: SpeedSample[] = []
  #api: Promise<Api> | undefined

  /** Starts the API server at the first call, since some benchmarks run without one. */
  getApi(): Promise<Api> {
    this.#api ??= this.#start()
    return this.#api
  }

  async sample(when: string): Promise<void> {
    this.#samples.push({ when, ms: median(await sendPods(await this.getApi(), SAMPLE_PODS)) })
  }

  /** Runs a benchmark, and returns its exit code, or 2 if the speed has changed meanwhile. */
  static async watch(run: (speed: MachineSpeed) => Promise<number>): Promise<number> {
    const speed = new MachineSpeed()
    try {
      const code = await run(speed)
      if (speed.#api === undefined) return code
      const { isSteady, text } = checkSpeed(speed.#samples)
      console.log(`\n${text}`)
      return isSteady ? code : 2
    } finally {
      await speed.#workspace.close()
    }
  }

  async #start(): Promise<Api> {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const { api } = await startApiServer(this.#workspace, tls, [])
    await createNamespace(api, NO_WEBHOOKS.namespace)
    await sendPods(api, WARM_UP_PODS)
    return api
  }
}

function sendPods(api: Api, count: number): Promise<number[]> {
  const pods = times(count, () => [{ tag: 'registry.test/app:1.0', digest: '' }])
  return send(api, NO_WEBHOOKS, pods, CONNECTIONS)
}

export function checkSpeed(samples: readonly SpeedSample[]): { isSteady: boolean; text: string } {
  const [fastest, ...others] = samples.toSorted((a, b) => a.ms - b.ms)
  const slowest = others.at(-1)
  if (fastest === undefined || slowest === undefined) {
    const text = "THIS RUN DOES NOT COUNT: it ended before the machine's speed was measured twice."
    return { isSteady: false, text }
  }
  const change = slowest.ms / fastest.ms
  const isSteady = change <= MAX_CHANGE
  const describe = ({ when, ms }: SpeedSample) => `${ms.toFixed(1)} ms ${when}`
  const lines = [
    `A Pod on an API server without webhooks, ms: ${samples.map(({ ms }) => ms.toFixed(1)).join(' ')}`,
    `  ${describe(fastest)}, and ${describe(slowest)}: ×${change.toFixed(2)}, at most ${MAX_CHANGE}`,
    isSteady
      ? 'The machine kept its speed.'
      : 'THIS RUN DOES NOT COUNT: the machine changed its speed. Stop other work, and run it again.',
  ]
  return { isSteady, text: lines.join('\n') }
}
