import { setTimeout as sleep } from 'node:timers/promises'
import { expect, vi } from 'vitest'
import type { ControlPlane } from './control-plane.ts'
import type { Call, Functions } from './functions.ts'
import { API_VERSIONS, imagesOf, type Kind, type KubeObject } from './objects.ts'
import { type Result, succeeded } from './workspace.ts'

const RUNNING = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }
const LIVING = ['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet', 'Job', 'Pod'] as const

/** One namespace, as a user acts in it and as a scenario looks at it. */
export class Namespace {
  readonly name: string
  readonly #plane: ControlPlane
  readonly #functions: Functions

  constructor(name: string, plane: ControlPlane, functions: Functions) {
    this.name = name
    this.#plane = plane
    this.#functions = functions
  }

  /** kubectl, whatever comes of it. */
  attempt(line: string, input?: object): Promise<Result> {
    return this.#plane.kubectl(`--namespace=${this.name} ${line}`, input)
  }

  /** kubectl, which has to succeed. */
  async kubectl(line: string, input?: object): Promise<Result> {
    return succeeded(await this.attempt(line, input))
  }

  /** The error of a kubectl that has to fail, without the warnings before it. */
  async refusal(line: string, input?: object): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(line, input)
    expect(code, `kubectl ${line} was not refused: ${stdout}${stderr}`).toBe(1)
    return stderr.replace(/^Warning: .*\n/gm, '')
  }

  /**
   * The line and the input for kubectl to replace a workload. Without `--raw`, kubectl sends the version that it has just read, and gets a
   * conflict if a controller writes the status meanwhile.
   */
  toReplacement(object: KubeObject): [string, KubeObject] {
    const where = `${this.#locate(object)}/${object.metadata.name}?fieldManager=kubectl-replace`
    return [`replace --raw=${where} -f -`, object]
  }

  /** The object as it was stored. The request is that of `kubectl create --validate=false`. */
  async create(object: KubeObject): Promise<KubeObject> {
    const where = `${this.#locate(object)}?fieldManager=kubectl-create&fieldValidation=Ignore`
    const stored = JSON.parse(await this.#plane.api('POST', where, object))
    // kubectl does not print these either.
    delete stored.metadata.managedFields
    return stored
  }

  /** The API server's message about a creation that has to fail. Where what kubectl prints is the subject, use `refusal`. */
  async refuseCreation(object: KubeObject): Promise<string> {
    const where = `${this.#locate(object)}?fieldManager=kubectl-create&fieldValidation=Strict`
    const { code, text } = await this.#plane.send('POST', where, object)
    expect(code, `the ${object.kind} was not refused: ${text}`).toBeGreaterThanOrEqual(400)
    return JSON.parse(text).message
  }

  /** Where the API server has the objects of a kind. */
  pathOf(kind: Kind): string {
    return this.#locate({ apiVersion: API_VERSIONS[kind], kind })
  }

  #locate({ apiVersion, kind }: Pick<KubeObject, 'apiVersion' | 'kind'>): string {
    const resource = `${kind.toLowerCase()}s`.replace(/ss$/, 'ses').replace(/ys$/, 'ies')
    return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/namespaces/${this.name}/${resource}`
  }

  async get(kind: Kind, name = 'web'): Promise<KubeObject> {
    return JSON.parse(await this.#plane.api('GET', `${this.pathOf(kind)}/${name}`))
  }

  async list(kind: Kind): Promise<KubeObject[]> {
    return JSON.parse(await this.#plane.api('GET', this.pathOf(kind))).items
  }

  /** The images of all objects of a kind. */
  async images(kind: Kind): Promise<string[]> {
    return (await this.list(kind)).flatMap(imagesOf)
  }

  /** The messages of all events, a line each. */
  async events(): Promise<string> {
    return (await this.list('Event')).map(({ message }) => message).join('\n')
  }

  /** The annotations of all writes in the audit log, a `key=value` line each. */
  audited(): string {
    return this.#plane
      .audit()
      .filter(({ objectRef }) => objectRef?.namespace === this.name)
      .flatMap(({ annotations = {} }) => Object.entries(annotations).map((pair) => pair.join('=')))
      .join('\n')
  }

  /** What the functions were asked about this namespace so far. */
  calls(): Call[] {
    return this.#functions.calls.filter(({ request }) => request?.namespace === this.name)
  }

  /** The requests that were answered with a patch, each kind once, such as `CREATE Pod`. */
  patched(): string[] {
    const calls = this.calls().filter(({ response }) => response?.patch !== undefined)
    return [
      ...new Set(calls.map(({ request }) => `${request?.operation} ${request?.kind.kind}`)),
    ].sort()
  }

  /** Gives all pending Pods this status, as a kubelet would. */
  async runPods(status: object = RUNNING): Promise<void> {
    const pending = (await this.list('Pod')).filter((pod) => pod.status?.phase === 'Pending')
    for (const { metadata } of pending) {
      await this.#plane
        .api('PATCH', `${this.pathOf('Pod')}/${metadata.name}/status`, { status })
        .catch((error: Error) => {
          // Its controller may have deleted it meanwhile.
          if (!error.message.includes('"NotFound"')) throw error
        })
    }
  }

  /** Runs Pods as they appear until `kubectl rollout status` is content. */
  async rollOut(kind: Kind = 'Deployment'): Promise<void> {
    const status = this.attempt(`rollout status ${kind}/web --timeout=60s`)
    while ((await Promise.race([status, sleep(100)])) === undefined) await this.runPods()
    succeeded(await status)
  }

  /** The version of every workload and Pod; it changes with each write. */
  async versions(): Promise<string[]> {
    const lists = await Promise.all(LIVING.map((kind) => this.list(kind)))
    return lists.flat().map(({ metadata }) => `${metadata.name} ${metadata.resourceVersion}`)
  }

  /** Waits until nothing was written for so long. Controllers that fight with a webhook write several times a second. */
  async atRest(quietMs = 500): Promise<void> {
    await vi.waitFor(async () => {
      const before = await this.versions()
      await sleep(quietMs)
      expect(await this.versions(), 'objects do not come to rest').toEqual(before)
    }, 60_000)
  }
}
