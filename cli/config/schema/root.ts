import type { FromSchema, Schema } from '../json-schema.ts'
import { CLUSTER, PIN } from './cluster.ts'
import { ENDPOINT } from './endpoint.ts'
import { EVENTS } from './events.ts'
import { KMS } from './kms.ts'
import { OUTCOMES } from './outcomes.ts'
import { POLICY_BUNDLE } from './policy-bundle.ts'
import { REGISTRIES } from './registries.ts'
import { REVOCATION, TRUST } from './signatures.ts'
import { HOST } from './values.ts'

const EXCEPTIONS = {
  type: 'object',
  description: 'Restricts which policy exceptions apply.',
  additionalProperties: false,
  properties: {
    namespaces: {
      type: 'array',
      description:
        'Namespaces that may have exceptions; `*` or absent means all. Exceptions elsewhere are skipped with a warning.',
      uniqueItems: true,
      items: {
        type: 'string',
        pattern: '^(\\*|[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)$',
        patternErrorMessage: 'expected the name of a namespace, or *',
      },
    },
    crossNamespace: {
      type: 'boolean',
      description:
        'Let an exception apply to namespaced policies of other namespaces, as in Kyverno.',
    },
  },
} as const satisfies Schema

const HTTP = {
  type: 'object',
  description:
    'Hosts that policies may call with http.get and http.post. Without this section they can call none.',
  additionalProperties: false,
  required: ['allow'],
  properties: {
    allow: {
      type: 'array',
      description: 'Hosts that may be called over HTTPS, compared exactly.',
      items: HOST,
      uniqueItems: true,
    },
    plainHttp: {
      type: 'array',
      description: 'Hosts that may be called over plain HTTP, for development.',
      items: HOST,
      default: [],
      uniqueItems: true,
    },
    namespacedPolicies: {
      type: 'boolean',
      description:
        'Allow calls from namespaced policies too. Their authors can then send request data to these hosts.',
      default: false,
    },
  },
} as const satisfies Schema

/** The JSON Schema of `countersign.yaml`, published as `infra/countersign.schema.json`. */
export const CONFIG_SCHEMA = {
  type: 'object',
  description: 'Countersign: policies, keys, registries and the clusters that call.',
  additionalProperties: false,
  required: ['policies', 'endpoint', 'outcomes', 'clusters'],
  properties: {
    policies: {
      type: 'string',
      description: 'Folder with the policy documents, relative to this file.',
      pattern: '\\S',
      patternErrorMessage: 'expected a folder, such as policies',
    },
    ignoreOtherKinds: {
      type: 'boolean',
      description:
        'Skip documents that are neither image policies nor exceptions, with a warning. By default they are errors.',
    },
    exceptions: EXCEPTIONS,
    pin: PIN,
    endpoint: ENDPOINT,
    outcomes: OUTCOMES,
    kms: KMS,
    registries: REGISTRIES,
    trust: TRUST,
    revocation: REVOCATION,
    events: EVENTS,
    metrics: {
      type: 'boolean',
      description:
        'Lambda: metrics of each review in its line of the log, in CloudWatch embedded metric format, by cluster, phase and verdict; true when absent. CloudWatch bills each as a custom metric.',
    },
    http: HTTP,
    policyBundle: POLICY_BUNDLE,
    clusters: {
      type: 'array',
      description: 'The clusters that may call the functions.',
      items: CLUSTER,
      minItems: 1,
      'x-uniqueKeys': ['name'],
    },
  },
} as const satisfies Schema

/** The config file with defaults applied, before the checks that no schema can express. */
export type ConfigDocument = FromSchema<typeof CONFIG_SCHEMA>
