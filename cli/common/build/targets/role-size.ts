import type { Deployment } from '#shared/deployment/deployment.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { OWN } from '../requirements/arns.ts'
import { describeRequirements } from '../requirements/describe.ts'
import type { Permission } from '../requirements/types.ts'

/** IAM's quota for all inline policies of one role, in characters other than white space. */
const MAX_ROLE_CHARACTERS = 10_240

/**
 * Finds the functions whose permissions cannot fit into a role. The templates add a few statements,
 * such as for the log, so a role just below the quota can still be refused by IAM.
 */
export function findFullRoles(deployment: Deployment): Diagnostic[] {
  return Object.entries(describeRequirements(deployment).functions).flatMap(
    ([name, { permissions }]) => {
      const size = measure(permissions)
      if (size <= MAX_ROLE_CHARACTERS) return []
      const path = permissions.some(({ purpose }) => purpose === 'secrets') ? 'secrets' : 'policies'
      const message = `the permissions of ${name} take at least ${size} characters, and IAM allows ${MAX_ROLE_CHARACTERS} for a role: store several variables in one secret with key, use --pin-keys (a disabled key then counts until the next build), or build for fewer clusters with --cluster`
      return [{ path, message }]
    },
  )
}

/** Counts the statements as they are in the shortest partition and region. */
function measure(permissions: readonly Permission[]): number {
  const statements = permissions.map(({ actions, resources, conditions, aliases = [] }) => ({
    Effect: 'Allow',
    Action: actions,
    Resource: resources,
    ...Object.fromEntries(conditions.map(({ variable, values }) => [variable, values])),
    ...(aliases.length > 0 && { 'kms:ResourceAliases': aliases }),
  }))
  return JSON.stringify(statements)
    .replaceAll(OWN.partition, 'aws')
    .replaceAll(OWN.region, 'us-east-1')
    .replaceAll(OWN.account, '111122223333').length
}
