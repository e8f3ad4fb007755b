import * as z from 'zod'
import { findEcrApi, isHostOf } from '#functions/adapters/registry-credentials/hosts.ts'
import { TAG_TTL_MS } from '#shared/limits/cache.ts'
import { checkAzureProof, describeAzureOptions } from './azure.ts'
import { COPIES, checkCopies } from './copies.ts'
import { checkGoogleLogin, describeGoogleLogin } from './google.ts'
import { checkMirrors, MIRRORS } from './mirrors.ts'
import {
  checkFields,
  checkFieldsOfKind,
  ENV_NAME,
  either,
  file,
  HOST,
  type Issue,
  integer,
  listBy,
  OBJECT_NAME,
  set,
  text,
} from './values.ts'

/** Upper bound for the tag cache TTL, milliseconds: pipelines deploy a tag soon after moving it. */
const MAX_TAG_TTL_MS = 60_000

const PROVIDER = z.enum(['amazon', 'azure', 'google', 'github'])
const GOOGLE_LOGIN = describeGoogleLogin('google: ')
const OPTIONAL_ENV = ENV_NAME.exactOptional()

const AZURE_OPTIONS = describeAzureOptions('azure: ')

const PULL_THROUGH_CACHE = text(
  /^[a-z0-9.-]+(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*$/,
  'expected host/prefix, such as 111122223333.dkr.ecr.eu-west-1.amazonaws.com/docker-hub',
)

const CREDENTIAL = either(
  [
    { required: ['host', 'usernameEnv', 'passwordEnv'] },
    { required: ['dockerConfigEnv'], maxProperties: 1 },
    { required: ['provider'] },
  ],
  z.strictObject({
    host: HOST.exactOptional().describe('The registry, such as ghcr.io or index.docker.io.'),
    usernameEnv: OPTIONAL_ENV.describe('Environment variable with the user name.'),
    passwordEnv: OPTIONAL_ENV.describe('Environment variable with the password or token.'),
    tokenHost: HOST.exactOptional().describe(
      "Host of the registry's token service, if it is a different one. The credentials are sent there too.",
    ),
    dockerConfigEnv: OPTIONAL_ENV.describe(
      'Environment variable with a docker config.json (or .dockerconfigjson).',
    ),
    provider: PROVIDER.exactOptional().describe(
      "Log in through a cloud: amazon (ECR, with the function's role), google (a workload or service account), azure (an application) or github (token).",
    ),
    hosts: set(HOST)
      .min(1)
      .exactOptional()
      .describe(
        "Registries to use the provider for. Defaults to all of the provider's registries.",
      ),
    pullThroughCaches: set(PULL_THROUGH_CACHE)
      .min(1)
      .exactOptional()
      .describe(
        "amazon: ECR pull-through caches that the functions' roles may fill, as host/prefix. A host alone is a cache without a prefix.",
      ),
    ...GOOGLE_LOGIN,
    tenantEnv: OPTIONAL_ENV.describe('azure: variable with the directory (tenant) ID.'),
    clientIdEnv: OPTIONAL_ENV.describe('azure: variable with the application ID.'),
    ...AZURE_OPTIONS,
    tokenEnv: OPTIONAL_ENV.describe('github: variable with a token that may read packages.'),
  }),
).check(checkFields(checkProvider))

/** The required fields of each provider. `provider` and `hosts` are common to all. */
const PROVIDER_FIELDS = {
  amazon: [],
  google: [],
  azure: ['tenantEnv', 'clientIdEnv'],
  github: ['tokenEnv'],
}

/** Checks for missing or foreign fields, and for hosts that the provider does not operate. */
function checkProvider(fields: Record<string, unknown>): Issue[] {
  const provider = PROVIDER.safeParse(fields.provider).data
  if (provider === undefined) return []
  const required = PROVIDER_FIELDS[provider]
  const known = [
    'provider',
    'hosts',
    ...required,
    ...(provider === 'google' ? Object.keys(GOOGLE_LOGIN) : []),
    ...(provider === 'amazon' ? ['pullThroughCaches'] : []),
    ...(provider === 'azure' ? Object.keys(AZURE_OPTIONS) : []),
  ]
  const cloud = AZURE_OPTIONS.cloud.safeParse(fields.cloud).data
  const inCloud = provider === 'azure' ? ` in ${cloud ?? 'AzurePublicCloud'}` : ''
  const hosts: unknown[] = Array.isArray(fields.hosts) ? fields.hosts : []
  return [
    ...checkFieldsOfKind(`provider: ${provider}`, fields, { known, required }),
    ...(provider === 'google' ? checkGoogleLogin(fields) : []),
    ...hosts.flatMap((host, index) =>
      typeof host === 'string' && !isHostOf(provider, host, cloud)
        ? [
            {
              path: ['hosts', index],
              message: `is not a registry of provider: ${provider}${inCloud}`,
            },
          ]
        : [],
    ),
    ...(provider === 'amazon' ? checkCaches(fields.pullThroughCaches, hosts) : []),
    ...(provider === 'azure' ? checkAzureProof(fields) : []),
  ]
}

/** A function fills a cache by reading from it, so it has to log in to the cache's registry. */
function checkCaches(caches: unknown, hosts: readonly unknown[]): Issue[] {
  return (Array.isArray(caches) ? caches : []).flatMap((cache: unknown, index) => {
    if (!PULL_THROUGH_CACHE.safeParse(cache).success) return []
    const [host = ''] = String(cache).split('/')
    const path = ['pullThroughCaches', index]
    if (findEcrApi(host)?.service !== 'ecr')
      return [{ path, message: 'is not in a private ECR registry' }]
    return hosts.length === 0 || hosts.includes(host)
      ? []
      : [{ path, message: 'is in a registry that hosts does not list' }]
  })
}

const PULL_SECRET = z.strictObject({
  name: text(OBJECT_NAME, 'expected name or namespace/name of a Secret').describe(
    'As policies write it: name, or namespace/name.',
  ),
  dockerConfigEnv: ENV_NAME.describe(
    'Environment variable with its .dockerconfigjson (or .dockercfg).',
  ),
})

const PRIVATE_CA = z.strictObject({
  host: HOST.describe('The registry or mirror, as host or host:port.'),
  caFile: file('harbor-ca.pem').describe(
    'PEM file with its CAs, relative to this one; embedded in the bundles.',
  ),
})

export const REGISTRIES = z
  .strictObject({
    allow: set(HOST)
      .min(1)
      .exactOptional()
      .describe(
        'Non-public hosts that may be contacted: IP addresses, single-label names, .internal and the like.',
      ),
    plainHttp: set(HOST).default([]).describe('Registries without TLS, for development.'),
    tls: listBy(['host'], PRIVATE_CA)
      .min(1)
      .exactOptional()
      .describe(
        'Private CAs, each trusted for one registry with its token service and redirects. Not available on Workers, which trust only public CAs.',
      ),
    noReferrersApi: set(HOST)
      .exactOptional()
      .describe(
        'Registries and mirrors without the referrers API, whose referrers are read from the fallback tag alone. Needed only if a registry answers that API with a web page or denies access to it.',
      ),
    tagCacheSeconds: integer(0, MAX_TAG_TTL_MS / 1000)
      .exactOptional()
      .describe(
        `How long the Pods of one owner and revision get the same digest for a tag, or 0 to resolve it for each. Any other request resolves its tags. Defaults to ${TAG_TTL_MS / 1000}.`,
      ),
    credentials: listBy(['host'], CREDENTIAL)
      .default([])
      .describe(
        'Registry credentials. Each has host with usernameEnv and passwordEnv, or dockerConfigEnv, or provider. Hosts are compared exactly.',
      ),
    mirrors: MIRRORS.exactOptional().describe(
      'Registries to read images and signatures from, before the registry that an image names.',
    ),
    copies: COPIES.exactOptional().describe(
      "Where your registry holds copies of another registry's images. If a copy has no valid signature, its origin is asked about the same digest.",
    ),
    secrets: listBy(['name'], PULL_SECRET)
      .min(1)
      .exactOptional()
      .describe(
        'Pull secrets that policies name (credentials.secrets, source.PullSecrets), instead of Kubernetes Secrets.',
      ),
  })
  .check(checkFields(checkMirrors), checkFields(checkCopies))
