import { parse } from 'yaml'
import { exception } from '../policies.ts'
import type { Key } from './builds.ts'
import { forEveryImage } from './default-deny/edits.ts'
import { selectNamespaces } from './name-rules.ts'
import { POLICY } from './project.ts'
import type { Story } from './story.ts'

// Two teams bring policies in which two features meet. Each team has a namespace, a policy and a
// repository of its name, and its cases differ in their tags.

/** Its policy wants two signatures, and fails open. */
export const APPROVALS = 'approvals'
/** Its policy has a webhook of its own, and an exempt tag. Another one is on trial. */
export const UPKEEP = 'upkeep'
/** An exception skips that policy in this namespace. */
export const SKIPPED = 'skipped'

export const NOT_APPROVED = 'an image is not approved'

/** The namespace, the tag, and who has signed it. */
export const CASES = {
  built: [APPROVALS, '1', 'image-signing'],
  approved: [APPROVALS, '2', 'image-signing', 'older'],
  skipped: [SKIPPED, '1', 'image-signing'],
  exempt: [UPKEEP, '2'],
} satisfies Record<string, [namespace: string, tag: string, ...keys: Key[]]>

export type Case = keyof typeof CASES

export const nameFolder = ({ stage }: Story) => `${stage.registry.host}/teams/`

export function nameTag(story: Story, name: Case): string {
  const [namespace, tag] = CASES[name]
  return `${nameFolder(story)}${namespace === SKIPPED ? UPKEEP : namespace}:${tag}`
}

const readStarter = ({ project }: Story) => parse(project.read(POLICY))

/** A copy of the policy that `init` has written, for the repository `name` in some namespaces. */
function copyStarter(story: Story, name: string, changes: object, namespaces = [name]): object {
  const { spec, ...starter } = readStarter(story)
  return {
    ...starter,
    metadata: { name },
    spec: {
      ...spec,
      matchConstraints: {
        ...spec.matchConstraints,
        namespaceSelector: selectNamespaces(...namespaces),
      },
      matchImageReferences: [{ glob: `${nameFolder(story)}${name}*` }],
      ...changes,
    },
  }
}

function renderException(name: Case, policies: string[], expression: string, images?: string[]) {
  return exception(name, {
    policyRefs: policies.map((each) => ({ name: each, kind: 'ImageValidatingPolicy' })),
    matchConditions: [{ name: 'where', expression }],
    images,
  })
}

const withDefaultDeny = (story: Story, policy: string) =>
  story.hasDefaultDeny ? [policy, 'default-deny'] : [policy]

export function renderApprovalPolicy(story: Story): object {
  const cosign = { key: { data: story.project.olderKey }, ctlog: { insecureIgnoreTlog: true } }
  return copyStarter(story, APPROVALS, {
    failurePolicy: 'Ignore',
    // The audit advises this, because a longer wait would cost the other policies their twins.
    webhookConfiguration: { timeoutSeconds: 5 },
    attestors: [...readStarter(story).spec.attestors, { name: 'approver', cosign }],
    variables: [],
    validations: forEveryImage(
      'verifyImageSignatures(image, [attestors.project, attestors.approver]) == 2',
      NOT_APPROVED,
    ),
  })
}

export function renderUpkeepPolicies(story: Story): object[] {
  const inUpkeep = `request.namespace == '${UPKEEP}'`
  const onTrial = { validationActions: ['Audit'], webhookConfiguration: { timeoutSeconds: 10 } }
  return [
    copyStarter(story, UPKEEP, { webhookConfiguration: { timeoutSeconds: 15 } }, [UPKEEP, SKIPPED]),
    renderException('skipped', [UPKEEP], `request.namespace == '${SKIPPED}'`),
    renderException('exempt', withDefaultDeny(story, UPKEEP), inUpkeep, [nameTag(story, 'exempt')]),
    copyStarter(story, 'next-vendor', onTrial, [UPKEEP]),
  ]
}
