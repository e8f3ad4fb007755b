import type { Subject } from '#cli/common/webhooks/setups.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'

/**
 * Checks how the policies fit a default-deny policy. The code that generates webhooks is loaded only
 * for a project that has one.
 */
export async function checkDefaultDeny(
  subject: Subject,
): Promise<{ warnings: Diagnostic[]; notes: Diagnostic[] }> {
  if (!subject.policies.some(isDefaultDeny)) return { warnings: [], notes: [] }
  const { findDefaultDenyMistakes } = await import('./findings.ts')
  const findings = await findDefaultDenyMistakes(subject)
  return {
    warnings: findings.filter(({ isNote }) => !isNote),
    notes: findings.filter(({ isNote }) => isNote),
  }
}
