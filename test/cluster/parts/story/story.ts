import { expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import type { Cloud } from '../aws/cloud.ts'
import { type KubeObject, ownedBy } from '../objects.ts'
import type { Stage } from '../stage.ts'
import type { Result } from '../workspace.ts'
import { type Build, Builds, type Key } from './builds.ts'
import { nameNextJob } from './next-pod.ts'
import { initProject, type StoryProject } from './project.ts'
import { waitForRest } from './rest.ts'
import { defineCustomKinds, runControllers } from './stand-ins/controllers.ts'
import { type Injected, startInjectors } from './stand-ins/injectors.ts'
import { createKubelet, type Start } from './stand-ins/kubelet.ts'
import { createOperator } from './stand-ins/operators.ts'
import { createRolloutController } from './stand-ins/rollouts.ts'
import { startGitOps } from './tools/gitops.ts'
import { nameMigration, openHelm } from './tools/helm.ts'
import { openKubectl } from './tools/kubectl.ts'
import { openTerraform } from './tools/terraform.ts'
import type { Tool } from './tools/tool.ts'
import {
  listWorkloads,
  locate,
  locateKind,
  OWN,
  type ToolName,
  VENDORS,
  type Workload,
} from './workloads.ts'

export const DOWN = { mutate: 'down', validate: 'down' } as const

export type Pin = 'pods' | 'workloads'

export interface Variant {
  pin: Pin
  /**
   * An apply waits for Lambda for twenty seconds. To save that, most steps upload their
   * builds directly.
   */
  uploads: boolean
  /** `init` gets `--default-deny`, and `--images` for the company's own. */
  hasDefaultDeny?: true
}

/** What the team means its policy to do. A step states it, and the invariants hold the cluster to it. */
export interface Intent {
  denies: boolean
  /** The start of the names of the images that must be signed. It is empty for all images. */
  covered: string
  /** The start of the names of the images that an exception lets in, or several such starts. */
  exempt?: string | readonly string[] | undefined
  keys: readonly Key[]
  /** The ten migrated ValidatingPolicies deny. */
  hasRules?: boolean
  /** The cluster has the verified list. */
  hasList?: boolean
}

/** The workloads whose new Pods a command has said would fail the policy. */
export interface Forecast {
  source: string
  failing: string[]
}

/** What the API server has answered to a dry run. */
export interface Answer {
  /** The text of the refusal. It is undefined if the object was admitted. */
  refusal: string | undefined
  warnings: string[]
}

/** A start, with what was meant to hold at that time. */
export interface JudgedStart extends Start {
  /** Its images that the policy was meant to deny. */
  forbidden: string[]
  /** Its images that the policy was meant to verify, and that the node pulled by tag. */
  unpinned: string[]
}

/** The cluster of the story, and what its steps do with it. */
export class Story {
  readonly stage: Stage
  readonly cloud: Cloud
  readonly pin: Pin
  readonly uploads: boolean
  readonly hasDefaultDeny: boolean
  readonly project: StoryProject
  readonly builds: Builds
  readonly workloads: readonly Workload[]
  readonly injected: Injected
  tools!: Record<ToolName, Tool>
  /** It is undefined while the cluster has no Countersign. */
  intent: Intent | undefined
  /** What has happened and was asked for in the present step. The invariants empty all three. */
  readonly starts: JudgedStart[] = []
  readonly asked: string[] = []
  readonly forecasts: Forecast[] = []
  /** What each workload ran before the release, and the function that takes each tool back there. */
  readonly firstBuilds = new Map<Workload, Build>()
  readonly rollbacks = new Map<ToolName, () => Promise<Result>>()
  #controllerErrors = new Map<string, string>()

  private constructor(
    stage: Stage,
    cloud: Cloud,
    { pin, uploads, hasDefaultDeny }: Variant,
    project: StoryProject,
  ) {
    const { host } = stage.registry
    this.stage = stage
    this.cloud = cloud
    this.pin = pin
    this.uploads = uploads
    this.hasDefaultDeny = hasDefaultDeny === true
    this.project = project
    this.builds = new Builds(host, stage.workspace.folder, cloud.account.moto)
    this.workloads = listWorkloads(host)
    this.injected = { mesh: `${host}/${VENDORS}/proxy:1`, agent: `${host}/${VENDORS}/agent:1` }
  }

  /** Starts the stand-ins and prepares the tools. The cluster has neither workloads nor Countersign yet. */
  static async open(cluster: Stage, cloud: Cloud, variant: Variant): Promise<Story> {
    const stage = { ...cluster, functions: cloud.functions }
    const story = new Story(stage, cloud, variant, await initProject(stage, cloud, variant))
    await Promise.all([stage.namespace(OWN), stage.namespace(VENDORS), defineCustomKinds(stage)])
    await startInjectors(stage, story.injected)
    const comparing = story.workloads.filter((each) => each.comparesImages).map(({ name }) => name)
    story.#controllerErrors = runControllers(stage, {
      kubelet: createKubelet(stage, (start) => story.#record(start)),
      rollouts: createRolloutController(stage),
      operator: createOperator(stage, comparing),
    })
    const of = (tool: ToolName) => story.workloads.filter((each) => each.tool === tool)
    story.tools = {
      helm3: openHelm(stage, 'helm3', of('helm3')[0]!),
      helm4: openHelm(stage, 'helm', of('helm4')[0]!),
      terraform: await openTerraform(stage, of('terraform')),
      gitops: startGitOps(stage, of('gitops')),
      kubectl: openKubectl(stage, of('kubectl')),
    }
    return story
  }

  find(name: string): Workload {
    const found = this.workloads.find((each) => each.name === name)
    if (found === undefined) throw new Error(`the story has no workload ${name}`)
    return found
  }

  pick(...names: string[]): Workload[] {
    return names.map((name) => this.find(name))
  }

  /** The workload as the API server has it. */
  async read(each: Workload): Promise<KubeObject> {
    return JSON.parse(await this.stage.plane.api('GET', locate(each)))
  }

  /** Whether the policy is meant to require a signature of an image. */
  mustBeSigned(image: string): boolean {
    if (this.intent === undefined) return false
    return image.startsWith(this.intent.covered) && !this.isExempt(image)
  }

  isExempt(image: string): boolean {
    return [this.intent?.exempt ?? []].flat().some((start) => image.startsWith(start))
  }

  /** Whether an image is meant to fail the policy now. */
  lacksSignature(image: string): boolean {
    return this.mustBeSigned(image) && !this.builds.isSigned(image, this.intent?.keys ?? [])
  }

  /** Asks what the edited policies would do, as the guides do before each deployment. */
  whatIf(): Promise<AuditReport> {
    return this.project.audit('--policies policies')
  }

  /** Creates an object as a dry run. */
  async tryCreating(object: KubeObject, namespace = OWN): Promise<Answer> {
    const where = `${locateKind(object.kind, namespace)}?dryRun=All`
    const { code, text, warnings } = await this.stage.plane.send('POST', where, object)
    return { refusal: code < 300 ? undefined : JSON.parse(text).message, warnings }
  }

  /** Says that the step means to replace the Pods of these workloads once, or to run these Jobs once. */
  ask(...workloads: Workload[]): void {
    for (const { name, replicas } of workloads) this.asked.push(...Array(replicas).fill(name))
  }

  /** Says that the step means to run the hook of a Helm release once. */
  askForMigration(release: Workload): void {
    this.asked.push(nameMigration(release))
  }

  /** Removes the Pods of these workloads, and waits for the new ones. */
  async replacePods(workloads: readonly Workload[]): Promise<void> {
    await this.removePods(workloads)
    await this.settle()
  }

  /** Deletes the Pods of these workloads, as a drained node does, and starts a Job of each CronJob among them. */
  async removePods(workloads: readonly Workload[]): Promise<void> {
    const { plane } = this.stage
    for (const each of workloads.filter(({ kind }) => kind !== 'Job')) {
      const { name, namespace } = each
      this.ask(each)
      if (each.kind === 'CronJob') {
        const cronJob = await this.read(each)
        const metadata = { name: nameNextJob(cronJob), ...ownedBy(cronJob) }
        await plane.api('POST', locateKind('Job', namespace), {
          ...cronJob.spec.jobTemplate,
          metadata,
        })
      } else {
        const pods = `${locateKind('Pod', namespace)}?labelSelector=app=${name}`
        const { code, text } = await plane.send('DELETE', pods)
        expect(code, text).toBe(200)
      }
    }
  }

  /** The builds that the Pods with this label have started in this step, each once. */
  listStarted(app: string, container = 'app'): Build[] {
    const pinned = this.starts
      .filter((start) => start.app === app)
      .flatMap(({ containers }) => containers.filter(({ name }) => name === container))
      .map(({ image, digest }) => `${image.split('@')[0]}@${digest}`)
    return [...new Set(pinned)].map((image) => this.builds.find(image))
  }

  /** Waits until all that was asked for has started, and every workload has rolled out. */
  settle(): Promise<void> {
    return waitForRest(this, this.#controllerErrors)
  }

  #record(start: Start): void {
    const list = (test: (image: string, digest: string) => boolean) =>
      start.containers.filter(({ image, digest }) => test(image, digest)).map(({ image }) => image)
    const denies = this.intent?.denies === true
    this.starts.push({
      ...start,
      forbidden: list(
        (image, digest) => denies && this.lacksSignature(`${image.split('@')[0]}@${digest}`),
      ),
      unpinned: list((image) => denies && this.mustBeSigned(image) && !image.includes('@')),
    })
  }
}
