import { wait, withTimeout } from '#shared/timeout.ts'
import { type AwsPlatform, getRegion } from '../aws/client.ts'
import { describeAwsError, getErrorName } from '../aws/errors.ts'
import { describeSource, SecretError, type Source } from './source.ts'

/** Secrets Manager answers `InvalidRequestException` for a secret that is marked for deletion. */
const NOT_FOUND = ['ResourceNotFoundException', 'ParameterNotFound', 'InvalidRequestException']

/** The longest pause after a throttled read, milliseconds. The quotas count reads in a second. */
const MAX_PAUSE_MS = 400

const RAISE_THROUGHPUT =
  "; turn on Parameter Store's higher throughput, or move the values to Secrets Manager (docs/guides/deploying.md#read-quotas)"

interface ReadOptions {
  signal: AbortSignal
  timeoutMs: number
  /** Repeat a throttled read until the timeout. Instances that start together then take turns. */
  canWait: boolean
}

/** Reads the text of a secret or parameter. Throws `SecretError` or `DEADLINE_EXCEEDED`. */
export async function readSource(
  source: Source,
  platform: AwsPlatform,
  { signal, timeoutMs, canWait }: ReadOptions,
): Promise<string> {
  const { service, id, region = getRegion(platform.env ?? {}) } = source
  if (region === undefined)
    throw new SecretError('denied', 'no region: set secrets.region or AWS_REGION')
  const { getText } = await (service === 'ssm'
    ? import('./parameter-store.ts')
    : import('./secrets-manager.ts'))
  let throttled: SecretError | undefined
  const read = async (attempt: AbortSignal): Promise<unknown> => {
    try {
      return await getText({ id, region }, platform, attempt)
    } catch (thrown) {
      const error = toSecretError(thrown, source)
      if (!canWait || describeAwsError(thrown).kind !== 'throttled') throw error
      throttled = error
      await wait(Math.random() * MAX_PAUSE_MS, attempt)
      return read(attempt)
    }
  }
  const text = await withTimeout(
    signal,
    timeoutMs,
    describeSource(source),
    read,
    () => throttled ?? new SecretError('outage', `no answer in ${timeoutMs} ms`),
  )
  if (typeof text === 'string') return text
  throw new SecretError('invalid', 'it holds no text; binary secrets are not supported')
}

function toSecretError(thrown: unknown, { service }: Source): SecretError {
  const { kind, reason } = describeAwsError(thrown)
  if (kind === 'config') return new SecretError('denied', reason)
  if (kind === 'throttled' && service === 'ssm')
    return new SecretError('outage', reason + RAISE_THROUGHPUT)
  if (kind !== 'refused') return new SecretError('outage', reason)
  if (NOT_FOUND.includes(getErrorName(thrown)))
    return new SecretError('invalid', `${reason}; check that it exists in this account and region`)
  const action = service === 'ssm' ? 'ssm:GetParameter' : 'secretsmanager:GetSecretValue'
  return new SecretError('denied', `${reason}; allow ${action}, and kms:Decrypt on its key`)
}
