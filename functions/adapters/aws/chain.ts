import { Cache } from '#shared/cache.ts'
import { commandClock } from '#shared/timeout.ts'
import { explainChainError } from './chain-errors.ts'

/** The most chains to cache. There may be one for each region, and image names select ECR's. */
const MAX_CHAINS = 64

export interface AwsCredentials {
  accessKeyId: string
  secretAccessKey: string
  sessionToken?: string
  expiration?: Date
}

export type SdkLogger = Record<'debug' | 'info' | 'warn' | 'error', (line: unknown) => void>

type Chain = () => Promise<AwsCredentials>
type Borrow = (logger: SdkLogger) => Chain

const chains = new WeakMap<object, Cache<Chain>>()

/**
 * Asks the SDK's default provider chain, which all services of a platform share, and which holds a
 * role's credentials until they expire. Throws `CONFIG_INVALID` if it has none, or the error of STS.
 */
export function loadFromChain(
  platform: object,
  { region, profile }: { region: string; profile?: string },
  borrow: Borrow,
): Promise<AwsCredentials> {
  const kept = chains.get(platform) ?? new Cache<Chain>(MAX_CHAINS)
  chains.set(platform, kept)
  const chain = kept.get(region, 0) ?? openChain(borrow, profile)
  kept.set(region, chain, Number.POSITIVE_INFINITY)
  return commandClock?.logIn(JSON.stringify([region, profile]), chain) ?? chain()
}

function openChain(borrow: Borrow, profile: string | undefined): Chain {
  keepMetadataDirect()
  // The chain drops the error of a provider when it tries the next one. Only its log has them all.
  let log: string[] = []
  const debug = (line: unknown) => typeof line === 'string' && log.push(line)
  const open = () => borrow({ debug, info() {}, warn() {}, error() {} })
  let chain = open()
  // After a failure, the SDK repeats its error for seconds, or returns expired credentials for a
  // minute or more, without asking again. A new chain asks at once.
  async function load(): Promise<AwsCredentials> {
    const credentials = await chain()
    if ((credentials.expiration?.getTime() ?? Number.POSITIVE_INFINITY) > Date.now())
      return credentials
    chain = open()
    return chain()
  }
  let pending: Promise<AwsCredentials> | undefined
  return () => {
    pending ??= load()
      .catch((thrown: unknown) => {
        chain = open()
        throw explainChainError(thrown, log, profile)
      })
      .finally(() => {
        pending = undefined
        log = []
      })
    return pending
  }
}

/**
 * The SDK asks for an instance's credentials through Node's global agent, which NODE_USE_ENV_PROXY
 * points at the proxy. Nothing else here uses that agent.
 */
function keepMetadataDirect(): void {
  const http = globalThis.process?.getBuiltinModule?.('node:http')
  const { options } = Object(http?.globalAgent) as { options?: { proxyEnv?: unknown } }
  if (options?.proxyEnv) http.globalAgent = new http.Agent()
}
