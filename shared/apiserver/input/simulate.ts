import { getName, stringAt } from '../fields.ts'
import { loadChain } from '../server/load.ts'
import type { InputError, InputObject } from '../source.ts'
import { StatusError } from '../status.ts'
import type { ChainPorts, ChainRequest, Simulation } from '../types.ts'
import { GrowingCluster, getIdentity, givenObjects, placed } from './cluster.ts'
import { listControllerRequests, scaledUp } from './controllers.ts'
import type { SimulationInput } from './options.ts'
import { createRequest, formatTitle } from './request.ts'
import { manifestTarget, Unsendable } from './target.ts'

/**
 * Submits manifests in order, as kubectl does. A manifest that cannot be sent is reported as an
 * error, and the others are still sent.
 */
export async function simulate(
  input: SimulationInput,
  ports: ChainPorts,
): Promise<{ simulations: Simulation[]; errors: InputError[] }> {
  const objects = givenObjects(input)
  const loaded = await loadChain({ objects, minor: input.minor, isComplete: input.isComplete })
  const errors = loaded.ok ? unrelatedOld(input) : [...loaded.errors]
  if (!loaded.ok || errors.length > 0) return { simulations: [], errors }
  const submission = new Submission(new GrowingCluster(loaded.chain, objects), input, ports)
  return { simulations: await submission.run(), errors: submission.errors }
}

/** Old objects that match no manifest would silently turn the UPDATE into a CREATE. */
function unrelatedOld({ old = [], manifests, namespace }: SimulationInput): InputError[] {
  const identity = ({ object }: InputObject) => getIdentity(placed(object, namespace))
  const submitted = new Set(manifests.map(identity))
  if (old.some((each) => submitted.has(identity(each)))) return []
  return old.slice(0, 1).map(({ object, locate }) => ({
    message: `no submitted object has the kind, namespace and name of the old ${stringAt(object, 'kind')} ${JSON.stringify(getName(object))}`,
    place: locate?.('metadata.name'),
  }))
}

class Submission {
  readonly errors: InputError[] = []
  readonly #cluster: GrowingCluster
  readonly #input: SimulationInput
  readonly #ports: ChainPorts
  readonly #collections = new Set<string>()

  constructor(cluster: GrowingCluster, input: SimulationInput, ports: ChainPorts) {
    this.#cluster = cluster
    this.#input = input
    this.#ports = ports
  }

  async run(): Promise<Simulation[]> {
    const submitted: Simulation[] = []
    for (const manifest of this.#input.manifests) {
      this.errors.push(...(await this.#cluster.settle(manifest.object)))
      const request = this.#requestFor(manifest)
      if (request === undefined || this.#isRepeatedCollection(request)) continue
      const simulation = await this.#play(request)
      const stored = storedBy(simulation)
      if (stored) this.#cluster.store(request.resource, stored)
      submitted.push(simulation)
    }
    if (this.#input.hasControllers === false) return submitted
    // Controllers retry, so they also see objects that come after their workload.
    this.errors.push(...(await this.#cluster.settle()))
    const all: Simulation[] = []
    for (const simulation of submitted) all.push(...(await this.#withDependents(simulation)))
    return all
  }

  #requestFor(manifest: InputObject): ChainRequest | undefined {
    try {
      return createRequest(
        manifest,
        manifestTarget(manifest.object, this.#input, this.#cluster),
        this.#input,
      )
    } catch (thrown) {
      if (!(thrown instanceof Unsendable || thrown instanceof StatusError)) throw thrown
      const place = manifest.locate?.(thrown instanceof Unsendable ? thrown.path : '')
      this.errors.push({ message: thrown.message, place })
      return undefined
    }
  }

  #isRepeatedCollection({ resource, namespace }: ChainRequest): boolean {
    if (!this.#input.isCollection) return false
    const { size } = this.#collections
    return (
      this.#collections.add(`${resource.group} ${resource.resource} ${namespace}`).size === size
    )
  }

  async #play(request: ChainRequest): Promise<Simulation> {
    const { state } = this.#cluster
    await this.#input.onRequest?.(state)
    return {
      title: formatTitle(request, state),
      request,
      result: await this.#cluster.admit(request, this.#ports),
    }
  }

  async #withDependents(simulation: Simulation): Promise<Simulation[]> {
    const view = { ...this.#ports, cluster: this.#cluster.state }
    const owner = storedBy(simulation) ?? scaledUp(simulation, view)
    const all = [simulation]
    for (const { request } of owner ? listControllerRequests(owner, view) : []) {
      const next = { ...(await this.#play(request)), owner: simulation.title }
      all.push(...(await this.#withDependents(next)))
      if (next.result.verdict === 'refused') break
    }
    return all
  }
}

/** An undecided request is stored too, so that the webhooks of later requests are found. */
function storedBy({ request, result: { verdict, object } }: Simulation): InputObject | undefined {
  const { operation, subresource, dryRun, locate } = request
  const isWrite = (operation === 'CREATE' || operation === 'UPDATE') && !subresource && !dryRun
  return isWrite && verdict !== 'refused' && object && getName(object)
    ? { object, locate }
    : undefined
}
