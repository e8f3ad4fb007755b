import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import type { Variables } from '#cli/common/variable-files.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { getName, objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Job } from '../job.ts'
import { readVariableFiles, type VariableFile } from '../variables.ts'
import { type Place, readObjects, toList } from './place.ts'

// Secrets do not pass through Helm, which would keep them in its history and print them in a dry run.

/** A client-side apply would copy the values into an annotation. */
const APPLY = [
  ...['apply', '--server-side', '--force-conflicts'],
  ...['--field-manager=countersign', '--filename=-'],
]

interface Container {
  existingSecret?: string
  env?: { name: string }[]
}

/** The chart's values that decide which Secrets it needs. */
export interface SecretValues extends Container {
  tls?: { secretName?: string; certManager?: { enabled?: boolean } }
  controller?: Container & { enabled?: boolean }
}

/** A Secret that the chart's Pods need. */
interface Secret {
  name: string
  type: 'Opaque' | 'kubernetes.io/tls'
  data: Variables
  /** False if the project lacks its file. A Secret that the cluster has is then left as it is. */
  hasFile: boolean
  /** The variables or files that the Pods need, and that `data` does not have. */
  missing: readonly string[]
}

export interface SecretChanges {
  before: JsonObject[]
  after: JsonObject[]
}

export type Secrets = Awaited<ReturnType<typeof planSecrets>>

/** Works out which Secrets to write. Throws `CommandError` if one would be incomplete. */
export async function planSecrets(
  job: Job,
  place: Place,
  values: SecretValues,
  hasController: boolean,
) {
  const { tools } = job
  const readVersion = (kind: string, name: string) => {
    const flags = ['--ignore-not-found', '--output=jsonpath={.metadata.resourceVersion}']
    return tools.read('kubectl', ['get', kind, name, ...flags, ...place.kubectl])
  }
  const secrets = await listSecrets(job, values, hasController)
  const written: Secret[] = []
  for (const secret of secrets) {
    if (secret.hasFile || (await readVersion('secret', secret.name)) === '') written.push(secret)
  }
  const errors = written.flatMap(({ name, missing }) =>
    missing.map((what) => ({ path: `Secret ${name}`, message: `needs ${what}` })),
  )
  if (errors.length > 0) {
    const message =
      'nothing was deployed, because the Pods could not start with these Secrets. Add what is missing'
    throw new CommandError(message, { errors })
  }
  const wanted = written.map(toObject)
  return {
    /** Returns the Secrets that `write` would apply, as they are now and as they would be afterwards. */
    async preview(): Promise<SecretChanges> {
      if (wanted.length === 0) return { before: [], after: [] }
      const get = ['get', 'secret', ...wanted.map(getName), '--ignore-not-found']
      const before = await readObjects(job, place, get)
      const after = await readObjects(job, place, [...APPLY, '--dry-run=server'], toList(wanted))
      return { before: before.map(keepContent), after: after.map(keepContent) }
    },

    async write(): Promise<void> {
      if (wanted.length === 0) return
      if ((await readVersion('namespace', place.namespace)) === '')
        await tools.read('kubectl', ['create', 'namespace', place.namespace, ...place.kubectl])
      await tools.read('kubectl', [...APPLY, ...place.kubectl], toList(wanted))
    },

    /** Writes earlier contents back. It works after an interruption too. */
    async restore(objects: readonly JsonObject[]): Promise<void> {
      if (objects.length === 0) return
      await tools.read('kubectl', [...APPLY, ...place.kubectl], {
        ...toList(objects),
        cleansUp: true,
      })
    },

    /** Returns a text that changes whenever a Secret with variables does. */
    async readVersions(): Promise<string> {
      const versions: string[] = []
      for (const { name, type } of secrets) {
        if (type === 'Opaque') versions.push(await readVersion('secret', name))
      }
      return versions.join(' ')
    },
  }
}

/**
 * Names the sealing and TLS keys that this deployment replaces, which a rollback must not restore.
 * Registry passwords are left out, because nobody can forge a seal or a response with an old one.
 */
export function listReplacedKeys(
  { config: { outcomes } }: Job,
  { before, after }: SecretChanges,
): string[] {
  const sealing = outcomes.key.kind === 'secrets' ? outcomes.key.secrets.map(({ env }) => env) : []
  return before.flatMap((old) => {
    const next = after.find((each) => getName(each) === getName(old))
    return [...sealing, 'tls.key']
      .filter((key) => ![stringAt(next, 'data', key), ''].includes(stringAt(old, 'data', key)))
      .map((key) => `the previous ${key} of Secret ${getName(old)}`)
  })
}

async function listSecrets(job: Job, values: SecretValues, hasController: boolean) {
  const { webhooks, controller } = await readVariableFiles(job)
  const secrets = [
    describeVariables(webhooks, 'countersign', values),
    ...(hasController
      ? [describeVariables(controller, 'countersign-controller', values.controller)]
      : []),
    ...(values.tls?.certManager?.enabled ? [] : [await describeCertificate(job, values)]),
  ]
  return secrets.filter(({ name }) => name !== '')
}

function describeVariables(
  { name: source, exists, values, needed }: VariableFile,
  name: string,
  { existingSecret = name, env = [] }: Container = {},
): Secret {
  return {
    name: existingSecret,
    type: 'Opaque',
    data: values,
    hasFile: exists,
    missing: needed
      .filter((each) => !values[each] && !env.some((other) => other.name === each))
      .map((each) => `${each} in ${source}`),
  }
}

async function describeCertificate({ folder }: Job, { tls }: SecretValues): Promise<Secret> {
  const data: Record<string, string> = {}
  const missing: string[] = []
  for (const name of ['tls.crt', 'tls.key']) {
    const text = await readTextIfThere(path.join(folder, name))
    if (text === undefined) missing.push(`the file ${name}`)
    else data[name] = text
  }
  // The certificate is in Git, and its key is not.
  const hasFile = 'tls.key' in data
  const name = tls?.secretName ?? 'countersign-tls'
  return { name, type: 'kubernetes.io/tls', data, hasFile, missing }
}

function toObject({ name, type, data }: Secret): JsonObject {
  const encoded = Object.entries(data).map(([key, text]) => [
    key,
    Buffer.from(text).toString('base64'),
  ])
  return keepContent({ metadata: { name }, type, data: Object.fromEntries(encoded) })
}

function keepContent(secret: JsonObject): JsonObject {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: getName(secret) },
    type: stringAt(secret, 'type'),
    data: objectAt(secret, 'data'),
  }
}
