import { isDigest, sha256, toHex, utf8 } from '../../bytes.ts'
import { listsImageVolumes } from '../analysis/image-volumes.ts'
import { ANY_NAME, BLOCK_ANNOTATION, listBlockedDigests } from '../block.ts'
import { annotationOf } from '../document/metadata.ts'
import type { SourceObject } from '../document/read.ts'
import { addNote, type Diagnostics } from '../document/shape.ts'
import { selectsAll } from '../selector.ts'
import type { CompiledPolicy, MatchConstraints } from '../types.ts'

// Projects keep the blocks that earlier releases have printed, so this form is a stored format.

/** The match condition that skips updates which change no Pod spec or template. */
export const SOMETHING_NEW_RUNS = `oldObject == null || !has(oldObject.spec) ||
object.spec.?template.or(object.spec.?jobTemplate).orValue(object.spec)
!= oldObject.spec.?template.or(oldObject.spec.?jobTemplate).orValue(oldObject.spec)`

export const NONE_BLOCKED = 'variables.blocked.size() == 0'

/** The expression of the variable `blocked`, which lists the images with one of these digests. */
export function formatBlocked(digests: readonly string[]): string {
  return `images.map(name, images[name]).flatten()
  .filter(image, image.substring(image.lastIndexOf("@") + 1) in [
${digests.map((digest) => `    "${digest}"`).join(',\n')}
  ])`
}

const RULES = [
  ['', 'pods', 'pods/ephemeralcontainers', 'replicationcontrollers'],
  ['apps', 'daemonsets', 'deployments', 'replicasets', 'statefulsets'],
  ['batch', 'cronjobs', 'jobs'],
].map(([group, ...resources]) => [[group], ['v1'], ['CREATE', 'UPDATE'], resources, [], '*'])

/** Every tag of one repository. The brackets of an IPv6 address are escaped. */
const REPOSITORY_GLOB = /^(?:[\w.:-]|\\[[\]])+\/[\w./-]+:\*$/

/**
 * Marks a policy that has both the annotation and the form of a block. Commands go by a block's digests
 * without evaluating it, so an edited one stays an ordinary policy, with a warning.
 */
export async function markBlock(
  policy: CompiledPolicy,
  { value, path }: Pick<SourceObject, 'value' | 'path'>,
  notes: Diagnostics,
): Promise<CompiledPolicy> {
  const annotation = annotationOf(value, BLOCK_ANNOTATION)
  if (annotation === undefined) return policy
  const block = { ...policy, isBlock: true } as const
  const edited = annotation === 'true' ? findEdited(block) : "this annotation's value"
  // The annotation is outside the spec, and changes the webhooks.
  if (edited === undefined)
    return { ...block, hash: toHex(await sha256(utf8(`${policy.hash} block`))) }
  const message = `the policy does not count as a block, because it differs from the printed form in ${edited}: print it again with \`countersign audit --image REFERENCE --print-block\`, or remove the annotation`
  addNote(notes, [...path, 'metadata', 'annotations', BLOCK_ANNOTATION], message)
  return policy
}

/** Names the first field that could give another verdict than in the printed form. */
function findEdited(policy: CompiledPolicy): string | undefined {
  const { matchImageReferences, images, variables } = policy
  const digests = listBlockedDigests(policy)
  const globs = matchImageReferences.map((each) => ('glob' in each ? each.glob : ''))
  const isAsPrinted = {
    kind: policy.kind === 'ImageValidatingPolicy',
    'metadata.annotations': !policy.isPerPlatform,
    'spec.evaluation': policy.mode === undefined && policy.background === undefined,
    'spec.validationActions': policy.validationActions.join() === 'Deny',
    'spec.failurePolicy': policy.failurePolicy === 'Fail',
    'spec.webhookConfiguration': policy.timeoutSeconds === undefined,
    'spec.matchConstraints': matchesAllWorkloads(policy.matchConstraints),
    'spec.matchConditions': hasOnly(policy.matchConditions, SOMETHING_NEW_RUNS),
    'spec.matchImageReferences':
      digests.length > 0 &&
      digests.every(isDigest) &&
      globs.every((glob) => glob.startsWith(ANY_NAME) || REPOSITORY_GLOB.test(glob)),
    'spec.images':
      images.length > 0 &&
      images.every(
        ({ name, expression, isBuiltIn }) =>
          isBuiltIn || (name === 'volumes' && listsImageVolumes(expression)),
      ),
    'spec.attestors': policy.attestors.length === 0,
    'spec.attestations': policy.attestations.length === 0,
    'spec.validationConfigurations': policy.mutateDigest && policy.verifyDigest && !policy.required,
    'spec.variables':
      variables[0]?.name === 'blocked' && hasOnly(variables, formatBlocked(digests)),
    'spec.validations': hasOnly(policy.validations, NONE_BLOCKED),
    'spec.auditAnnotations': policy.auditAnnotations.length === 0,
  }
  return Object.entries(isAsPrinted).find(([, isSame]) => !isSame)?.[0]
}

function matchesAllWorkloads(constraints: MatchConstraints): boolean {
  const rules = constraints.resourceRules.map(({ resourceNames = [], scope = '*', ...rule }) => {
    return [rule.apiGroups, rule.apiVersions, rule.operations, rule.resources, resourceNames, scope]
  })
  return (
    JSON.stringify(rules) === JSON.stringify(RULES) &&
    constraints.excludeResourceRules.length === 0 &&
    constraints.matchPolicy !== 'Exact' &&
    selectsAll(constraints.namespaceSelector) &&
    selectsAll(constraints.objectSelector)
  )
}

/** A formatter of YAML may break the lines of an expression elsewhere. */
function hasOnly(items: readonly { expression: { source: string } }[], source: string): boolean {
  const unfold = (text = '') => text.trim().replaceAll(/\s+/g, ' ')
  return items.length === 1 && unfold(items[0]?.expression.source) === unfold(source)
}
