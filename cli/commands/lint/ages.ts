import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Node } from '#shared/cel/ast.ts'
import { parseDuration } from '#shared/cel/library/time.ts'
import { SECOND } from '#shared/cel/time-text.ts'
import { getChildren } from '#shared/cel/tree.ts'
import { Duration } from '#shared/cel/values.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { listSome } from '#shared/listing.ts'
import { resolveVariable } from '#shared/policy/analysis/lookups.ts'
import { COMPARISONS, findTimeUses, negate, type TimeSum } from '#shared/policy/analysis/time.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '#shared/policy/types.ts'
import { selectPolicies } from '#shared/tools/webhook/cluster-options.ts'
import type { Finding } from './finding.ts'

/** Warns of a policy whose limit on an age ends before an entry of the verified list would. */
export function warnOfShortAges(deployment: Deployment): Finding[] {
  const written = deployment.policies.filter((each) => isImagePolicy(each) && !each.autogen)
  return written.flatMap((policy) => {
    const hours = Math.min(...listMaxAges(policy))
    const clusters = deployment.config.clusters.filter(
      (cluster) =>
        cluster.replacements &&
        cluster.replacements.validHours >= hours &&
        selectPolicies(deployment, cluster, nodeHash).includes(policy),
    )
    if (clusters.length === 0) return []
    const where = `${clusters.length === 1 ? 'cluster' : 'the clusters'} ${listSome(clusters.map(({ name }) => name))}`
    const message = `policy ${policyKey(policy)} allows an age of ${Number(hours.toFixed(2))}h, and replacements.validHours is no shorter in ${where}. No scan is young enough to stay on the verified list, so its workloads would not come back in an outage`
    const fix =
      'Allow an age of more than validHours plus the time between two scans, or lower validHours'
    return { path: `${policy.source}:1`, message, fix }
  })
}

/** The upper limits that the validations set on the time since some date, in hours. */
function listMaxAges(policy: CompiledPolicy): number[] {
  const uses = findTimeUses(policy)
  if (!uses?.size) return []
  const ages: number[] = []
  const seen = new Set<Node>()
  const visit = (given: Node, isNegated: boolean): void => {
    const node = resolveVariable(given, policy) ?? given
    if (seen.has(node)) return
    seen.add(node)
    const fn = node.k === 'call' ? node.fn : ''
    // The items that a list collects are those that fail, as in `size(list.filter(…)) == 0`.
    const isEmptyTest = fn === '_==_' && getChildren(node).some(isNothing)
    for (const child of getChildren(node)) visit(child, isNegated !== (fn === '!_' || isEmptyTest))
    const sides = node.k === 'call' && COMPARISONS.includes(fn) && uses.get(node)
    if (!sides) return
    const [small, large] = fn.includes('<') === isNegated ? [sides[1], sides[0]] : sides
    if (small.sign - large.sign !== 1) return
    const parts = [...large.terms, ...negate(small).terms].flatMap((each) => toHours(each, policy))
    const hours = parts.reduce((sum: number, each) => sum + (each ?? 0), 0)
    // One part is the date. A second unknown one may be a duration of any length.
    if (hours > 0 && parts.filter((each) => each === undefined).length === 1) ages.push(hours)
  }
  for (const { expression } of policy.validations) visit(expression.ast, false)
  return ages
}

function isNothing(node: Node): boolean {
  if (node.k === 'list') return node.elements.length === 0
  return node.k === 'const' && 'int' in node.value && node.value.int === '0'
}

/** The parts of a sum, in hours. A part that is no literal duration is undefined. */
function toHours(
  { node: given, isSubtracted }: TimeSum['terms'][number],
  policy: CompiledPolicy,
): (number | undefined)[] {
  const node = resolveVariable(given, policy)
  if (node?.k !== 'call') return [undefined]
  const { fn, args } = node
  if (fn === '_+_' || fn === '_-_')
    return args.flatMap((each, at) =>
      toHours({ node: each, isSubtracted: isSubtracted !== (fn === '_-_' && at === 1) }, policy),
    )
  const text = fn === 'duration' ? resolveVariable(args[0], policy) : undefined
  const value = text?.k === 'const' && 'string' in text.value && parseDuration(text.value.string)
  if (!(value instanceof Duration)) return [undefined]
  return [Number(value.ns / SECOND) / (isSubtracted ? -3600 : 3600)]
}
