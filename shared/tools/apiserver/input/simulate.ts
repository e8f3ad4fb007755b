import { getName, objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { hasStatus } from '../kinds/plugins/resource-quota.ts'
import { loadChain } from '../server/load.ts'
import type { InputError, InputObject } from '../source.ts'
import { resourceText, StatusError } from '../status.ts'
import type { ChainPorts, ChainRequest, Simulation } from '../types.ts'
import { describeLostLabels, describeTooLarge } from './client-side.ts'
import { GrowingCluster, getIdentity, givenObjects, placed } from './cluster.ts'
import { idleSetting, isWorkload, listControllerRequests, scaledUp } from './controllers.ts'
import { describeMapGaps, withDumpedUid } from './digest-map.ts'
import type { SimulationInput } from './options.ts'
import { StoredCharges } from './quota-charges.ts'
import { QuotaLedger, updateQuotaStatus } from './quota-ledger.ts'
import { createRequest, formatTitle } from './request.ts'
import { isSettled, planRollout, type Rollout, UNCHANGED_WORKLOAD } from './rollout.ts'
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
  const stored = new StoredCharges(loaded.chain.cluster, () => objects.map(({ object }) => object))
  const submission = new Submission(new GrowingCluster(loaded.chain, objects), stored, input, ports)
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
  readonly #ledger: QuotaLedger
  readonly #dumpedUids: ReadonlySet<string>
  /** By identity, the last write of each workload and its version from before the first. */
  readonly #workloads = new Map<string, { last: Simulation; old: JsonObject | null }>()

  constructor(
    cluster: GrowingCluster,
    stored: StoredCharges,
    input: SimulationInput,
    ports: ChainPorts,
  ) {
    this.#cluster = cluster
    this.#ledger = new QuotaLedger(() => cluster.state, stored)
    this.#input = input
    this.#ports = ports
    const given = [...input.manifests, ...input.cluster, ...(input.old ?? [])]
    this.#dumpedUids = new Set(given.map(({ object }) => stringAt(object, 'metadata', 'uid')))
  }

  async run(): Promise<Simulation[]> {
    const submitted: Simulation[] = []
    for (const manifest of this.#input.manifests) {
      this.errors.push(...(await this.#cluster.settle(manifest.object)))
      const request = this.#requestFor(manifest)
      if (request === undefined || this.#isRepeatedCollection(request)) continue
      submitted.push(this.#store(this.#withApplyNotes(await this.#play(request), manifest)))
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

  async #play(request: ChainRequest, dumpedUids?: ReadonlySet<string>): Promise<Simulation> {
    const { state } = this.#cluster
    await this.#input.onRequest?.(state)
    const simulation = {
      title: formatTitle(request, state),
      request,
      result: await this.#cluster.admit(request, this.#ports, this.#ledger.getUse),
    }
    return withAssumptions(simulation, describeMapGaps(simulation, state, dumpedUids))
  }

  #withApplyNotes(simulation: Simulation, manifest: InputObject): Simulation {
    const { operation, subresource, namespace = '' } = simulation.request
    const { object, oldObject, verdict } = simulation.result
    const { patch, isServerSide } = this.#input
    if (subresource || operation === 'DELETE' || patch) return simulation
    // The update of a dumped object has the annotation, so the API server has the last word.
    const isUnchecked = verdict !== 'refused' && !isServerSide
    return withAssumptions(simulation, [
      isUnchecked ? describeTooLarge(manifest.object, namespace) : undefined,
      verdict !== 'refused' && object && oldObject
        ? describeLostLabels(oldObject, object)
        : undefined,
    ])
  }

  /** Lets an admitted object count for the later requests. */
  #store(simulation: Simulation): Simulation {
    const stored = storedBy(simulation)
    if (stored === undefined) return simulation
    const { request, result } = simulation
    const { object } = stored
    const resource = resourceText(request.resource)
    const quota =
      resource === 'resourcequotas' && hasStatus(object)
        ? updateQuotaStatus(object, objectAt(object, 'status'))
        : undefined
    const kept = quota ? { ...object, status: quota.status } : object
    this.#cluster.store(request.resource, { ...stored, object: kept })
    this.#ledger.chargeWrite(resource, object, result.oldObject)
    if (isWorkload(object)) {
      const { old = result.oldObject } = this.#workloads.get(getIdentity(object)) ?? {}
      this.#workloads.set(getIdentity(object), { last: simulation, old })
    }
    return withAssumptions(simulation, [quota?.assumption])
  }

  /** The workload that a request leaves to its controller, and the version that had Pods before. */
  #findWorkload(simulation: Simulation): (InputObject & { old: JsonObject | null }) | undefined {
    const stored = storedBy(simulation)
    if (!stored) return scaledUp(simulation, { ...this.#ports, cluster: this.#cluster.state })
    const written = this.#workloads.get(getIdentity(stored.object))
    if (written?.last !== simulation) return undefined
    const object = withDumpedUid(stored.object, simulation, this.#cluster.state)
    return { ...stored, object, old: written.old }
  }

  async #withDependents(simulation: Simulation): Promise<Simulation[]> {
    const workload = this.#findWorkload(simulation)
    if (workload === undefined) return [simulation]
    const rollout = planRollout(workload.object, workload.old)
    const { mark } = this.#ledger
    const dependents: Simulation[] = []
    this.#ledger.beginRollout(rollout)
    const isAdmitted = await this.#follow(workload, simulation.title, rollout, dependents)
    // A workload that cannot run gets the blame alone, and leaves the quota to the others.
    if (!isAdmitted || rollout.isScheduled) this.#ledger.cancel(this.#ledger.listSince(mark))
    const isUnchanged = isSettled(rollout) && !idleSetting(workload.object)
    const assumptions = [
      isUnchanged ? UNCHANGED_WORKLOAD : undefined,
      ...this.#ledger.listAssumptions(workload.object, rollout),
    ]
    return [withAssumptions(simulation, assumptions), ...dependents]
  }

  /** Adds the controllers' requests to `played`. Returns false once one is refused. */
  async #follow(
    workload: InputObject,
    owner: string,
    rollout: Rollout,
    played: Simulation[],
  ): Promise<boolean> {
    const view = { ...this.#ports, cluster: this.#cluster.state }
    for (const { request } of listControllerRequests(workload, view, rollout)) {
      let made: InputObject | undefined
      let title = ''
      const isAdmitted = await this.#ledger.chargeReplicas(request, rollout, async (replica) => {
        const simulation = await this.#play(request, this.#dumpedUids)
        title = replica ? `${simulation.title} (${replica})` : simulation.title
        made = storedBy(simulation)
        played.push({ ...simulation, title, owner })
        return made?.object
      })
      if (!isAdmitted || !made || !(await this.#follow(made, title, rollout, played))) return false
    }
    return true
  }
}

function withAssumptions(simulation: Simulation, texts: (string | undefined)[]): Simulation {
  const added = texts.filter((text) => text !== undefined)
  if (added.length === 0) return simulation
  const { result } = simulation
  return { ...simulation, result: { ...result, assumptions: [...result.assumptions, ...added] } }
}

/** An undecided request is stored too, so that the webhooks of later requests are found. */
function storedBy({ request, result: { verdict, object } }: Simulation): InputObject | undefined {
  const { operation, subresource, dryRun, locate } = request
  const isWrite = (operation === 'CREATE' || operation === 'UPDATE') && !subresource && !dryRun
  return isWrite && verdict !== 'refused' && object && getName(object)
    ? { object, locate }
    : undefined
}
