import * as z from 'zod'
import { findUrlErrors } from '#shared/tools/webhook/validate.ts'
import { formatted } from './values.ts'

const PATTERN = /^https:\/\/[^/?#@\s]+(\/[^?#\s]*)?$/

/** The base URL of webhook URLs: one that API servers can parse and call. */
export const ENDPOINT_URL = formatted(
  'endpoint',
  (url) => PATTERN.test(url) && findUrlErrors(url).length === 0 && URL.canParse(url),
  'expected https://host[:port][/path] without user, query or fragment; API servers accept nothing else',
).meta({ pattern: PATTERN.source })

export const ENDPOINT = z.union(
  [
    ENDPOINT_URL,
    z.strictObject({
      mutate: ENDPOINT_URL.describe('URL of the mutate function.'),
      validate: ENDPOINT_URL.describe('URL of the validate function.'),
      imageReview: ENDPOINT_URL.exactOptional().describe(
        'URL of the image review function. Required if a cluster has imageReview.',
      ),
    }),
  ],
  'expected a string or an object',
)
