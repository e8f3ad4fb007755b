import type { Schema } from '../json-schema.ts'
import { AWS_REGION, ENV_NAME } from './values.ts'

/** A path segment other than `.` and `..`. */
const SEGMENT = '(?!\\.{1,2}(?:/|$))[A-Za-z0-9_.-]+'
const VAULT_PATH = {
  type: 'string',
  pattern: `^${SEGMENT}(?:/${SEGMENT})*$`,
  patternErrorMessage: 'expected names with / between them and not around them',
} as const satisfies Schema

const VAULT = {
  type: 'object',
  description: 'The HashiCorp Vault or OpenBao server for hashivault:// and openbao:// keys.',
  additionalProperties: false,
  required: ['address', 'tokenEnv'],
  properties: {
    address: {
      type: 'string',
      description: 'The active node or a load balancer: redirects are not followed.',
      pattern:
        '^(https://[a-z0-9.\\[\\]:-]+|http://(localhost|127\\.0\\.0\\.1|\\[::1\\])(:[0-9]{1,5})?)$',
      patternErrorMessage:
        'expected https://host[:port] without a path (http:// only for this machine itself)',
    },
    tokenEnv: {
      ...ENV_NAME,
      description: 'Variable with a token that may read the keys, and verify with verifyRemotely.',
    },
    mount: {
      ...VAULT_PATH,
      description: 'Path of the transit engine.',
      default: 'transit',
    },
    namespace: { ...VAULT_PATH, description: 'Vault namespace of the transit engine, if any.' },
  },
} as const satisfies Schema

/** `kms`. */
export const KMS = {
  type: 'object',
  description:
    'Key services: AWS KMS for attestor keys and the sealing key, Vault for attestor keys.',
  additionalProperties: false,
  default: {},
  properties: {
    region: {
      type: 'string',
      description: 'Region of references that are not ARNs.',
      ...AWS_REGION,
    },
    preferRegion: {
      type: 'string',
      description:
        'Region whose replica is used when a reference is the ARN of a multi-region key (mrk-…) in another region.',
      ...AWS_REGION,
    },
    endpoints: {
      type: 'array',
      description:
        'Endpoints that an awskms:// reference may name. Signed requests go there: list only your own.',
      default: [],
      uniqueItems: true,
      items: {
        type: 'string',
        pattern:
          '^(https://[a-z0-9.\\[\\]:-]+|http://(localhost|127\\.0\\.0\\.1|\\[::1\\])(:[0-9]{1,5})?)$',
        patternErrorMessage: 'expected https://host[:port] (http:// only for this machine itself)',
      },
    },
    verifyRemotely: {
      type: 'boolean',
      description:
        'Also have the key service verify each signature (kms:Verify, transit verify), for its audit trail and so that disabling a key takes effect sooner.',
      default: false,
    },
    vault: VAULT,
  },
} as const satisfies Schema
