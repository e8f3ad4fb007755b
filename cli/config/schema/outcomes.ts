import { MAX_SEAL_TTL_MS, SEAL_TTL_MS } from '#shared/limits/seal.ts'
import type { Schema } from '../json-schema.ts'
import { ENV_NAME } from './values.ts'

/** `outcomes`. */
export const OUTCOMES = {
  type: 'object',
  description: 'Settings of the seal, which carries verification results from mutate to validate.',
  additionalProperties: false,
  required: ['key'],
  properties: {
    key: {
      type: 'object',
      description: 'Source of the sealing key: either kms or secrets.',
      additionalProperties: false,
      oneOf: [{ required: ['kms'] }, { required: ['secrets'] }],
      properties: {
        kms: {
          type: 'string',
          description:
            'An awskms:// reference to an HMAC_256 key. One sealing key per hour is derived from it with GenerateMac.',
          pattern: '^awskms://\\S+$',
          patternErrorMessage:
            'expected awskms:///<key id, key ARN or alias/name>, or awskms://host/<…>',
        },
        secrets: {
          type: 'array',
          description:
            'The first secret seals, and all of them open seals. To rotate, put the new one first and remove the old one a few minutes later.',
          minItems: 1,
          maxItems: 4,
          'x-uniqueKeys': ['id', 'env'],
          items: {
            type: 'object',
            additionalProperties: false,
            required: ['id', 'env'],
            properties: {
              id: {
                type: 'string',
                description: 'Identifies the secret in seals. Never reuse an ID.',
                pattern: '^[a-z0-9][a-z0-9-]{0,31}$',
                patternErrorMessage:
                  'expected 1 to 32 characters of a-z, 0-9 and -, such as 2026-08',
              },
              env: { ...ENV_NAME, description: 'Variable with at least 32 random bytes, base64.' },
            },
          },
        },
      },
    },
    lifetimeSeconds: {
      type: 'integer',
      description: 'How long a seal is valid. Both phases of one request take less than a minute.',
      minimum: 10,
      maximum: MAX_SEAL_TTL_MS / 1000,
      default: SEAL_TTL_MS / 1000,
    },
    onMissing: {
      type: 'string',
      description: 'What validate does with an image that no seal covers: verify it, or deny it.',
      enum: ['verify', 'deny'],
      default: 'verify',
    },
  },
} as const satisfies Schema
