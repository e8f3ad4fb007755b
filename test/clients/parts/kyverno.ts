import { expect } from 'vitest'
import { NAMESPACES, objectOf, type Workload, yamlOf } from '#test/cli/commands/migrate/world.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import type { Signers } from './evidence.ts'

interface ReportResult {
  policy: string
  result: string
  message: string
  resources: { name: string }[]
}

/** What Kyverno makes of one workload under one policy. */
export interface KyvernoVerdict {
  isAdmitted: boolean
  said: string
}

/** Has Kyverno's CLI apply each policy to each workload, in one run that may want no outside host. */
export async function applyKyverno(
  workspace: Workspace,
  { run }: Signers,
  policies: readonly { metadata: object }[],
  workloads: readonly Workload[],
): Promise<KyvernoVerdict[][]> {
  const named = policies.map((policy, index) => ({
    ...policy,
    metadata: { ...policy.metadata, name: `p${index}` },
  }))
  workspace.write('old.yaml', yamlOf(named))
  workspace.write('workloads.yaml', yamlOf(workloads.map(objectOf)))
  workspace.write('values.json', {
    apiVersion: 'cli.kyverno.io/v1alpha1',
    kind: 'Values',
    namespaceSelector: NAMESPACES,
  })
  const { stdout, stderr } = await run(
    'kyverno',
    'apply old.yaml --resource=workloads.yaml --values-file=values.json --policy-report --output-format=json',
  )
  const results: ReportResult[] = stdout
    .split('\n')
    .flatMap((line) => (line.startsWith('{') ? JSON.parse(line).results : []))
  return named.map(({ metadata }) => {
    const own = results.filter(({ policy }) => policy === metadata.name)
    // The CLI leaves out a policy that it finds invalid, which would look like admission.
    expect(own, `${metadata.name}: ${stderr}${stdout.slice(0, 2000)}`).not.toEqual([])
    return workloads.map((workload, index) => {
      const found = own.filter(
        ({ resources }) => resources[0]?.name === (workload.name ?? `w${index}`),
      )
      return {
        isAdmitted: found.every(({ result }) => result === 'pass' || result === 'skip'),
        said: found.map(({ message }) => message).join('; '),
      }
    })
  })
}
