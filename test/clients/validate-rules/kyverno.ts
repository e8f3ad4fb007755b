import { NAMESPACES } from '#test/cli/commands/migrate/world.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import type { Manifest } from './objects.ts'
import { matching, toPolicy } from './policies.ts'

export interface Request {
  /** The new object, or the one that is deleted. */
  object: Manifest
  operation?: 'UPDATE' | 'DELETE'
  /**
   * The CLI merges this into a copy of the new object, so it must have every key of that object's
   * maps. Lists are replaced.
   */
  oldObject?: Manifest
}

export interface User {
  username: string
  groups: string[]
}

export interface Run {
  policies: readonly Manifest[]
  exceptions?: readonly object[] | undefined
  requests: readonly Request[]
  user: User
  /** Whole numbers are integers, as they are for patterns in a cluster. JMESPath gets floats there. */
  keepsIntegers?: boolean
}

/** The CLI turns every number into a float, but reads an object anew after a mutation. */
const READ_ANEW = toPolicy('read-anew', [
  {
    name: 'add-status',
    match: matching({ kinds: ['Widget', 'Pod', 'Deployment', 'CronJob'] }),
    mutate: { patchesJson6902: '[{"op": "add", "path": "/status", "value": {}}]' },
  },
])

export interface ReportResult {
  policy: string
  rule?: string
  result: 'pass' | 'skip' | 'warn' | 'fail' | 'error'
  message: string
  resources: { name: string }[]
}

/** A report may follow the text about a mutation on the same line. */
const REPORT = /\{"kind":"\w+Report".*/g

export const toDocuments = (documents: readonly object[]) =>
  documents.map((each) => JSON.stringify(each, null, 1)).join('\n---\n')

/** Has Kyverno's CLI apply all policies to all requests. A failure under Audit gives `warn`. */
export async function applyPolicies(
  workspace: Workspace,
  { policies, exceptions = [], requests, user, keepsIntegers }: Run,
): Promise<ReportResult[]> {
  const resources = requests.flatMap(({ object, operation, oldObject }) => {
    if (operation === undefined) return []
    // The API server sends a null, where the CLI would leave the key out.
    const objects =
      operation === 'DELETE'
        ? { 'request.object': null }
        : { 'request.oldObject': oldObject ?? object }
    return [{ name: object.metadata.name, values: { 'request.operation': operation, ...objects } }]
  })
  const apiVersion = 'cli.kyverno.io/v1alpha1'
  const files = {
    resource: requests.map(({ object }) => object),
    exception: exceptions,
    userinfo: [{ apiVersion, kind: 'UserInfo', userInfo: user }],
    'values-file': [
      {
        apiVersion,
        kind: 'Values',
        namespaceSelector: NAMESPACES,
        policies: policies.map(({ metadata: { name } }) => ({ name, resources })),
      },
    ],
  }
  const flags = Object.entries(files)
    .filter(([, documents]) => documents.length > 0)
    .map(
      ([flag, documents]) => `--${flag}=${workspace.write(`${flag}.yaml`, toDocuments(documents))}`,
    )
  const { stdout, stderr } = await workspace.run('kyverno', [
    'apply',
    workspace.write(
      'applied.yaml',
      toDocuments(keepsIntegers ? [READ_ANEW, ...policies] : policies),
    ),
    ...flags,
    '--audit-warn',
    '--policy-report',
    '--output-format=json',
  ])
  const results: ReportResult[] = (stdout.match(REPORT) ?? []).flatMap(
    (report) => JSON.parse(report).results,
  )
  // The CLI leaves out a policy that it finds invalid, which would look like admission.
  const seen = new Set(results.map(({ policy }) => policy.split('/').at(-1)))
  const dropped = policies.map(({ metadata }) => metadata.name).filter((name) => !seen.has(name))
  if (dropped.length === 0) return results
  const said = `${stderr}${stdout.replace(REPORT, '')}`
  throw new Error(`Kyverno has no result for ${dropped.join(', ')}: ${said.slice(0, 4000)}`)
}
