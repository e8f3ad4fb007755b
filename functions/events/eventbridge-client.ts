import {
  EventBridgeClient,
  PutEventsCommand,
  type PutEventsRequestEntry,
} from '@aws-sdk/client-eventbridge'
import { type AwsService, getAwsClient, getRegion } from '#functions/adapters/aws/client.ts'
import { describeAwsError, getStatus, loadCredentials } from '#functions/adapters/aws/errors.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_SINK_RESPONSE_BYTES } from '#shared/limits/events.ts'
import { DeliveryError, NoAnswerError } from './delivery.ts'

const EVENTBRIDGE: AwsService<EventBridgeClient> = {
  id: 'EVENTBRIDGE',
  maxResponseBytes: MAX_SINK_RESPONSE_BYTES,
  // The sink's queue tries again.
  create: (config) => new EventBridgeClient({ ...config, maxAttempts: 1 }),
}

/**
 * Calls PutEvents, and returns the indices of the entries that were rejected. Throws DeliveryError,
 * or `CONFIG_INVALID` without a region.
 */
export async function putEvents(
  platform: Pick<Platform, 'env' | 'fetch'>,
  { bus, region = getRegion(platform.env) }: { bus: string; region: string | undefined },
  entries: PutEventsRequestEntry[],
  abortSignal: AbortSignal,
): Promise<Set<number>> {
  if (region === undefined) {
    throw new AdmissionError('CONFIG_INVALID', `no region for event bus ${bus}`)
  }
  try {
    const client = getAwsClient(platform, EVENTBRIDGE, { region })
    await loadCredentials(client)
    const command = new PutEventsCommand({ Entries: entries })
    const { Entries: results = [] } = await client.send(command, { abortSignal })
    return new Set([...entries.keys()].filter((at) => results[at]?.ErrorCode !== undefined))
  } catch (thrown) {
    const { kind, reason } = describeAwsError(thrown)
    if (kind === 'unavailable' && getStatus(thrown) === undefined) throw new NoAnswerError(reason)
    throw new DeliveryError(reason, kind === 'throttled' || kind === 'unavailable')
  }
}
