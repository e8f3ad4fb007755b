import * as z from 'zod'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { type AwsPlatform, getRegion } from '#functions/adapters/aws/client.ts'
import { describeAwsError } from '#functions/adapters/aws/errors.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { withTimeout } from '#shared/timeout.ts'
import type { AwsChoices } from './aws-choices.ts'
import type { Job } from './job.ts'
import { callLambda } from './lambda-api.ts'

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
    region === undefined
      ? 'the config has no kms.region'
      : await withTimeout(io.signal, TIMEOUT_MS, 'Lambda', (signal) =>
          readLimit({ env: io.env, fetch: nodeFetch, profile }, region, signal),
        ).catch((thrown) => describeAwsError(thrown).reason)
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
async function readLimit(platform: AwsPlatform, region: string, signal: AbortSignal) {
  const call = { region, method: 'GET', path: '/2016-08-19/account-settings' } as const
  const { status, json } = await callLambda(platform, call, signal)
  if (status === 403) return 'Lambda answered 403; the check needs lambda:GetAccountSettings'
  if (status !== 200) return `Lambda answered ${status}`
  return SETTINGS.parse(json).AccountLimit
}
