import { CEL_MAX_EXPRESSION_CHARS } from '../../../../limits/cel.ts'
import { NOT_PASSING } from '../../../apiserver/verified-list.ts'
import type { WebhookCondition } from '../../types.ts'
import { askList, findAskedHash, ONLY_REMOVES_FINALIZERS, VERBS } from '../conditions.ts'
import { CURRENT_NAME, MAX_LISTED_ITEMS } from '../names.ts'
import { estimateCost } from './cost.ts'
import type { CopiedPolicy } from './policy.ts'
import { ACTION, OWNED_WORKLOADS } from './requests.ts'
import { estimateCountingCost, limitItems } from './size.ts'
import { and, bind, isOneOf, or, quote, TRUE } from './text.ts'

export { NOT_PASSING }

/** CEL for the request's object, which is `oldObject` in a deletion. */
const WHOLE = "request.operation == 'DELETE' ? oldObject : object"

const OWNERS = 'whole.metadata.?ownerReferences.orValue([])'

/**
 * CEL that is true for a Pod, ReplicaSet or Job that a controller owns. Mirror Pods are excluded
 * although their node owns them, because the functions admit them without evaluating a policy.
 */
export const IS_OWNED = and(
  isOneOf(
    "request.resource.group + '/' + request.resource.resource",
    OWNED_WORKLOADS.map(({ group, resource }) => `${group}/${resource}`),
  ),
  "(request.?subResource.orValue('') == '')",
  bind(
    'whole',
    WHOLE,
    [
      `size(${OWNERS}) <= ${MAX_LISTED_ITEMS}`,
      `${OWNERS}.exists(owner, owner.?controller.orValue(false))`,
      "!whole.metadata.?annotations[?'kubernetes.io/config.mirror'].hasValue()",
    ].join(' && '),
  ),
)

/** The functions admit these updates under every ValidatingPolicy. */
const IS_EXCUSED = `(request.operation == 'UPDATE' && (object == oldObject || ${ONLY_REMOVES_FINALIZERS}))`

/**
 * The CEL cost that the copied policies may use. An expression's limit is 1,000,000, of which the
 * authorizer check takes 350,000. The rest is for `IS_OWNED` and `IS_EXCUSED`.
 */
const POLICIES_COST = 600_000

/** An object with more items goes to the functions, so that the condition takes milliseconds. */
const MAX_ITEMS = 2000

/** The most items that an object may have for these policies to stay within the cost limit. */
export function findMaxItems(policies: readonly CopiedPolicy[]): number {
  let [fitting, exceeding] = [0, MAX_ITEMS + 1]
  while (exceeding - fitting > 1) {
    const items = Math.floor((fitting + exceeding) / 2)
    if (fitsCost(policies, items)) fitting = items
    else exceeding = items
  }
  return fitting
}

export function fitsCost(policies: readonly CopiedPolicy[], items: number): boolean {
  const costs = policies.map(({ verdicts }) =>
    Math.max(0, ...verdicts.map(({ ast }) => estimateCost(ast, items))),
  )
  const counting = items * estimateCountingCost(policies.flatMap(({ reads }) => reads))
  return costs.reduce((sum, cost) => sum + cost, counting) <= POLICIES_COST
}

/** The characters that the copied policies may use. The rest is for the condition's fixed parts. */
export const POLICIES_CHARS = CEL_MAX_EXPRESSION_CHARS - 10_000

export function countChars(policies: readonly CopiedPolicy[]): number {
  const reads = policies.flatMap((policy) => policy.reads)
  return formatPasses(policies, limitItems(reads, MAX_ITEMS)).length
}

/** CEL that is true if an owned object is small enough for these policies to be evaluated. */
export function formatFits(policies: readonly CopiedPolicy[]): string {
  const reads = policies.flatMap((policy) => policy.reads)
  return limitItems(reads, findMaxItems(policies))
}

/** CEL that is true if the functions would admit an owned object under these policies. */
export function formatPasses(policies: readonly CopiedPolicy[], fits = TRUE): string {
  const fixed = policies.flatMap((policy) => policy.fixed)
  const verdicts = policies.flatMap((policy) => policy.verdicts.map(({ text }) => text))
  return or(IS_EXCUSED, bind('action', ACTION, and(...fixed, fits, ...verdicts)))
}

/**
 * Returns the start of the condition. Whatever follows it, the webhook is skipped only for owned
 * objects, and only while the verified list has the entry `CURRENT_NAME`.
 */
function formatStart(hash: string): string {
  const verb = `request.operation == 'CREATE' ? ${VERBS.hour} : ${VERBS.pinned}`
  return `!(${IS_OWNED} && ${askList(hash, quote(CURRENT_NAME), verb)}) ? true : `
}

/** An Event cuts a message at about 1,000 characters, and the advice has to fit in before that. */
const MAX_NAMES_CHARS = 400

/**
 * Returns a CEL comment with advice. If the condition ends in an error, the API server quotes it in
 * its message, so the user reads this comment first.
 */
function formatComment(keys: readonly string[]): string {
  const shown = keys.filter(
    (_, at) => at === 0 || keys.slice(0, at + 1).join(', ').length <= MAX_NAMES_CHARS,
  )
  const more = shown.length < keys.length ? ` and ${keys.length - shown.length} more` : ''
  const kind = keys.length === 1 ? 'ValidatingPolicy' : 'ValidatingPolicies'
  return [
    `// Countersign evaluates the ${kind} ${shown.join(', ')}${more} here.`,
    'An error usually means that the object lacks a field that a policy reads.',
    "To get the policy's name and message, send the object without its ownerReferences, with kubectl create --dry-run=server.",
    'Then correct the object, or read the field with .? in the policy, and deploy and sync.\n',
  ].join(' ')
}

/** The match condition that skips an owned object if the functions would admit it. */
export function notPassingCondition(
  hash: string,
  policies: readonly CopiedPolicy[],
): WebhookCondition {
  const passes = formatPasses(policies, formatFits(policies))
  const keys = policies.filter(({ verdicts }) => verdicts.length > 0).map(({ key }) => key)
  const comment = keys.length > 0 ? formatComment(keys) : ''
  return { name: NOT_PASSING, expression: `${comment}${formatStart(hash)}!${passes}` }
}

export function findNotPassing({
  matchConditions = [],
}: {
  matchConditions?: readonly WebhookCondition[]
}): WebhookCondition | undefined {
  return matchConditions.find(({ name }) => name === NOT_PASSING)
}

/** The hash of the list that a generated condition asks for. Undefined for any other condition. */
export function findPassingHash({ expression }: WebhookCondition): string | undefined {
  const code = expression.replace(/^\/\/[^\r\n]*\n/, '')
  const hash = findAskedHash(code)
  return hash !== undefined && code.startsWith(formatStart(hash)) ? hash : undefined
}
