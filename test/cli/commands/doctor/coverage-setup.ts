import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { loadAppliedWebhooks } from '#cli/commands/doctor/applied.ts'
import type { checkCoverage } from '#cli/commands/doctor/coverage.ts'
import { loadDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { type Edit, folder } from '../doctor-setup.ts'

/** What one check says of these applied webhooks, for the files as they are now. */
export async function diagnose(check: typeof checkCoverage, applied: string): Promise<string> {
  const { deployment } = await loadDeployment(
    path.join(folder, 'countersign.yaml'),
    () => undefined,
  )
  const cluster = deployment.config.clusters[0]!
  const file = path.join(folder, 'applied')
  await writeFile(file, applied)
  const target = { cluster, policySet: getClusterPolicies(deployment, cluster, nodeHash).policySet }
  return check(target, await loadAppliedWebhooks(file, deployment, cluster))
    .map(({ status, found }) => `${status}: ${found}`)
    .join('\n')
}

export const setting = (text: string): Edit => ['  attestors:', `  ${text}\n$&`]
export const condition = (name: string) =>
  setting(`matchConditions: [{ name: c, expression: "request.name != '${name}'" }]`)
export const widgets = (more = ''): Edit => [
  / {4}resourceRules:\n.*/,
  `${more}    resourceRules: [{ apiGroups: [a.test], apiVersions: [v1], operations: [CREATE], resources: [widgets] }]`,
]
export const SAME: Edit = ['', '']
export const PINNING: Edit = ['mutateDigest: false', 'mutateDigest: true']
export const ALL = 'ok: the webhooks cover all requests that the policies match'
export const less = (text: string, phases = 'validating') =>
  `fail: the webhooks miss requests that the policies match: for "names" (${phases}) ${text}`
export const lenient = (text: string) => `warn: for "names" (validating) ${text}`
