import { CommandError } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { TOKEN_VARIABLE } from '#cli/common/webhooks/token.ts'
import { chooseAppliedToken, readApplied } from '#functions/fleet/applied.ts'
import type { Subject } from '#functions/fleet/sync-wanted.ts'
import { AdmissionError } from '#shared/errors.ts'

/** Reads the token from the cluster's webhooks. Throws `CommandError`, with how to give one instead. */
export async function readAppliedToken(
  io: Io,
  options: { kubeconfig?: string; endpoint?: string },
  subject: Subject,
): Promise<string> {
  const refusal = (why: string) =>
    new CommandError(
      `give the token of ${subject.cluster.name} with --token-file FILE (- for standard input) or in ${TOKEN_VARIABLE}: ${why}`,
    )
  if (options.endpoint !== undefined)
    throw refusal('the token of the webhooks is sent only to the endpoint in the config')
  const { own } = await connectCluster(subject.cluster, io, options)
    .then((client) => readApplied(subject, client))
    .catch((thrown: unknown) => {
      if (!(thrown instanceof AdmissionError)) throw thrown
      throw refusal(`its webhooks could not be read: ${thrown.message}`)
    })
  const chosen = chooseAppliedToken(subject, undefined, own)
  if (chosen !== undefined) return chosen.token
  throw refusal(own.length === 0 ? 'it has no webhooks' : 'the token of its webhooks is revoked')
}
