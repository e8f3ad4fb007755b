import path from 'node:path'
import type { Io } from '#cli/common/io.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { CONTROLLER_FILE, readVariableFile } from '#cli/common/variable-files.ts'
import { tryClusterLogin } from '#functions/adapters/try-logins.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import {
  type ExaminedLogin,
  findLoginProblem,
} from '#shared/tools/fleet/inspect/functions/logins.ts'
import { note } from '#shared/tools/fleet/inspect/problems.ts'

/** For reading the token and one request, milliseconds. */
const TIMEOUT_MS = 10_000

/**
 * Tries the controller's login from this machine, because the controller answers no request. A
 * machine may rightly lack the token or the way to the cluster, which is therefore only a note.
 */
export async function tryControllerLogin(
  { env, signal }: Pick<Io, 'env' | 'signal'>,
  { config, file }: { config: Config; file: string },
  cluster: ClusterConfig,
  timeoutMs = TIMEOUT_MS,
): Promise<ExaminedLogin | undefined> {
  const [name, login] = ['controller', cluster.controller] as const
  if (login === undefined) return undefined
  const skip = (why: unknown) => ({
    name,
    problem: note(
      'login-not-tried',
      `the login ${name} was not tried from this machine: ${why}`,
      "check in the controller's log that its last run had no errors",
    ),
  })
  // This machine's AWS role and files are not the controller's.
  if (login.tokenEnv === undefined)
    return skip(`only the controller has its ${login.eks ? 'IAM role' : 'token file'}`)
  let unread: string | undefined
  const saved = await readVariableFile(path.dirname(file), CONTROLLER_FILE).catch(
    ({ message }: Error) => {
      unread = message
      return undefined
    },
  )
  let reason: unknown
  const own = serverPlatform({ [login.tokenEnv]: saved?.[login.tokenEnv], ...env }, (record) => {
    reason = record.reason
  })
  const options = {
    platform: withSecrets(config, own),
    signal,
    timeoutMs: Math.min(timeoutMs, TIMEOUT_MS),
  }
  const result = await tryClusterLogin(cluster, { name, login }, options)
  if (result.state === 'no-credential') return skip(unread ?? reason)
  if (result.state === 'unreachable') return skip(reason)
  return { name, result, problem: findLoginProblem(result, { config, cluster, now: Date.now() }) }
}
