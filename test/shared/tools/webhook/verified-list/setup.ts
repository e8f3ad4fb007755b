import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import type { DeployedCluster } from '#shared/tools/fleet/inspect/wanted.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { policyDocument } from '../policies.ts'

export interface Settings {
  config?: object
  cluster?: object
}

/** A cluster with `replacements` and these documents. A string is the text of a file. Unless the config has `exceptions`, they may apply anywhere. */
export async function subjectOf(
  documents: readonly (object | string)[],
  { config: members, cluster }: Settings = {},
): Promise<DeployedCluster> {
  const clusters = [{ ...minimal.clusters[0], replacements: {}, ...cluster }]
  const config = parseConfig(JSON.parse(JSON.stringify({ ...minimal, clusters, ...members })))
  const files = documents.map((each, at) => ({
    name: `${at}.yaml`,
    text: typeof each === 'string' ? each : JSON.stringify(each),
  }))
  const { policies, errors } = await loadPolicies(files, {
    exceptions: config.exceptions ?? ANY_REACH,
  })
  if (errors.length > 0) throw new TypeError(JSON.stringify(errors))
  const deployment = await createDeployment(config, policies)
  return { deployment, cluster: config.clusters[0]!, hash: nodeHash }
}

export const imagePolicy = (spec: Record<string, unknown> = {}, name = 'p') =>
  policyDocument({ name, spec })

export const withCondition = (expression: string) => ({
  matchConditions: [{ name: 'c', expression }],
})

/** The policies of vendors with keys, which need no trusted root. They have the even numbers. */
export const renderKeyedVendors = (count: number) =>
  renderVendorPolicies(2 * count).flatMap(({ text }) => (text.includes('keyless') ? [] : text))
