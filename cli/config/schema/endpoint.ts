import { urlFaults } from '#shared/webhook/client-config.ts'
import type { Schema } from '../json-schema.ts'

/** The base URL of webhook URLs. */
export const ENDPOINT_URL = {
  type: 'string',
  pattern: '^https://[^/?#@\\s]+(/[^?#\\s]*)?$',
  format: 'endpoint',
  patternErrorMessage:
    'expected https://host[:port][/path] without user, query or fragment; API servers accept nothing else',
} as const satisfies Schema

/** `endpoint`. */
export const ENDPOINT = {
  description:
    'Where clusters reach the functions: one `https://host[:port][/path]` for all, or one for each function, as with Function URLs.',
  anyOf: [
    ENDPOINT_URL,
    {
      type: 'object',
      additionalProperties: false,
      required: ['mutate', 'validate'],
      properties: {
        mutate: { ...ENDPOINT_URL, description: 'URL of the mutate function.' },
        validate: { ...ENDPOINT_URL, description: 'URL of the validate function.' },
        imageReview: {
          ...ENDPOINT_URL,
          description: 'URL of the image review function. Required if a cluster has imageReview.',
        },
      },
    },
  ],
} as const satisfies Schema

/** The format of `ENDPOINT_URL`: true for a URL that API servers can parse and call. */
export function isEndpoint(text: string): boolean {
  return urlFaults(text).length === 0 && URL.canParse(text)
}
