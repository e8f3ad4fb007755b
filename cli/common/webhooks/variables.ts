import type { Diagnostic } from '#shared/errors.ts'
import { FLUX_DOLLAR } from '#shared/tools/substitution.ts'
import type { WebhookConfiguration } from '#shared/tools/webhook/types.ts'

/**
 * Reports what would be filled in together with the token's placeholder. Match conditions are
 * escaped, but rules and URLs have no escape that every program leaves alone.
 */
export function findVariables(configurations: readonly WebhookConfiguration[]): Diagnostic[] {
  return configurations.flatMap(({ webhooks }) =>
    webhooks.flatMap(({ name, rules, clientConfig }) =>
      Object.entries({ "the policy's matchConstraints": rules, 'the endpoint': clientConfig })
        .filter(([, part]) => JSON.stringify(part).search(FLUX_DOLLAR) >= 0)
        .map(([origin]) => ({
          path: `webhook ${name}`,
          message: `has \${ or $$ from ${origin}, which Flux would change when it fills in the token: remove those characters from ${origin}`,
        })),
    ),
  )
}
