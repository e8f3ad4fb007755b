import { CommandError } from '#cli/common/errors.ts'
import type { Variables } from '#cli/common/variable-files.ts'
import { isDryRun, type Job } from './job.ts'

/** Where the chart is installed. */
export interface Place {
  context: string
  namespace: string
  /** Further flags for kubectl. */
  flags: readonly string[]
}

/** A Secret that the chart's Pods need. */
export interface Secret {
  name: string
  type: 'Opaque' | 'kubernetes.io/tls'
  data: Variables
  /** False if the project lacks its file. A Secret that the cluster has is then left as it is. */
  isGiven: boolean
  /** What the Pods need, and `data` does not have. */
  lacking: readonly string[]
}

/**
 * Writes the Secrets, and returns a text that changes whenever one with variables does. They do not
 * pass through Helm, which would keep them in its history and print them in a dry run.
 * Throws `CommandError` before it writes anything if a Secret would be incomplete.
 */
export async function applySecrets(
  { tools, args }: Job,
  { context, namespace, flags }: Place,
  secrets: readonly Secret[],
): Promise<string> {
  const target = [`--context=${context}`, `--namespace=${namespace}`, ...flags]
  const readVersion = (kind: string, name: string) => {
    const output = '--output=jsonpath={.metadata.resourceVersion}'
    return tools.read('kubectl', ['get', kind, name, '--ignore-not-found', output, ...target])
  }
  const written: Secret[] = []
  for (const secret of secrets) {
    if (secret.isGiven || (await readVersion('secret', secret.name)) === '') written.push(secret)
  }
  const errors = written.flatMap(({ name, lacking }) =>
    lacking.map((what) => ({ path: `Secret ${name}`, message: `needs ${what}` })),
  )
  if (errors.length > 0) {
    const message = 'the Pods could not start, so nothing was deployed: add what is missing'
    throw new CommandError(message, { errors })
  }
  if (written.length > 0 && !isDryRun(args)) {
    if ((await readVersion('namespace', namespace)) === '')
      await tools.run('kubectl', ['create', 'namespace', namespace, ...target])
    const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: written.map(toObject) })
    // A client-side apply would copy the values into an annotation.
    const apply = ['apply', '--server-side', '--force-conflicts', '--field-manager=countersign']
    await tools.run('kubectl', [...apply, '--filename=-', ...target], { input })
  }
  const versions: string[] = []
  for (const { name, type } of secrets) {
    if (type === 'Opaque') versions.push(await readVersion('secret', name))
  }
  return versions.join(' ')
}

function toObject({ name, type, data }: Secret): object {
  const encoded = Object.entries(data).map(([key, text]) => [
    key,
    Buffer.from(text).toString('base64'),
  ])
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name },
    type,
    data: Object.fromEntries(encoded),
  }
}
