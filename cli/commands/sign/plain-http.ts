import { checkConfig } from '#cli/config/files.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { SigningOptions } from './options.ts'

/**
 * The registries that the config lists as having no TLS. Signing needs nothing else from a config,
 * so an invalid one that the user did not name is skipped with a note, and TLS stays on.
 * Throws `CommandError` for one that was named.
 */
export async function readPlainHttpHosts(
  { config, isNearestConfig }: SigningOptions,
  note: (text: string) => void,
): Promise<readonly string[]> {
  if (config === undefined) return []
  try {
    return checkConfig(await readYaml(config)).registries.plainHttp
  } catch (thrown) {
    if (!isNearestConfig || !(thrown instanceof AdmissionError)) throw thrown
    note(`${config} is not valid, so its registries.plainHttp is ignored: run countersign lint`)
    return []
  }
}
