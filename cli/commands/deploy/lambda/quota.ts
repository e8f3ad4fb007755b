import * as z from 'zod'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { getRegion } from '#functions/adapters/aws/client.ts'
import type { AwsChoices } from '../aws-choices.ts'
import type { Job } from '../job.ts'
import { LambdaClient } from './client.ts'

/** Lambda lets no function reserve the last 100 concurrent executions of an account's region. */
const ALWAYS_UNRESERVED = 100
/** What both templates reserve by default for each function that API servers call. */
const DEFAULT_RESERVED = 50
/** Milliseconds. The result is only advice, so a deployment does not wait long for it. */
const TIMEOUT_MS = 5000

const SETTINGS = z.object({
  AccountLimit: z.object({
    ConcurrentExecutions: z.number(),
    UnreservedConcurrentExecutions: z.number(),
  }),
})

/** By target: the setting with which these functions reserve nothing. */
const RESERVE_NONE = {
  aws: (names: string[]) =>
    `set ${names.map((name) => `\`${name.replace('-r', 'R')}Concurrency: -1\``).join(', ')} under params.default in serverless.yml`,
  terraform: (names: string[]) =>
    `give the module \`reserved_concurrency = { ${names.map((name) => `${name} = -1`).join(', ')} }\``,
}

/**
 * Warns if the account's concurrency is too low for the functions. It stops nothing: the project may
 * reserve less than the default, and Terraform's provider may log in to another account.
 */
export async function warnOfLowQuota(
  { io, config, isRepeat }: Job,
  target: keyof typeof RESERVE_NONE,
  { profile, region = config.kms.region ?? getRegion(io.env) }: AwsChoices = {},
): Promise<void> {
  if (isRepeat) return
  const limit =
    region === undefined ? 'the config has no kms.region' : await readLimit(io, profile, region)
  if (typeof limit === 'string') {
    io.err(`note: the account's Lambda concurrency was not checked: ${limit}\n`)
    return
  }
  const hasImageReview = config.clusters.some((each) => each.imageReview !== undefined)
  const names = ['mutate', 'validate', ...(hasImageReview ? ['image-review'] : [])]
  const needed = ALWAYS_UNRESERVED + DEFAULT_RESERVED * names.length
  const { ConcurrentExecutions: quota, UnreservedConcurrentExecutions: unreserved } = limit
  // After the first deployment, the functions' own reservations are missing from `unreserved`.
  const isFirst = findPlaceholders(config).some((each) => each.path === 'endpoint')
  const available = isFirst ? unreserved : quota
  if (available >= needed) return
  const left = available < quota ? `, of which ${available} are unreserved` : ''
  io.err(
    [
      `warning: this AWS account may run ${quota} Lambda executions at once in ${region}${left}. Above the limit, Lambda answers 429, and clusters refuse Pods.`,
      `  Ask Service Quotas to raise Lambda's "Concurrent executions" to at least ${quota - available + needed}. Until then:`,
      `  - Reserving the default of ${DEFAULT_RESERVED} for each function fails, so ${RESERVE_NONE[target](names)}.`,
      '  - Set `webhooks.forceIgnore: true` for each cluster. A throttled call then admits the Pod unchecked.\n',
    ].join('\n'),
  )
}

/** Calls GetAccountSettings, and returns the limits or why it could not read them. */
async function readLimit(io: Io, profile: string | undefined, region: string) {
  const what = 'lambda:GetAccountSettings'
  const call = { what, region, signal: io.signal, attempts: 2, timeoutMs: TIMEOUT_MS }
  const settings = await new LambdaClient(io, profile)
    .call(call, (lambda, options) => lambda.getAccountSettings({}, options))
    .catch((thrown: Error) => thrown.message)
  refuseInterrupted(io.signal)
  if (typeof settings === 'string') return settings
  return SETTINGS.safeParse(settings).data?.AccountLimit ?? `${what}: the response has no limits`
}
