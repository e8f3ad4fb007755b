import { DEFAULT_DENY_NAME } from '#cli/common/sample-policies/default-deny.ts'
import type { ProjectOrPolicies } from '#cli/common/webhooks/setups.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { namesSigner } from '#shared/policy/analysis/signers.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'

/**
 * Checks how the policies fit a default-deny policy. The code that generates webhooks is loaded only
 * for a project that has one.
 */
export async function checkDefaultDeny(subject: ProjectOrPolicies): Promise<Diagnostic[]> {
  const ended = subject.policies.filter(hasEnded).map(warnOfEnded)
  if (!subject.policies.some(isDefaultDeny)) return ended
  const { findDefaultDenyMistakes } = await import('./findings.ts')
  return [...ended, ...(await findDefaultDenyMistakes(subject))]
}

/** True for the policy of `--default-deny`, once somebody has added a scan or a block list to it. */
function hasEnded(policy: CompiledPolicy): boolean {
  const { kind, name, autogen, required } = policy
  const isNamed =
    kind === 'ImageValidatingPolicy' && name.replace(/-\d+$/, '') === DEFAULT_DENY_NAME
  if (!isNamed || autogen || !required || isDefaultDeny(policy)) return false
  return !namesSigner(policy)
}

function warnOfEnded({ name, source }: CompiledPolicy): Diagnostic {
  return {
    path: `${source}:1`,
    field: 'spec.validations',
    message: `policy ${name} calls a verify function, so it is no default-deny policy, and an image that passes its checks needs no known signer: move those checks into a policy of their own, with required: false`,
  }
}
