import type { Schema } from '../json-schema.ts'
import { HOST } from './values.ts'

/** `trust`. */
export const TRUST = {
  type: 'array',
  description:
    'Sigstore trusted roots, which policies select by TUF mirror. The public-good root is included; an entry without mirror replaces it.',
  minItems: 1,
  maxItems: 16,
  items: {
    type: 'object',
    additionalProperties: false,
    required: ['trustedRoot'],
    properties: {
      mirror: {
        type: 'string',
        description: 'Address of the TUF repository; the public-good instance when absent.',
        format: 'mirror',
        patternErrorMessage:
          'expected https://host[/path] without user, query or fragment (http:// only for this machine itself)',
      },
      trustedRoot: {
        type: 'string',
        description:
          'File with the trusted root, relative to this one; `countersign trust` writes and refreshes it.',
        pattern: '\\S',
        patternErrorMessage: 'expected a file, such as trusted_root.json',
      },
      root: {
        type: 'string',
        description:
          'File with the initial TUF root of the mirror, relative to this one. Policies that name a TUF root must name the same one.',
        pattern: '\\S',
        patternErrorMessage: 'expected a file, such as root.json',
      },
    },
  },
} as const satisfies Schema

/** `revocation`. */
export const REVOCATION = {
  type: 'object',
  description:
    'Revocation checks (OCSP and CRL) for Notary Project certificates. Without this section they are skipped.',
  additionalProperties: false,
  required: ['mode'],
  properties: {
    mode: {
      type: 'string',
      description:
        'skip: no check. softfail: reject revoked certificates. strict: also fail without an answer. The policy annotation countersign.dev/notary-revocation overrides it.',
      enum: ['skip', 'softfail', 'strict'],
    },
    allow: {
      type: 'array',
      description:
        'Non-public hosts of OCSP responders and CRLs that may be contacted, over HTTP or HTTPS as the certificate says.',
      items: HOST,
      minItems: 1,
      uniqueItems: true,
    },
  },
} as const satisfies Schema
