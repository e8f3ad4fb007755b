import type { EventBridgeClient } from '@aws-sdk/client-eventbridge'
import type { Io } from '#cli/common/io.ts'
import { type AwsService, getAwsClient, getRegion } from '#functions/adapters/aws/client.ts'
import { describeAwsError, getErrorName, loadCredentials } from '#functions/adapters/aws/errors.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { MAX_SINK_RESPONSE_BYTES } from '#shared/limits/events.ts'
import { withTimeout } from '#shared/timeout.ts'
import type { Job } from './job.ts'

/** The check gives up early, because the deployment does not depend on it. Milliseconds. */
const TIMEOUT_MS = 10_000

/** What is known of functions on Lambda. Elsewhere, the user's environment stands for theirs. */
interface OnLambda {
  profile?: string | undefined
  functionArn?: string | undefined
}

/**
 * Warns of each sink whose event bus does not exist, since PutEvents answers 200 for it and drops
 * the events. It runs after the deployment, which may create the bus, and never fails it.
 */
export async function checkEventBuses(
  { io, config, isRepeat }: Pick<Job, 'io' | 'config' | 'isRepeat'>,
  { profile, functionArn }: OnLambda = {},
): Promise<void> {
  if (isRepeat) return
  const [, partition, , ownRegion, account] = functionArn?.split(':') ?? []
  const defaultRegion = config.kms.region ?? ownRegion ?? getRegion(io.env)
  for (const [index, sink] of (config.events?.sinks ?? []).entries()) {
    if (sink.kind !== 'eventbridge') continue
    const isArn = sink.bus.startsWith('arn:')
    const region = sink.region ?? (isArn ? sink.bus.split(':')[3] : defaultRegion)
    // A name alone would be looked up in the account of whoever deploys.
    const bus =
      isArn || account === undefined
        ? sink.bus
        : `arn:${partition}:events:${region}:${account}:event-bus/${sink.bus}`
    try {
      if (region === undefined)
        io.err(`note: event bus ${bus} was not checked: its sink has no region\n`)
      else await describeBus(io, profile, bus, region)
    } catch (thrown) {
      if (io.signal.aborted) return
      const where = bus.startsWith('arn:') ? region : `${region} for your AWS credentials`
      io.err(
        getErrorName(thrown) === 'ResourceNotFoundException'
          ? `warning: event bus ${bus} does not exist in ${where}, and EventBridge drops its events without an error. Create the bus, or correct events.sinks[${index}] and deploy again\n`
          : `note: event bus ${bus} was not checked: events:DescribeEventBus: ${describeAwsError(thrown).reason}\n`,
      )
    }
  }
}

async function describeBus(io: Io, profile: string | undefined, bus: string, region: string) {
  const sdk = await import('@aws-sdk/client-eventbridge')
  const service: AwsService<EventBridgeClient> = {
    id: 'EVENTBRIDGE',
    maxResponseBytes: MAX_SINK_RESPONSE_BYTES,
    create: (config) => new sdk.EventBridgeClient({ ...config, maxAttempts: 1 }),
  }
  const client = getAwsClient({ env: io.env, fetch: nodeFetch, profile }, service, { region })
  await withTimeout(io.signal, TIMEOUT_MS, 'EventBridge', async (abortSignal) => {
    await loadCredentials(client)
    await client.send(new sdk.DescribeEventBusCommand({ Name: bus }), { abortSignal })
  })
}
