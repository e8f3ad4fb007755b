import type { Schema } from '../json-schema.ts'
import { ENDPOINT } from './endpoint.ts'

const SELECTOR = {
  type: 'object',
  additionalProperties: false,
  required: ['matchExpressions'],
  properties: {
    matchExpressions: {
      type: 'array',
      description:
        'Label requirements, as in Kubernetes. Use In with one value in place of matchLabels.',
      minItems: 1,
      items: {
        type: 'object',
        additionalProperties: false,
        required: ['key', 'operator'],
        properties: {
          key: {
            type: 'string',
            description: 'Key of the label.',
            pattern: '^[A-Za-z0-9]([A-Za-z0-9._/-]*[A-Za-z0-9])?$',
            patternErrorMessage: 'expected the key of a label',
          },
          operator: {
            type: 'string',
            description: 'How the label is tested.',
            enum: ['In', 'NotIn', 'Exists', 'DoesNotExist'],
          },
          values: {
            type: 'array',
            description: 'For In and NotIn.',
            minItems: 1,
            items: {
              type: 'string',
              pattern: '^([A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)?$',
              patternErrorMessage: 'expected the value of a label',
            },
          },
        },
      },
    },
  },
} as const satisfies Schema

/** `webhooks` of a cluster. */
export const WEBHOOKS = {
  type: 'object',
  description: 'Settings for the output of `countersign webhooks`. The functions do not use them.',
  additionalProperties: false,
  properties: {
    namespaceSelector: {
      ...SELECTOR,
      description:
        'Limits the webhooks to these namespaces. kube-system, kube-node-lease and namespaces labelled countersign.dev/break-glass are already excluded.',
    },
    objectSelector: {
      ...SELECTOR,
      description:
        'Limits the webhooks to objects with these labels. Whoever creates an object chooses its labels, and so can opt out.',
    },
    excludeBootstrap: {
      type: 'boolean',
      description:
        'Exclude Nodes and certificate signing requests from webhooks that fail closed, whatever the policies match.',
    },
    endpoint: {
      ...ENDPOINT,
      description:
        'Overrides endpoint for this cluster, for example with the domain that requires client certificates.',
    },
    caFile: {
      type: 'string',
      description:
        'PEM file with the CAs of all hosts of the endpoint, relative to this one; public CAs when absent.',
      pattern: '\\S',
      patternErrorMessage: 'expected a file, such as endpoint-ca.pem',
    },
  },
} as const satisfies Schema
