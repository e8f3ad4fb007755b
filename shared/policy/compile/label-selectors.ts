import type { Node } from '../../cel/ast.ts'
import { getChildren, getText } from '../../cel/tree.ts'
import { joinFirst } from '../../listing.ts'
import { mayShareImages } from '../analysis/own-evidence.ts'
import { namesSigner, selectsAlike } from '../analysis/signers.ts'
import { denies } from '../decide.ts'
import { isDefaultDeny } from '../default-deny.ts'
import type { LoadOptions } from '../document/options.ts'
import type { Path } from '../document/shape.ts'
import { contradiction } from '../document/unmatchable.ts'
import { findFieldReads } from '../field-reads.ts'
import { mergeSelectors, NAMESPACE_NAME_LABEL } from '../selector.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../types.ts'
import { selectsByLabels } from '../url-hashes.ts'
import { addRefusal, type Found } from './match-notes.ts'

// Without an `api` login, only a policy's own webhook can select namespaces by their labels. Default
// deny and the check of rewrites have to know in other webhooks whether an image policy applies.

/** A message names at most this many clusters. */
const MAX_NAMES = 3

/** Refuses an image policy's namespace selector if another policy depends on it, and the functions cannot decide it. */
export function checkLabelSelector(
  policy: CompiledPolicy,
  all: readonly CompiledPolicy[],
  { clustersWithoutApi = [] }: LoadOptions,
  path: Path,
  found: Found,
): void {
  if (!isImagePolicy(policy) || !selectsByLabels(policy)) return
  const conflicts = all.flatMap((other) => {
    const effect = describeEffect(policy, other)
    if (effect === undefined || !mayShareNamespace(policy, other)) return []
    const clusters = clustersWithoutApi
      .filter(({ policies }) =>
        [policy, other].every((each) => policies?.includes(policyKey(each)) ?? true),
      )
      .map(({ name }) => name)
    return clusters.length > 0
      ? { effect, clusters, isEnforced: denies(policy) && denies(other) }
      : []
  })
  const first = conflicts.find(({ isEnforced }) => isEnforced) ?? conflicts[0]
  if (first === undefined) return
  const { effect, clusters, isEnforced } = first
  const message = `the functions cannot read the labels of namespaces in ${clusters.length > 1 ? 'the clusters' : 'cluster'} ${joinFirst(clusters, MAX_NAMES)}, so ${effect}: select the namespaces by ${NAMESPACE_NAME_LABEL}, or add the login api with \`countersign clusters add ${clusters.length > 1 ? 'NAME' : clusters[0]} --with api\``
  addRefusal(found, isEnforced, [...path, 'matchConstraints', 'namespaceSelector'], message)
}

function describeEffect(policy: CompiledPolicy, other: CompiledPolicy): string | undefined {
  if (isDefaultDeny(other)) {
    return namesSigner(policy) && !selectsAlike(policy, [other]) && mayShareImages(policy, other)
      ? `policy ${other.name} would deny the images of this policy, even signed ones`
      : undefined
  }
  return isRewrite(other) && (namesSigner(policy) || !matchesEveryImage(policy))
    ? `they cannot tell whether this policy verifies an image that MutatingPolicy ${policyKey(other)} rewrites`
    : undefined
}

function mayShareNamespace(policy: CompiledPolicy, other: CompiledPolicy): boolean {
  const [own, its] = [policy, other].map(
    ({ matchConstraints }) => matchConstraints.namespaceSelector,
  )
  return contradiction(mergeSelectors(own, its), other.namespace) === undefined
}

/** No rewrite takes an image out of such globs. */
function matchesEveryImage({ matchImageReferences: references }: CompiledPolicy): boolean {
  return references.length === 0 || references.some((each) => 'glob' in each && each.glob === '*')
}

const IMAGE_FIELDS = new Set(['image', 'reference'])

/**
 * True for a MutatingPolicy whose rewrites are checked, and that patches an image or makes one from
 * another. One that only adds a sidecar does neither.
 */
function isRewrite({ mutations = [], variables, allowsUnverified }: CompiledPolicy): boolean {
  if (mutations.length === 0 || allowsUnverified) return false
  const has = (test: (node: Node) => boolean) => {
    const isIn = (node: Node): boolean => test(node) || getChildren(node).some(isIn)
    return [...mutations, ...variables].some(({ expression }) => isIn(expression.ast))
  }
  const readsImage = mutations
    .flatMap(({ expression }) => findFieldReads(expression.ast, variables))
    .some(({ path, use }) => use === 'value' && IMAGE_FIELDS.has(path.at(-1) ?? ''))
  return (
    has((node) => /\/image(\/reference)?$/.test(getText(node) ?? '')) ||
    (readsImage && has((node) => listKeys(node).some((key) => IMAGE_FIELDS.has(key))))
  )
}

function listKeys(node: Node): string[] {
  if (node.k === 'struct') return node.fields.map(({ name }) => name)
  return node.k === 'map' ? node.entries.flatMap(({ key }) => getText(key) ?? []) : []
}
