import path from 'node:path'
import { readVariableFile, SECRETS_FILE, type Variables } from '#cli/common/variable-files.ts'
import { listVariables } from '#cli/config/schema/controller.ts'
import { type EnvVars, findMissingVariables, getVariables } from '#functions/adapters/ports.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'

// A config decides which host gets a login. So a command that runs on the config of a pull request,
// such as `scan`, must not call `readSavedLogins`.

/** The variables of the config's registry logins that are neither in the environment nor in AWS. */
export interface SavedLogins {
  values: ReadonlyMap<string, string>
  /** For each variable that has no value, a sentence that names it and says why. */
  missing: ReadonlyMap<string, string>
}

/** What `init` has users save besides logins. An edited config need not name these elsewhere. */
const NO_LOGIN = /^(?:COUNTERSIGN_SEAL|AWS_(?:ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN)$)/

/**
 * Takes the unset variables of registry logins from the secrets file beside the config. A file that
 * cannot be read only makes them missing, because a refresh still has to remove what was revoked.
 */
export async function readSavedLogins(
  { config, file }: { config: Config; file: string },
  env: EnvVars,
): Promise<SavedLogins> {
  const values = new Map<string, string>()
  const missing = new Map<string, string>()
  const unset = listUnsetLogins(config, env)
  if (unset.length === 0) return { values, missing }
  const folder = path.dirname(file)
  const where = path.join(folder, SECRETS_FILE)
  const saved = await readOrFail(folder)
  for (const name of unset) {
    const lack = (why: string) => missing.set(name, `variable ${name} is not set${why}`)
    const value = saved instanceof AdmissionError ? undefined : saved[name]?.trim()
    if (isOtherSecret(config, name))
      lack(`, and is not taken from ${where}, because it holds a secret with another purpose`)
    else if (saved instanceof AdmissionError) lack(`, and ${saved.message}`)
    else if (value) values.set(name, value)
    else lack(` in the environment or in ${where}`)
  }
  return { values, missing }
}

/** For a command that does not read the file: every unset variable is missing. */
export function ignoreSavedLogins(config: Config, env: EnvVars): SavedLogins {
  const missing = listUnsetLogins(config, env).map((name): [string, string] => [
    name,
    `variable ${name} is not set, and this command takes no login from ${SECRETS_FILE}`,
  ])
  return { values: new Map(), missing: new Map(missing) }
}

function listUnsetLogins(config: Config, env: EnvVars): string[] {
  const names = listLogins(config).flatMap(getVariables)
  return [...new Set(findMissingVariables(config, env))].filter((name) => names.includes(name))
}

function listLogins({ registries: { credentials, secrets = [] } }: Config) {
  return [...credentials, ...secrets]
}

async function readOrFail(folder: string): Promise<Variables | AdmissionError> {
  try {
    return (await readVariableFile(folder, SECRETS_FILE)) ?? {}
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return thrown
    throw thrown
  }
}

/** A cloud's login may serve both its keys and its registries, because only that cloud gets it. */
function isOtherSecret(config: Config, name: string): boolean {
  const logins = listLogins(config).filter((login) => getVariables(login).includes(name))
  const isOnlyFor = (cloud: unknown) =>
    logins.every((each) => 'kind' in each && each.kind === cloud)
  return (
    NO_LOGIN.test(name) ||
    listVariables(config, []).some(
      ({ name: other, path: [section, service] }) =>
        other === name && section !== 'registries' && !(section === 'kms' && isOnlyFor(service)),
    )
  )
}
