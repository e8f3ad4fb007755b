import { CommandError } from '#cli/common/errors.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { hashed } from '#functions/deployment/create.ts'
import { type Deployment, policiesOf } from '#functions/deployment/deployment.ts'
import { policyKey } from '#shared/policy/types.ts'

/**
 * Restricts a deployment to these clusters, dropping the tokens, policies and settings of all
 * others. Throws `CommandError` listing every unknown name.
 */
export async function onlyClusters(
  { config, policies }: Deployment,
  names: readonly string[],
  configFile: string,
): Promise<Deployment> {
  const known = config.clusters.map(({ name }) => name)
  const unknown = names.filter((name) => !known.includes(name))
  if (unknown.length > 0) {
    const message = `${configFile} has no cluster ${unknown.join(', ')}; it has ${known.join(', ')}`
    throw new CommandError(message)
  }
  const clusters = config.clusters.filter(({ name }) => names.includes(name))
  const granted = clusters.map((cluster) => policiesOf({ policies }, cluster, nodeHash).granted)
  const own = policies.filter((policy) => granted.some((keys) => keys.has(policyKey(policy))))
  return hashed({ ...config, clusters }, own)
}
