import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import {
  getOwn,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  stringifyJson,
} from '#shared/json.ts'
import { autogenStatus } from '#shared/policy/compile/autogen-status.ts'
import { parseYaml } from '#shared/yaml.ts'
import { type SuiteResult, Tally } from '#test/conformance/cel.ts'
import { KYVERNO_DEVIATIONS } from '#test/conformance/kyverno-deviations.ts'
import { createMaterial, type Material } from '#test/conformance/kyverno-material.ts'
import { difference } from '#test/conformance/kyverno-subset.ts'
import { type Cluster, createCluster, inNamespace } from '#test/fakes/cluster.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import { type Runtime, SOURCES } from '#test/fakes/runtime.ts'

/** The namespace chainsaw would run a test in. */
const NAMESPACE = 'chainsaw'
const POLICIES = 'policies.kyverno.io/'

/** Kyverno's own cluster tests of image policies, replayed through both functions and the chain of an API server. */
export async function runKyvernoChainsaw(casesDir: string): Promise<SuiteResult> {
  const dir = path.join(casesDir, 'kyverno', 'chainsaw')
  const tally = new Tally(KYVERNO_DEVIATIONS)
  const material = await createMaterial()
  try {
    for (const folder of foldersWith(dir, 'chainsaw-test.yaml')) {
      const replay = new Replay(path.join(dir, folder), folder, {
        material,
        tally,
        runtime: SOURCES,
      })
      await replay.run()
    }
  } finally {
    await material.close()
  }
  return tally.result()
}

/** Folders below a folder that hold this file, by name. */
export function foldersWith(dir: string, file: string): string[] {
  return readdirSync(dir, { recursive: true })
    .map(String)
    .filter((name) => path.basename(name) === file)
    .map((name) => path.dirname(name))
    .sort()
}

interface ReplayOptions {
  material: Material
  tally: Tally
  runtime: Runtime
}

/** Replays one Chainsaw test folder. */
export class Replay {
  readonly #dir: string
  readonly #name: string
  readonly #material: Material
  readonly #tally: Tally
  readonly #runtime: Runtime
  readonly #files: { name: string; text: string }[] = []
  #existing: JsonObject[] = []
  /** Undefined until policies have loaded successfully. */
  #cluster: Cluster | undefined
  #refused = false

  constructor(dir: string, name: string, { material, tally, runtime }: ReplayOptions) {
    this.#runtime = runtime
    this.#dir = dir
    this.#name = name
    this.#material = material
    this.#tally = tally
  }

  async run(): Promise<void> {
    // webhooks.ts covers the webhook configuration cases.
    if (this.#name.includes('webhook-configuration')) {
      this.#tally.skipped++
      return
    }
    const [document] = this.#documents('chainsaw-test.yaml')
    try {
      for (const step of listAt(document, 'spec', 'steps')) await this.#step(step)
    } finally {
      await this.#cluster?.close()
    }
  }

  async #step(step: JsonValue): Promise<void> {
    const id = `${this.#name}: ${textAt(step, 'name') ?? 'step'}`
    const template = textAt(step, 'use', 'template')
    if (template?.endsWith('create-policy.yaml')) {
      const [binding] = listAt(step, 'use', 'with', 'bindings')
      for (const object of this.#documents(textAt(binding, 'value') ?? '')) {
        await this.#apply(id, object, [])
      }
    }
    for (const action of listAt(step, 'try')) {
      const made = at(action, 'create') ?? at(action, 'apply')
      if (made !== undefined) {
        for (const object of this.#objects(made)) {
          await this.#apply(id, object, listAt(made, 'expect'))
        }
      }
      const asserted = at(action, 'assert')
      if (asserted !== undefined) {
        for (const object of this.#objects(asserted)) await this.#assert(id, object)
      }
      if (at(action, 'delete') !== undefined) this.#delete(at(action, 'delete', 'ref'))
      const stderr = textAt(action, 'script', 'check', '(trim_space($stderr))')
      if (stderr !== undefined) await this.#refuse(id, stderr)
    }
  }

  /** A policy is loaded; anything else is created, through the functions once there is a policy. */
  async #apply(id: string, object: JsonObject, expect: readonly JsonValue[]): Promise<void> {
    const apiVersion = textAt(object, 'apiVersion') ?? ''
    const name = `${id}: ${textAt(object, 'metadata', 'name')}`
    if (apiVersion.startsWith(POLICIES)) {
      this.#files.push({ name: `${this.#files.length}.yaml`, text: stringifyJson(object) })
      await this.#restart(name)
      return
    }
    if (apiVersion.startsWith('kyverno.io/') || this.#refused) {
      this.#tally.skipped++
      return
    }
    if (this.#cluster === undefined) {
      this.#existing.push(inNamespace(object, NAMESPACE))
      return
    }
    const error = expect.map((each) => at(each, 'check')).find((check) => check !== undefined)
    const wanted = textAt(error, '($error)')
    const [, validating] = /^admission webhook "([^"]+)"/.exec(wanted ?? '') ?? []
    const { allowed, message } = await this.#cluster.create(
      { operation: 'CREATE', object },
      // Webhook names are not under test here, so use the one in the expected denial.
      validating === undefined ? {} : { validating },
    )
    const expected = wanted ?? (error === undefined ? 'admitted' : 'denied')
    // Kyverno's text is the whole denial, apart from the failing images that we add to it.
    const got = allowed ? 'admitted' : expected === 'denied' ? 'denied' : withoutSummaries(message)
    this.#tally.record(name, expected, got)
  }

  async #restart(id: string): Promise<void> {
    const stored = this.#cluster?.stored ?? this.#existing
    await this.#cluster?.close()
    this.#cluster = undefined
    // An exception alone has nothing to exempt from yet.
    const made = await createCluster({
      files: this.#files,
      namespace: NAMESPACE,
      existing: stored,
      fetch: this.#material.registries.fetch,
      trustedRoot: this.#material.trustedRoot,
      runtime: this.#runtime,
    })
    this.#existing = [...stored]
    this.#refused = made.errors.length > 0
    if ('cluster' in made) this.#cluster = made.cluster
    this.#tally.record(
      id,
      'accepted',
      made.errors.map(({ path: where, message }) => `${where}: ${message}`).join('; ') ||
        'accepted',
    )
  }

  async #assert(id: string, expected: JsonObject): Promise<void> {
    const kind = textAt(expected, 'kind')
    const name = `${id}: assert ${kind} ${textAt(expected, 'metadata', 'name') ?? textAt(expected, 'scope', 'name')}`
    if (at(expected, 'status', 'autogen') !== undefined) {
      const policy = this.#files
        .map(({ text }) => parseYaml(text)[0])
        .find((each) => textAt(each, 'metadata', 'name') === textAt(expected, 'metadata', 'name'))
      const got = { autogen: JSON.parse(JSON.stringify(autogenStatus(policy))) }
      this.#compare(name, at(expected, 'status') ?? null, [got])
    } else if (kind === 'PolicyReport' && !this.#isBackground()) {
      // Labels are not compared: they name Countersign, not Kyverno, as the report's producer.
      const { metadata, ...report } = expected
      const owners = at(metadata, 'ownerReferences')
      const wanted = {
        ...report,
        ...(owners !== undefined && { metadata: { ownerReferences: owners } }),
      }
      const isWanted = (each: JsonObject) => difference(wanted, each) === undefined
      const reports = await this.#cluster?.reports((some) => some.some(isWanted))
      this.#compare(name, wanted, reports ?? [])
    } else if (
      SKIPPED_KINDS.includes(kind ?? '') ||
      at(expected, 'status') !== undefined ||
      this.#refused
    ) {
      this.#tally.skipped++
    } else if ((textAt(expected, 'apiVersion') ?? '').startsWith(POLICIES)) {
      const policies = this.#files.flatMap(({ text }) => parseYaml(text))
      this.#compare(name, expected, policies)
    } else {
      this.#compare(name, inNamespace(expected, NAMESPACE), this.#cluster?.stored ?? [])
    }
  }

  #compare(id: string, expected: JsonValue, among: readonly JsonValue[]): void {
    const differences = among.map((each) => difference(expected, each))
    const isThere = differences.includes(undefined)
    this.#tally.record(
      id,
      'as expected',
      isThere ? 'as expected' : (differences.at(-1) ?? 'nothing of the kind'),
    )
  }

  #delete(ref: JsonValue | undefined): void {
    const stored = this.#cluster?.stored as JsonObject[] | undefined
    const index =
      stored?.findIndex(
        (object) =>
          textAt(object, 'kind') === textAt(ref, 'kind') &&
          textAt(object, 'metadata', 'name') === textAt(ref, 'name'),
      ) ?? -1
    if (index >= 0) stored?.splice(index, 1)
  }

  /** Replays a failing `kubectl apply -f policy.yaml` and compares its error output. */
  async #refuse(id: string, stderr: string): Promise<void> {
    const [object] = this.#documents('policy.yaml')
    const file = { name: 'policy.yaml', text: stringifyJson(object ?? {}) }
    const { errors } = await createCluster({
      files: [file],
      namespace: NAMESPACE,
      fetch: this.#material.registries.fetch,
      runtime: this.#runtime,
      trustedRoot: this.#material.trustedRoot,
    })
    const reasons = errors.map(({ path: where, message }) => `${where}: ${message}`).join(', ')
    const got = `The ${textAt(object, 'kind')} "${textAt(object, 'metadata', 'name')}" is invalid: ${reasons}`
    this.#tally.record(id, stderr.trim(), got)
  }

  /** True when a policy has admission disabled, so that only background scans apply it. */
  #isBackground(): boolean {
    return this.#files.some(
      ({ text }) => at(parseYaml(text)[0], 'spec', 'evaluation', 'admission', 'enabled') === false,
    )
  }

  #objects(action: JsonValue): JsonObject[] {
    const file = textAt(action, 'file')
    if (file !== undefined) return this.#documents(file)
    const resource = at(action, 'resource')
    return isJsonObject(resource) ? [resource] : []
  }

  #documents(file: string): JsonObject[] {
    const where = path.join(this.#dir, file)
    if (!existsSync(where)) throw new TypeError(`${where} is not there`)
    return parseYaml(this.#material.substitute(readFileSync(where, 'utf8'))).filter(isJsonObject)
  }
}

/**
 * Kinds whose assertions are skipped: cluster events and the output of Kyverno's background
 * controllers.
 */
const SKIPPED_KINDS: readonly string[] = ['Event', 'GlobalContextEntry', 'PolicyReport']

function at(value: JsonValue | undefined, ...steps: string[]): JsonValue | undefined {
  return steps.reduce<JsonValue | undefined>(
    (found, step) => (isJsonObject(found) ? getOwn(found, step) : undefined),
    value,
  )
}

function listAt(value: JsonValue | undefined, ...steps: string[]): readonly JsonValue[] {
  const found = at(value, ...steps)
  return Array.isArray(found) ? found : []
}

function textAt(value: JsonValue | undefined, ...steps: string[]): string | undefined {
  const found = at(value, ...steps)
  return typeof found === 'string' ? found : undefined
}
