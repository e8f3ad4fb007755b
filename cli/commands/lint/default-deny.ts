import { listWebhookSetups, type ProjectOrPolicies, TARGET } from '#cli/common/webhooks/setups.ts'
import type { TextFile } from '#cli/files/read.ts'
import { listUncovered } from '#shared/policy/analysis/glob-coverage.ts'
import { isNamespacedSigner, namesSigner } from '#shared/policy/analysis/signers.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { NAMESPACE_NAME_LABEL } from '#shared/policy/selector.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { distinct } from '#shared/tools/grouped.ts'
import { mayOverlap } from '#shared/tools/webhook/default-deny.ts'
import type { Finding } from './finding.ts'
import { createLocator } from './mistakes/locate.ts'
import type { Mistake } from './mistakes/mistake.ts'

/** Finds what has no effect on default deny, although its author expects one. */
export function findIgnoredByDefaultDeny(
  subject: ProjectOrPolicies,
  files: readonly TextFile[],
): { warnings: Finding[]; notes: Finding[] } {
  const locate = createLocator(files)
  const messages = listWritten(subject.policies)
    .filter(isDefaultDeny)
    .flatMap((policy) => findHiddenMessages(policy).flatMap((each) => locate(policy, each)))
  const namespaced = listWebhookSetups(subject, { target: TARGET }).flatMap(({ policies }) =>
    findNamespacedSigners(listWritten(policies)),
  )
  const list = (areNotes: boolean) =>
    distinct(namespaced.filter(({ isNote }) => isNote === areNotes).map((each) => each.diagnostic))
  return { warnings: [...messages, ...list(false)], notes: list(true) }
}

function listWritten(policies: readonly CompiledPolicy[]): CompiledPolicy[] {
  return policies.filter(({ autogen }) => autogen === undefined)
}

/** A validation that can fail shows its message, in a default-deny policy too. */
function findHiddenMessages({ name, validations }: CompiledPolicy): Mistake[] {
  return validations.flatMap((validation, index) => {
    if (validation.expression.source.trim() !== 'true') return []
    return (['message', 'messageExpression'] as const)
      .filter((field) => validation[field])
      .map((field) => ({
        at: { path: ['validations', index, field] },
        message: `this message is never shown, because the validation always passes, and policy ${name} words its denials itself`,
        fix: 'Remove it. To tell developers whom to ask, set contact in the config',
      }))
  })
}

/** Names each namespaced policy with images that default deny fails whoever has signed them. */
function findNamespacedSigners(policies: readonly CompiledPolicy[]) {
  const namespaced = policies.filter((each) => isNamespacedSigner(each))
  if (namespaced.length === 0) return []
  const signers = policies.filter((each) => namesSigner(each))
  return policies.filter(isDefaultDeny).flatMap((defaultDeny) =>
    namespaced.flatMap((policy) => {
      if (!mayOverlap(policy, defaultDeny)) return []
      const others = signers.filter((each) => mayOverlap(policy, each)).map(withoutSelector)
      const images = listUncovered(policy, defaultDeny, others)
      if (images.length === 0) return []
      // Beside a cluster-wide signer, the policy may be meant only to require a second signature.
      return {
        diagnostic: explainNamespaced(policy, defaultDeny, images, isNameShared(policy, policies)),
        isNote: others.length > 0,
      }
    }),
  )
}

function isNameShared(
  { name, namespace }: CompiledPolicy,
  all: readonly CompiledPolicy[],
): boolean {
  return all.some((each) => each.name === name && each.namespace !== namespace)
}

/** Drops the selector of a policy that is known to reach the one namespace in question. */
function withoutSelector(policy: CompiledPolicy): CompiledPolicy {
  const { namespaceSelector: _, ...matchConstraints } = policy.matchConstraints
  return { ...policy, matchConstraints }
}

function explainNamespaced(
  { name, namespace, source }: CompiledPolicy,
  defaultDeny: CompiledPolicy,
  images: readonly string[],
  needsName: boolean,
): Finding {
  const verb = denies(defaultDeny) ? 'denies' : 'would deny'
  const renaming = needsName ? ` set metadata.name: ${namespace}-${name},` : ''
  const selector = `{matchLabels: {${NAMESPACE_NAME_LABEL}: ${JSON.stringify(namespace)}}}`
  return {
    path: `${source}:1`,
    field: 'kind',
    policy: name,
    message: `policy ${namespace}/${name} does not count for default deny, because it is namespaced, so policy ${defaultDeny.name} ${verb} the images of ${images.join(', ')} that no cluster-wide policy verifies, even signed ones`,
    fix: `To trust its signer for them in that namespace only, set kind: ImageValidatingPolicy, remove metadata.namespace,${renaming} and set spec.matchConstraints.namespaceSelector: ${selector}`,
  }
}
