import { Cache } from '#shared/cache.ts'
import type { FetchPort } from '#shared/ports.ts'
import type { AwsCredentials, SdkLogger } from './chain.ts'
import { createRequestHandler, type ResponseRules } from './transport.ts'

/**
 * The most SDK clients to cache. There is one per service and region, and image names select ECR's.
 */
const MAX_AWS_CLIENTS = 64

type EnvVars = Readonly<Record<string, unknown>>

export interface AwsPlatform {
  env?: EnvVars
  /** The global one when absent. */
  fetch?: FetchPort
  /** Used instead of those in `env`. */
  credentials?: AwsCredentials | (() => Promise<AwsCredentials>)
  /** A profile of AWS's config files, which is used instead of the keys in `env`. */
  profile?: string | undefined
}

export interface AwsTarget {
  region: string
  /** An endpoint that the config names. It wins over all of AWS's endpoint settings. */
  endpoint?: string | undefined
  /** Asks for the FIPS endpoint, also without `AWS_USE_FIPS_ENDPOINT`. */
  fips?: boolean
  /** Asks for the dual-stack endpoint, also without `AWS_USE_DUALSTACK_ENDPOINT`. */
  dualStack?: boolean
}

export interface AwsService<Client> extends ResponseRules {
  /** As in `AWS_ENDPOINT_URL_<id>`. */
  id: string
  create(config: ClientConfig, target: AwsTarget): Client
}

interface EndpointConfig {
  endpoint?: string
  useFipsEndpoint?: boolean
  useDualstackEndpoint?: boolean
}

type ClientConfig = EndpointConfig &
  Pick<AwsPlatform, 'credentials'> & {
    region: string
    profile?: string
    logger?: SdkLogger
    requestHandler: ReturnType<typeof createRequestHandler>
    /** For the clients of the credential providers: those of SSO inherit no request handler. */
    clientConfig?: Pick<ClientConfig, 'requestHandler'>
  }

interface SdkClient {
  config: { credentials: () => Promise<AwsCredentials> }
}

const clients = new WeakMap<AwsPlatform, Cache<SdkClient>>()

/**
 * Returns the cached SDK client for a service and region. Without keys in the environment it uses
 * the SDK's default provider chain, with the STS of the environment's region (a private network may
 * allow no other), or else of the service's region.
 */
export function getAwsClient<Client extends SdkClient>(
  platform: AwsPlatform,
  service: AwsService<Client>,
  target: AwsTarget,
): Client {
  const { env = {}, profile, credentials = profile ? undefined : getCredentials(env) } = platform
  const { region, endpoint, fips, dualStack } = target
  const client = keep(platform, [service.id, region, endpoint, fips, dualStack], () => {
    const send: FetchPort = platform.fetch ?? ((url, init) => fetch(url, init))
    const requestHandler = createRequestHandler(send, service)
    const forCredentials = { requestHandler: createRequestHandler(send) }
    const sts = { region: getRegion(env) ?? region, ...(profile && { profile }) }
    // The chain is borrowed from a client, as a Worker's bundle cannot import it.
    const borrow = (logger: SdkLogger) =>
      service.create({ ...sts, logger, ...forCredentials, clientConfig: forCredentials }, sts)
        .config.credentials
    const defaultChain = async () =>
      (await import('./chain.ts')).loadFromChain(platform, sts, borrow)
    const config = { region, requestHandler, ...endpointConfig(env, service.id, target) }
    return service.create({ ...config, credentials: credentials ?? defaultChain }, target)
  })
  // The key starts with the service, so what it finds is of that service's type.
  return client as Client
}

function keep(platform: AwsPlatform, key: readonly unknown[], create: () => SdkClient): SdkClient {
  const kept = clients.get(platform) ?? new Cache<SdkClient>(MAX_AWS_CLIENTS)
  clients.set(platform, kept)
  const name = JSON.stringify(key)
  const client = kept.get(name, 0) ?? create()
  kept.set(name, client, Number.POSITIVE_INFINITY)
  return client
}

/** The region that the environment names, if any. */
export function getRegion(env: EnvVars): string | undefined {
  return variable(env, 'AWS_REGION') ?? variable(env, 'AWS_DEFAULT_REGION')
}

function getCredentials(env: EnvVars): AwsCredentials | undefined {
  const accessKeyId = variable(env, 'AWS_ACCESS_KEY_ID')
  const secretAccessKey = variable(env, 'AWS_SECRET_ACCESS_KEY')
  const sessionToken = variable(env, 'AWS_SESSION_TOKEN')
  if (accessKeyId === undefined || secretAccessKey === undefined) return undefined
  return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) }
}

/**
 * The SDK finds these settings in the variables of a process, but not in the bindings of a Worker.
 * What is left out here it looks up itself, also in AWS's config file.
 */
export function endpointConfig(env: EnvVars, id: string, target: AwsTarget): EndpointConfig {
  if (target.endpoint !== undefined) {
    // The SDK refuses an endpoint together with either setting.
    return { endpoint: target.endpoint, useFipsEndpoint: false, useDualstackEndpoint: false }
  }
  const endpoint = isTrue(env, 'AWS_IGNORE_CONFIGURED_ENDPOINT_URLS')
    ? undefined
    : (variable(env, `AWS_ENDPOINT_URL_${id}`) ?? variable(env, 'AWS_ENDPOINT_URL'))
  const { fips, dualStack } = endpoint === undefined ? target : {}
  return {
    ...(endpoint !== undefined && env !== globalThis.process?.env && { endpoint }),
    ...((fips || isTrue(env, 'AWS_USE_FIPS_ENDPOINT')) && { useFipsEndpoint: true }),
    ...((dualStack || isTrue(env, 'AWS_USE_DUALSTACK_ENDPOINT')) && { useDualstackEndpoint: true }),
  }
}

/** An empty variable counts as absent, as it does in the SDK: CI actions unset keys that way. */
function variable(env: EnvVars, name: string): string | undefined {
  const value = env[name]
  return typeof value === 'string' && value !== '' ? value : undefined
}

/** A Worker's `vars` may hold a JSON boolean. */
function isTrue(env: EnvVars, name: string): boolean {
  return env[name] === 'true' || env[name] === true
}
