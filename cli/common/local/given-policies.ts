import type { Io } from '#cli/common/io.ts'
import type { ConfigFiles } from '#cli/config/files.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { getPolicyOptions, STAND_IN } from '#cli/config/policy-settings.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { isException, kyvernoPolicyKey } from '#shared/tools/apiserver/input/kyverno-policies.ts'
import type { InputObject } from '#shared/tools/apiserver/source.ts'
import { readKmsSettings } from './clients.ts'

/** Without a config, keys come from the environment, and policies may name any credentials. */
export async function createBareConfig(
  env: Io['env'],
): Promise<Pick<ConfigFiles, 'config' | 'policyOptions'>> {
  const { region } = readKmsSettings(env)
  const config = parseConfig({ ...STAND_IN, policies: '.', ...(region && { kms: { region } }) })
  const trust = await loadTrust([], '.', Date.now())
  const { registries: _, ...policyOptions } = getPolicyOptions(config, trust, Date.now())
  return { config, policyOptions: { ...policyOptions, exceptions: ANY_REACH } }
}

/** A cluster that lists its policies or exceptions gets the given ones too. */
export function withGrants(
  given: readonly InputObject[],
  cluster: ClusterConfig,
  namespace?: string,
): ClusterConfig {
  const keysOf = (ofExceptions: boolean) =>
    given
      .filter((each) => isException(each) === ofExceptions)
      .map((each) => kyvernoPolicyKey(each, namespace))
  const { policies, exceptions } = cluster
  return {
    ...cluster,
    ...(policies && { policies: [...policies, ...keysOf(false)] }),
    ...(exceptions && { exceptions: [...exceptions, ...keysOf(true)] }),
  }
}
