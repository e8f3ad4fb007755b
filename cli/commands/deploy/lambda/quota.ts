import * as z from 'zod'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { getRegion } from '#functions/adapters/aws/client.ts'
import type { Job } from '../job.ts'
import { LambdaClient } from './client.ts'
import type { LambdaFunction } from './functions.ts'
import { adviseOnNewAccount } from './memory.ts'
import type { LambdaTemplate } from './template.ts'

/** Lambda lets no function reserve the last 100 concurrent executions of an account's region. */
const ALWAYS_UNRESERVED = 100
/** What both templates reserve by default for each function that API servers call. */
const DEFAULT_RESERVED = 50
/**
 * The quota of an established account, and the least that Service Quotas lets one ask for. Finding
 * out what the template reserves may take a Terraform plan, so that is done only below this quota.
 */
const USUAL_QUOTA = 1000
/** Reading a quota gives up early, because a deployment can go on without it. */
export const QUOTA_CALL = { attempts: 2, timeoutMs: 5000 }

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
 * Warns if the account's concurrency quota is too low for the functions. Throws before a first
 * deployment whose reservations do not fit, because that would otherwise fail only after creating
 * KMS keys, which are hard to delete.
 */
export async function checkQuota(
  { io, config, isRepeat }: Job,
  template: Pick<LambdaTemplate<LambdaFunction>, 'target' | 'profile' | 'region' | 'readReserved'>,
  deployed: readonly LambdaFunction[] | undefined,
): Promise<void> {
  if (isRepeat) return
  const skip = (why: string) =>
    io.err(`note: the account's Lambda concurrency was not checked: ${why}\n`)
  const { target, profile, region = config.kms.region ?? getRegion(io.env) } = template
  if (region === undefined) return skip('the config has no kms.region')
  const limit = await readLimit(new LambdaClient(io, profile), region, io.signal)
  refuseInterrupted(io.signal)
  if (typeof limit === 'string') return skip(limit)
  const { ConcurrentExecutions: quota, UnreservedConcurrentExecutions: unreserved } = limit
  // After the first deployment, the functions' own reservations are missing from `unreserved`.
  const isFirst = deployed?.length === 0
  const available = isFirst ? unreserved : quota
  const reserved =
    isFirst && available < USUAL_QUOTA ? await template.readReserved(region) : undefined
  const hasImageReview = config.clusters.some((each) => each.imageReview !== undefined)
  const names = ['mutate', 'validate', ...(hasImageReview ? ['image-review'] : [])]
  // A project that reserves nothing needs as many executions as one that does.
  const needed = ALWAYS_UNRESERVED + (reserved || DEFAULT_RESERVED * names.length)
  // Once the functions exist, Lambda has accepted their memory.
  const memory = quota < USUAL_QUOTA && !deployed?.length ? [adviseOnNewAccount(target)] : []
  if (available >= needed) {
    for (const advice of memory) io.err(`warning: ${advice}\n`)
    return
  }
  const left = available < quota ? `, of which ${available} are unreserved` : ''
  const account = `this AWS account may run ${quota} Lambda executions at once in ${region}${left}`
  const wanted = Math.max(quota - available + needed, USUAL_QUOTA)
  const raise = `Ask Service Quotas to raise Lambda's "Concurrent executions" to at least ${wanted}.`
  const reserveNone = RESERVE_NONE[target](names)
  const failOpen =
    '`webhooks.forceIgnore: true` for each cluster. A call that is throttled, or fails in any other way, then admits the Pod unchecked, so set it to false once the quota is raised.'
  if (reserved) {
    const why = `nothing was deployed, because the functions would reserve ${reserved} executions, but ${account}, and Lambda keeps ${ALWAYS_UNRESERVED} unreserved.`
    const advice = `${raise} Until then, ${reserveNone}, and set ${failOpen}`
    throw new CommandError([why, advice, ...memory].join(' '))
  }
  const lines = [
    `warning: ${account}. Above the limit, Lambda answers 429, and clusters deny Pods.`,
    `  ${raise} Until then:`,
    ...(reserved === undefined
      ? [
          `  - Reserving the default of ${DEFAULT_RESERVED} for each function fails, so ${reserveNone}.`,
        ]
      : []),
    `  - Set ${failOpen}`,
    ...memory.map((advice) => `  ${advice}`),
  ]
  io.err(`${lines.join('\n')}\n`)
}

/** Calls GetAccountSettings, and returns the limits or why it could not read them. */
export async function readLimit(client: LambdaClient, region: string, signal: AbortSignal) {
  const what = 'lambda:GetAccountSettings'
  const call = { ...QUOTA_CALL, what, region, signal }
  const settings = await client
    .call(call, (lambda, options) => lambda.getAccountSettings({}, options))
    .catch((thrown: Error) => thrown.message)
  if (typeof settings === 'string') return settings
  return SETTINGS.safeParse(settings).data?.AccountLimit ?? `${what}: the response has no limits`
}
