import { MAX_TAG_TTL_MS, TAG_TTL_MS } from '#shared/limits/cache.ts'
import type { Schema } from '../json-schema.ts'
import { ENV_NAME, HOST } from './values.ts'

/** `registries`. */
export const REGISTRIES = {
  type: 'object',
  description: 'Access to container registries.',
  additionalProperties: false,
  default: {},
  properties: {
    allow: {
      type: 'array',
      description:
        'Non-public hosts that may be contacted: IP addresses, single-label names, .internal and the like.',
      items: HOST,
      minItems: 1,
      uniqueItems: true,
    },
    plainHttp: {
      type: 'array',
      description: 'Registries without TLS, for development.',
      items: HOST,
      default: [],
      uniqueItems: true,
    },
    tagCacheSeconds: {
      type: 'integer',
      description: `How long mutate pins a tag to the same digest without asking again, or 0 to ask every time; ${TAG_TTL_MS / 1000} when absent.`,
      minimum: 0,
      maximum: MAX_TAG_TTL_MS / 1000,
    },
    credentials: {
      type: 'array',
      description:
        'Registry logins. Each has host with usernameEnv and passwordEnv, or dockerConfigEnv, or provider. Hosts are compared exactly.',
      default: [],
      'x-uniqueKeys': ['host'],
      items: {
        type: 'object',
        additionalProperties: false,
        oneOf: [
          { required: ['host', 'usernameEnv', 'passwordEnv'] },
          { required: ['dockerConfigEnv'], maxProperties: 1 },
          { required: ['provider'] },
        ],
        properties: {
          host: { ...HOST, description: 'The registry, such as ghcr.io or index.docker.io.' },
          usernameEnv: { ...ENV_NAME, description: 'Variable with the user name.' },
          passwordEnv: { ...ENV_NAME, description: 'Variable with the password or token.' },
          tokenHost: {
            ...HOST,
            description:
              "Host of the registry's token service, if it is a different one. The credentials are sent there too.",
          },
          dockerConfigEnv: {
            ...ENV_NAME,
            description: 'Variable that holds a docker config.json (or .dockerconfigjson).',
          },
          provider: {
            type: 'string',
            enum: ['amazon', 'azure', 'google', 'github'],
            description:
              "Log in through a cloud: amazon (ECR, with the function's role), google (service account key), azure (application secret) or github (token).",
          },
          hosts: {
            type: 'array',
            description:
              "Registries to use the provider for; all of the provider's own when absent.",
            items: HOST,
            minItems: 1,
            uniqueItems: true,
          },
          serviceAccountKeyEnv: {
            ...ENV_NAME,
            description: "google: variable that holds the JSON of a service account's key.",
          },
          tenantEnv: {
            ...ENV_NAME,
            description: 'azure: variable with the directory (tenant) ID.',
          },
          clientIdEnv: { ...ENV_NAME, description: 'azure: variable with the application ID.' },
          clientSecretEnv: {
            ...ENV_NAME,
            description: 'azure: variable with the application secret.',
          },
          tokenEnv: {
            ...ENV_NAME,
            description: 'github: variable with a token that may read packages.',
          },
        },
      },
    },
    secrets: {
      type: 'array',
      description:
        'Pull secrets that policies name (credentials.secrets, source.PullSecrets), in place of Secrets of a cluster.',
      minItems: 1,
      'x-uniqueKeys': ['name'],
      items: {
        type: 'object',
        additionalProperties: false,
        required: ['name', 'dockerConfigEnv'],
        properties: {
          name: {
            type: 'string',
            description: 'As policies write it: name, or namespace/name.',
            pattern: '^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?/)?[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$',
            patternErrorMessage: 'expected name or namespace/name of a Secret',
          },
          dockerConfigEnv: {
            ...ENV_NAME,
            description: 'Variable that holds its .dockerconfigjson (or .dockercfg).',
          },
        },
      },
    },
  },
} as const satisfies Schema
