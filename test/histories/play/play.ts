import { isDeepStrictEqual } from 'node:util'
import type { DeploymentFiles } from '#cli/common/deployment.ts'
import { findLetIn } from '#cli/common/lets-in/compare.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { createSnapshot } from '#shared/deployment/snapshot/create.ts'
import type { Attempt, Situation } from '../attempt.ts'
import type { Change, Document, Files, History, RegistryStep, Step, Workload } from '../history.ts'
import { bringUnder } from '../in-force.ts'
import { hasUnorderedTests } from '../limits.ts'
import { ask, isAllowed, isLockedOut } from '../rules.ts'
import type { ApiServer } from './api-server.ts'
import { type Clock, START, takeClock } from './clock.ts'
import { type Built, Commands } from './commands.ts'
import { Network, type Phase } from './network.ts'
import { Project } from './project.ts'
import { Registries } from './registries.ts'
import { reviewPods } from './reviews.ts'
import { type Answered, Workloads } from './workloads.ts'

/** What the functions have cached about a registry or a key lasts 15 minutes at most. */
const CACHES_LAST_HOURS = 16 / 60

/** A denial that rests on an old attestation ends within seconds of a good one. */
const getWaitHours = (step: RegistryStep) =>
  step.do === 'attest' && !step.hasFailed ? 1 / 60 : CACHES_LAST_HOURS

/** What a command has said of some files: these workloads get their next Pod once those are in force. */
interface Forecast {
  by: NonNullable<Attempt['foretoldBy']>
  files: Files
  workloads: string[]
  /** The audit has found a fault. So the functions may deny a Pod, and the next refresh remove its entry. */
  hasFindings?: boolean
  /** The audit has warned that these workloads need an exception that ends soon. */
  ending?: string[]
}

/** The steps that leave a forecast standing. */
const LASTS_THROUGH = {
  'outage forecast': [
    'edit',
    'sync',
    'refresh',
    'audit',
    'what-if',
    'outage',
    'recover',
    'debug',
    'forge',
    'relabel',
    'set image',
  ],
  others: ['edit', 'sync', 'refresh', 'audit', 'what-if', 'deploy', 'publish'],
}

/** After these steps, reviews may get other answers. */
const REVIEWED_AFTER: Step['do'][] = ['deploy', 'publish', 'wait', 'outage']

const PHASES = ['mutate', 'validate'] as const

/** More than `policyBundle.refreshSeconds`. */
const BUNDLE_ARRIVES_HOURS = 2 / 60

/** A function, as it was deployed, and the sequence of the policy bundle that it has to use. */
interface Deployed {
  files: Files
  deployment: Deployment
  sequence?: number
}

/** What all plays of a process share. */
export class Stage {
  readonly api: ApiServer
  readonly project: Project
  readonly commands: Commands

  constructor(api: ApiServer) {
    this.api = api
    this.project = new Project(api.addresses)
    this.commands = new Commands(api, this.project)
  }

  /** Returns each request of the history with its answer. */
  async play({ files, steps }: History, start = START): Promise<Attempt[]> {
    const clock = takeClock(start)
    try {
      const play = new Play(this, files, clock)
      await this.api.reset(this.commands.network)
      for (const [at, step] of steps.entries()) {
        await play.take(step, at + 1)
        if (REVIEWED_AFTER.includes(step.do)) await play.review()
      }
      return play.attempts
    } finally {
      clock.release()
    }
  }

  /** Lists the steps from one of these versions to another of which the what-if says "Lets in nothing new". */
  async listNothingNew(versions: readonly Files[]): Promise<[before: Files, after: Files][]> {
    if (versions.length < 2) return []
    const clock = takeClock(START)
    try {
      const loaded: { files: Files; deployment: Deployment }[] = []
      for (const files of versions) {
        const found = await this.project.load(files, START)
        if (!(found instanceof Error)) loaded.push({ files, deployment: found.deployment })
      }
      return loaded.flatMap((before) => {
        const snapshot = createSnapshot(before.deployment, nodeHash)
        return loaded
          .filter((after) => after !== before)
          .filter((after) => findLetIn(snapshot, after.deployment, START).isNothingNew)
          .map((after): [Files, Files] => [before.files, after.files])
      })
    } finally {
      clock.release()
    }
  }

  async close(): Promise<void> {
    this.project.remove()
    await this.api.close()
  }
}

export function applyEdit(
  files: Files,
  { put = [], remove = [], config }: Extract<Step, { do: 'edit' }>,
): Files {
  const gone = [...remove, ...put.map(({ name }) => name)]
  const documents = [...files.documents.filter(({ name }) => !gone.includes(name)), ...put]
  return { config: config ?? files.config, documents }
}

/** The history with its one change, in every version of its files. The commands that only look are left out. */
export function applyChange({ files, steps }: History, change: Change): History {
  const { add, remove, list } = change as Partial<
    Extract<Change, { of: 'strictness' }> & { list: 'tags' }
  >
  const keep = (documents: Files['documents'] = []) =>
    documents.filter(({ name }) => name !== remove)
  const withList = (config: Files['config']) => ({ ...config, ...(list && { list }) })
  return {
    files: {
      config: withList(files.config),
      documents: [
        ...keep(files.documents),
        ...(add ? [{ ...add, ...(change.of === 'trial' && { isOnTrial: true as const }) }] : []),
      ],
    },
    steps: steps.map((step) =>
      step.do === 'edit'
        ? { ...step, put: keep(step.put), ...(step.config && { config: withList(step.config) }) }
        : step,
    ),
  }
}

function passesFunctions(files: Files, attempt: Attempt): boolean {
  const question = ask(files, attempt)
  return (
    isAllowed(files, attempt) &&
    !question.images.some((image) => hasUnorderedTests(image, question))
  )
}

class Play {
  readonly attempts: Attempt[] = []
  readonly #stage: Stage
  readonly #clock: Clock
  readonly #registries: Registries
  readonly #network: Network
  readonly #workloads: Workloads
  /** The files in the project's folder. */
  #files: Files
  #state: Pick<Situation, 'mutate' | 'validate' | 'synced' | 'refreshes' | 'failedLoads'> = {
    mutate: undefined,
    validate: undefined,
    synced: undefined,
    refreshes: [],
    failedLoads: 0,
  }
  #serving: Built | undefined
  readonly #deployed: Partial<Record<Phase, Deployed>> = {}
  /** The files from which the newest policy bundle was made. */
  #published: Files | undefined
  /** Each version of the files, the newest first. The rules tell versions apart by their identity. */
  readonly #versions: Files[]
  /** The workloads as they were first applied, whether they were admitted or not. */
  readonly #applied = new Map<string, Workload>()
  #forecasts: Forecast[] = []
  /** The workloads whose next Pod was admitted when they last asked. */
  #working = new Set<string>()
  #step = 0
  /** A tag has just been moved, and no time has passed. */
  #isInHaste = false

  constructor(stage: Stage, files: Files, clock: Clock) {
    this.#stage = stage
    this.#files = files
    this.#versions = [files]
    this.#clock = clock
    this.#registries = new Registries(clock, files.config)
    this.#network = new Network(this.#registries, stage.api)
    stage.commands.network = this.#network
    const getRegistry = () => this.#registries.known
    this.#workloads = new Workloads({
      api: stage.api,
      getRegistry,
      record: (each) => this.#record(each),
    })
  }

  async take(step: Step, at: number): Promise<void> {
    const isHasty = this.#isInHaste && this.#workloads.startsRollout(step)
    if (this.#isInHaste && !isHasty) this.#clock.pass(CACHES_LAST_HOURS)
    this.#isInHaste = 'isHasty' in step
    this.#step = at
    this.#clock.pass(1 / 3600)
    await this.#take(step)
    if (isHasty) this.#clock.pass(CACHES_LAST_HOURS)
  }

  async #take(step: Step): Promise<void> {
    this.#forecasts = this.#forecasts.filter(({ by }) =>
      LASTS_THROUGH[by === 'outage forecast' ? by : 'others'].includes(step.do),
    )
    switch (step.do) {
      case 'tag':
      case 'sign':
      case 'unsign':
      case 'attest':
      case 'revoke':
      case 'copy':
        await this.#registries.take(step)
        return this.#clock.pass(this.#serving && !this.#isInHaste ? getWaitHours(step) : 0)
      case 'edit':
        this.#files = applyEdit(this.#files, step)
        this.#versions.unshift(this.#files)
        return
      case 'wait':
        this.#clock.pass(step.hours)
        return this.#workloads.askForPods()
      case 'outage':
      case 'recover':
        this.#network.outage = step.do === 'outage' ? step : undefined
        this.#clock.pass(CACHES_LAST_HOURS)
        return this.#workloads.askForPods()
      case 'deploy':
      case 'publish':
      case 'sync':
      case 'refresh':
      case 'audit':
      case 'what-if':
        return this.#runCommand(step)
      default:
        if (step.do === 'apply' && !this.#applied.has(step.name)) this.#applied.set(step.name, step)
        return this.#workloads.take(step)
    }
  }

  async review(): Promise<void> {
    const { files, deployment } = this.#deployed.validate ?? {}
    if (!files?.config.reviews || !deployment) return
    const [workloads, registry] = [[...this.#applied.values()], this.#registries.known]
    for (const each of await reviewPods(workloads, deployment, this.#network, registry))
      this.#record(each)
  }

  /** No command does anything with files that do not load. */
  async #runCommand(
    step:
      | Extract<Step, { do: 'deploy' | 'sync' | 'what-if' }>
      | { do: 'sync' | 'refresh' | 'audit' | 'publish' },
  ): Promise<void> {
    const loaded = await this.#load(this.#files)
    if (loaded === undefined) {
      this.#state.failedLoads++
      return
    }
    const { deployment } = loaded
    if (step.do === 'audit') return this.#audit(deployment)
    if (step.do === 'what-if') return this.#askWhatIf(deployment, step.isInPlace)
    if (step.do === 'deploy') await this.#deploy(deployment, step)
    else if (step.do === 'publish') await this.#publish(loaded)
    else if (step.do === 'sync' || this.#files.config.list) await this.#sync(deployment, step.do)
    else return
    await this.#workloads.askForPods()
  }

  async #load(files: Files): Promise<DeploymentFiles | undefined> {
    const loaded = await this.#stage.project.load(files, this.#clock.start)
    return loaded instanceof Error ? undefined : loaded
  }

  async #deploy(
    deployment: Deployment,
    { isChecked, only }: Extract<Step, { do: 'deploy' }>,
  ): Promise<void> {
    const files = this.#files
    const create = (phase: 'mutate' | 'validate') => this.#network.createFunction(phase, deployment)
    const next = { deployment, apps: { mutate: create('mutate'), validate: create('validate') } }
    if (isChecked && this.#serving && this.#isSettled()) await this.#check(this.#serving, next)
    for (const phase of only && this.#serving ? [only] : PHASES) {
      this.#network.serve(phase, next.apps[phase])
      this.#deployed[phase] = { files, deployment }
      this.#state = { ...this.#state, [phase]: files }
      await this.#loadBundle(phase)
    }
    this.#serving = next
  }

  async #check(serving: Built, next: Built): Promise<void> {
    const files = this.#files
    const hasBundle = files.config.hasBundle && this.#published
    const inForce = hasBundle ? await this.#bringUnder(files) : files
    const workloads = await this.#listWorking()
    this.#stage.project.write(files, this.#clock.start)
    if (!(await this.#stage.commands.checkDeployment(serving, next))) return
    if (inForce === undefined) {
      // A check stops only for what the new version changes.
      if ((await this.#bringUnder(this.#state.validate!)) === undefined) return
      throw new Error(`the check of step ${this.#step} passes a config that refuses the bundle`)
    }
    this.#forecasts.push({ by: 'deploy', files: inForce, workloads })
  }

  async #publish(loaded: DeploymentFiles): Promise<void> {
    if (!this.#files.config.hasBundle) return
    await this.#stage.commands.publish(loaded, this.#step)
    this.#published = this.#files
    this.#clock.pass(BUNDLE_ARRIVES_HOURS)
    for (const phase of PHASES) await this.#loadBundle(phase)
  }

  /** A function that refuses the newest bundle keeps the policies that it has. */
  async #loadBundle(phase: Phase): Promise<void> {
    const deployed = this.#deployed[phase]
    if (!deployed?.files.config.hasBundle) return
    const files = await this.#bringUnder(deployed.files)
    if (files) {
      deployed.sequence = this.#network.bundle!.sequence
      this.#state = { ...this.#state, [phase]: files }
    }
    const sequence = await this.#network.loadBundle(phase)
    if (sequence !== deployed.sequence)
      throw new Error(
        `after step ${this.#step}, ${phase} has the bundle of step ${sequence}, and should have that of step ${deployed.sequence}`,
      )
  }

  /** The published policies with this config. Undefined if a project with both would not load. */
  async #bringUnder(deployed: Files): Promise<Files | undefined> {
    if (deployed === this.#published) return deployed
    const files = this.#published && bringUnder(deployed, this.#published)
    if (files === undefined || (await this.#load(files)) === undefined) return undefined
    const known = this.#versions.find((each) => isDeepStrictEqual(each, files))
    if (known === undefined) this.#versions.push(files)
    return known ?? files
  }

  async #sync(deployment: Deployment, job: 'sync' | 'refresh'): Promise<void> {
    const { commands, api } = this.#stage
    const files = this.#files
    // A refresh removes the entries of images that fail, or that a registry says are gone.
    this.#forecasts = this.#forecasts.filter(
      ({ hasFindings }) => !hasFindings && !isLockedOut(this.#network),
    )
    await commands.addList(deployment)
    const result = await commands.sync(deployment, job)
    await api.settle()
    const { outage } = this.#network
    const isSynced = job === 'sync' && ['synced', 'unchanged'].includes(result.status)
    const isUp = PHASES.every((phase) => this.#network.findFunction(phase))
    // Functions that have fallen back on the policies of their build confirm nothing.
    const lacksBundle = Object.values(this.#deployed).some(
      (each) => each.files.config.hasBundle && each.sequence === undefined,
    )
    const isConfirmed =
      isUp && !lacksBundle && this.#state.mutate === files && this.#state.validate === files
    // Otherwise a history would pass because nothing was ever in force.
    const mustWork = isConfirmed && !outage && (job === 'sync' || this.#state.synced === files)
    if (mustWork && (result.status === 'failed' || result.replacements?.status === 'failed'))
      throw new Error(
        `the ${job} of step ${this.#step} has failed although all is up: ${result.error ?? result.replacements?.errors}`,
      )
    // A refresh keeps the entries that it cannot verify, but none that the deployed files forbid in any case.
    const earlier = this.#state.refreshes.map((each) =>
      isSynced || isConfirmed ? { ...each, files } : each,
    )
    const own = { files, registry: this.#registries.known, time: this.#clock.getHours(), outage }
    const refreshes = [
      ...(isConfirmed && !outage ? [] : earlier),
      ...(files.config.list ? [own] : []),
    ]
    this.#state = { ...this.#state, refreshes, ...(isSynced && { synced: files }) }
  }

  /** Tries at once what the audit says, and an outage of the functions for what it says of one. */
  async #audit(deployment: Deployment): Promise<void> {
    const files = this.#files
    if (!this.#isSettled() || this.#state.synced !== files) return
    const { exitCode, clusters } = await this.#stage.commands.audit(deployment)
    const { workloads, replacements } = clusters[0]!
    const seen = this.#selectSeen(workloads)
    if (exitCode === 0) {
      this.#forecasts.push({ by: 'audit', files, workloads: seen })
      await this.#workloads.askForPods()
    }
    if (replacements === undefined || replacements.isUpperBound) return
    const blocked = replacements.blocked.flatMap((group) => group.workloads.map(({ name }) => name))
    const ending = replacements.atRisk?.filter(({ reason }) => reason === 'exception-ends') ?? []
    this.#forecasts.push({
      by: 'outage forecast',
      files,
      workloads: seen.filter((name) => !blocked.includes(name)),
      hasFindings: exitCode !== 0,
      ending: ending.flatMap((group) => group.workloads.map(({ name }) => name)),
    })
    this.#network.outage = { of: 'functions', how: 'hang' }
    await this.#workloads.askForPods(' in an outage')
    this.#network.outage = undefined
  }

  async #askWhatIf(proposed: Deployment, isInPlace = false): Promise<void> {
    const { synced } = this.#state
    if (!this.#isSettled() || synced === undefined) return
    // Beside the project's folder, a what-if has the project's config, and counts only what is new.
    const isBeside = !isInPlace && synced.config === this.#files.config
    const own = isBeside ? (await this.#load(synced))!.deployment : proposed
    const { exitCode, clusters } = await this.#stage.commands.audit(own, proposed)
    const seen = this.#selectSeen(clusters[0]!.workloads)
    const working = isBeside ? await this.#listWorking() : seen
    if (exitCode === 0)
      this.#forecasts.push({
        by: 'what-if',
        files: this.#files,
        workloads: seen.filter((name) => working.includes(name)),
      })
  }

  async #listWorking(): Promise<string[]> {
    await this.#workloads.askForPods(' before it')
    return [...this.#working].filter((name) => this.#workloads.showsNextPod(name))
  }

  #selectSeen(reported: readonly { name: string }[]): string[] {
    return reported.map(({ name }) => name).filter((name) => this.#workloads.showsNextPod(name))
  }

  #isSettled(): boolean {
    const { mutate, validate, synced } = this.#state
    return this.#network.outage === undefined && mutate === synced && validate === synced
  }

  #record({ workload, title, ...answered }: Answered): void {
    const { mutate, validate, synced } = this.#state
    const { outage } = this.#network
    const now = this.#clock.getHours()
    const hasEnded = (each: Document) =>
      each.kind === 'exception' && now >= (each.endsAfterHours ?? Number.POSITIVE_INFINITY)
    const isInForce = ({ files, by, hasFindings, ending }: Forecast) =>
      !(ending?.includes(workload) && files.documents.some(hasEnded)) &&
      (!hasFindings || outage?.of === 'functions') &&
      !isLockedOut({ outage }) &&
      [mutate, validate, synced].every((each) => each === files) &&
      (by === 'outage forecast') === (outage !== undefined)
    const forecasts = title.startsWith('the next Pod') ? this.#forecasts : []
    const forecast = forecasts.find((each) => isInForce(each) && each.workloads.includes(workload))
    const attempt: Attempt = {
      ...answered,
      ...this.#state,
      title: `step ${this.#step}, ${title}`,
      now,
      registry: this.#registries.known,
      outage,
      foretoldBy: forecast?.by,
    }
    this.attempts.push(attempt)
    // A Pod that the functions deny may still be listed, and the next refresh ends that whatever is deployed.
    const works = attempt.admitted && (!synced?.config.list || passesFunctions(synced, attempt))
    if (title.startsWith('the next Pod')) this.#working[works ? 'add' : 'delete'](workload)
  }
}
