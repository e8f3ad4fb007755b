import { CONTROLLERS } from '../../admission/workloads.ts'
import type { Node } from '../../cel/ast.ts'
import { findAllChains } from '../../cel/chains.ts'
import { exceptionsByCreator, mayTrustControllers } from '../../policy/controllers.ts'
import { hasNames } from '../../policy/match.ts'
import { selectsObjects } from '../../policy/update/affected.ts'
import { checksImages, mutates, type PolicySource } from './sources.ts'
import type { WebhookCondition, WebhookPhase } from './types.ts'
import { matchesWorkload, PODS, type Workload } from './workloads.ts'

/** The name of the match condition that skips workloads owned by a controller. */
export const NOT_OWNED = 'countersign.dev/not-owned'

/** The workloads that no MutatingPolicy changes while a controller owns them. */
const NEVER_MUTATED = ['replicasets', 'replicationcontrollers']

/** CEL: an owner of the object is its controller. */
export const HAS_CONTROLLER =
  'object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))'

/**
 * The match condition that skips owned workloads on which these policies have no effect, so that
 * rollouts do not wait for the functions. Mutate never pins an owned workload, and validate skips
 * it if the policy checks its Pods. A ValidatingPolicy is evaluated for owned workloads too, as in
 * Kyverno, and so is a MutatingPolicy, except for `NEVER_MUTATED`. Undefined if no workload can be
 * skipped.
 */
export function ownedCondition(
  sources: readonly PolicySource[],
  phase: WebhookPhase,
): WebhookCondition | undefined {
  if (!sources.every((each) => checksImages(each) || mutates(each))) return undefined
  const byCreator =
    phase === 'mutate' ? [] : sources.flatMap(({ base }) => exceptionsByCreator(base))
  return notOwned(
    CONTROLLERS.filter((workload) => {
      const about = sources.filter(({ base, variants }) =>
        [base, ...variants].some((form) =>
          matchesWorkload(form.matchConstraints.resourceRules, workload),
        ),
      )
      if (about.some(mutates) && !NEVER_MUTATED.includes(workload.resource)) return false
      return about.length > 0 && (phase === 'mutate' || about.every(alsoMatchesPods))
    }),
    [...new Set(byCreator.flatMap(({ onlyIn }) => onlyIn ?? []))].sort(),
  )
}

/** The condition that leaves out these workloads where a controller owns them, but not in `keptIn`. */
export function notOwned(
  workloads: readonly Workload[],
  keptIn: readonly string[] = [],
): WebhookCondition | undefined {
  if (workloads.length === 0) return undefined
  const listed = workloads.map(({ group, resource }) => `'${group}/${resource}'`).join(', ')
  const isOther = `!(request.resource.group + '/' + request.resource.resource in [${listed}])`
  const isKept = keptIn.length > 0 ? ` || request.namespace in ${JSON.stringify(keptIn)}` : ''
  return {
    name: NOT_OWNED,
    expression: `${isOther} || object == null || request.?subResource.orValue('') != '' || !${HAS_CONTROLLER}${isKept}`,
  }
}

/** What a condition of `notOwned` was made of; undefined for any other expression. */
export function parseNotOwned({
  expression,
}: WebhookCondition): { workloads: Workload[]; keptIn: string[] } | undefined {
  const workloads = CONTROLLERS.filter(({ group, resource }) =>
    expression.includes(`'${group}/${resource}'`),
  )
  const keptIn = expression.match(/(?<=")[a-z0-9-]+(?=")/g) ?? []
  return notOwned(workloads, keptIn)?.expression === expression ? { workloads, keptIn } : undefined
}

/**
 * True if the document alone proves that a policy matching a workload also matches its Pods.
 * Otherwise the function determines that at request time, as it does in the namespace of an
 * exception that asks who has created an object.
 */
function alsoMatchesPods({ base, variants }: PolicySource): boolean {
  const { resourceRules, excludeResourceRules } = base.matchConstraints
  const unnamed = resourceRules.filter((rule) => !hasNames(rule))
  return (
    matchesWorkload(unnamed, PODS, ['CREATE']) &&
    !matchesWorkload(excludeResourceRules, PODS, ['CREATE']) &&
    !selectsObjects(base) &&
    !mayTrustControllers(base) &&
    exceptionsByCreator(base).every(({ onlyIn }) => onlyIn !== undefined) &&
    base.matchConditions.every(({ expression }) =>
      holdsForPods(expression.ast, variants.length > 0),
    )
  )
}

const SHARED = ['request.namespace.', 'object.metadata.namespace.']
/** Autogen rewrites these paths to the Pod template. */
const FROM_TEMPLATE = ['object.spec.', 'object.metadata.labels.', 'object.metadata.annotations.']

/** True for a condition that reads only what a workload and its Pods have in common, or holds on every creation. */
function holdsForPods(ast: Node, isGenerated: boolean): boolean {
  if (holdsOnCreation(ast)) return true
  const common = isGenerated ? [...SHARED, ...FROM_TEMPLATE] : SHARED
  return ['object', 'oldObject', 'request', 'authorizer']
    .flatMap((root) => findAllChains(ast, root))
    .map(({ root, steps }) => `${[root, ...steps.map(({ key }) => key)].join('.')}.`)
    .every((path) => common.some((start) => path.startsWith(start)))
}

/** `oldObject == null || …` */
function holdsOnCreation(node: Node): boolean {
  if (node.k !== 'call') return false
  if (node.fn === '_||_') return node.args.some(holdsOnCreation)
  return (
    node.fn === '_==_' &&
    node.args.some((arg) => arg.k === 'ident' && arg.name === 'oldObject') &&
    node.args.some((arg) => arg.k === 'const' && 'null' in arg.value)
  )
}
