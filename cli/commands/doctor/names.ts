import { type Diagnosis, fail, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import type { Phase } from '#shared/admission/response.ts'
import { AUDIT_NOT_LOADED } from '#shared/policy/decide.ts'
import {
  type Ask,
  findUndeployed,
  getDecidingPhase,
  listNamedPolicies,
  type NamedPolicies,
  POLICIES_UNKNOWN,
  tryRoutes,
} from '#shared/tools/fleet/inspect/functions/routes.ts'
import { adviseUpdate } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { createTestPod } from './pods.ts'
import { excerpt, type Probe } from './probe.ts'
import { review, withLocalHashes } from './reviews.ts'
import type { AppliedWebhook, ProbeTarget } from './types.ts'

/** Checks that the paths of a function's ValidatingPolicies or MutatingPolicies reach it. Silent without any. */
export async function checkRoutes(probe: Probe, phase: Phase): Promise<Diagnosis[]> {
  const own = listNamedPolicies(probe.target.names).filter(
    ({ scope }) => getDecidingPhase(scope) === phase,
  )
  const diagnoses: Diagnosis[] = []
  for await (const { route, problem } of tryRoutes(own, createAsk(probe)))
    diagnoses.push(
      problem
        ? fail('routes', problem.message, problem.fix ?? '')
        : ok('routes', `${route} is served`),
    )
  return diagnoses
}

/** Checks that the functions accept a URL with hashes. Reports only if they do not. */
export async function checkUrlHashes(probe: Probe): Promise<Diagnosis[]> {
  if (!probe.target.hasUrlHashes) return []
  const unnamed = await withLocalHashes(probe.target, { scope: 'ivpol', names: [] })
  const response = await createAsk(probe)('validate', unnamed)
  if (typeof response === 'string' || response.auditAnnotations[AUDIT_NOT_LOADED] === undefined)
    return []
  return [
    fail(
      'stale webhooks',
      'the functions are from a version without staleWebhooks, and would deny every webhook generated from the local files',
      'build and deploy before you apply the webhooks',
    ),
  ]
}

/** Checks that webhooks generated from the local files name only policies that are deployed. */
export async function checkNames(probe: Probe): Promise<Diagnosis> {
  const check = 'names'
  const local = listNamedPolicies(probe.target.names).map((named) =>
    withLocalHashes(probe.target, named),
  )
  const lacking = await askForUndeployed(probe, await Promise.all(local))
  if (lacking === undefined) return skip(check, POLICIES_UNKNOWN)
  if (lacking.length === 0) {
    return probe.target.hasUrlHashes
      ? ok(check, 'the functions accept the webhooks of the local files: they can be applied')
      : ok(check, 'all local policies are deployed: their webhooks can be applied')
  }
  return fail(
    check,
    `not deployed: ${formatNames(lacking)}; webhooks generated from the local files would deny everything`,
    `deploy before you ${adviseUpdateOf(probe.target)}; for a rename, deploy both names first`,
  )
}

/** Checks the cluster's applied webhooks against both the deployed and the local policies. */
export async function checkApplied(
  probe: Probe,
  applied: readonly AppliedWebhook[],
): Promise<Diagnosis> {
  const check = 'applied'
  const update = adviseUpdateOf(probe.target)
  const deciding = applied.filter(({ phase, scope }) => phase === getDecidingPhase(scope))
  const lacking = await askForUndeployed(probe, deciding)
  if (lacking !== undefined && lacking.length > 0) {
    return fail(
      check,
      `the webhooks name ${formatNames(lacking)}, which the functions do not have, so they deny everything`,
      probe.target.applied?.tool
        ? `deploy the missing policies, or remove them from your files and ${update}`
        : `deploy the missing policies, or ${update} without them`,
    )
  }
  const { hasUrlHashes, policySet } = probe.target
  const isCurrent = ({ hashes }: NamedPolicies) => hashes?.startsWith(`${policySet}-`)
  if (hasUrlHashes && !applied.every(isCurrent)) {
    return warn(
      check,
      'the webhooks were not generated from the local files; once those are deployed, the functions evaluate all policies for each webhook, with a warning',
      `${update}, before or after you deploy`,
    )
  }
  const removed = applied.flatMap(({ scope, names }) =>
    names.filter((name) => !probe.target.names[scope].has(name)),
  )
  if (removed.length > 0) {
    return fail(
      check,
      `the webhooks name ${formatNames(removed)}, which the local files do not have`,
      `${update} before you deploy; for a rename, deploy both names first`,
    )
  }
  if (lacking === undefined) return skip(check, POLICIES_UNKNOWN)
  const uncovered = listNamedPolicies(probe.target.names).flatMap((named) =>
    findUncovered(named, deciding),
  )
  if (uncovered.length === 0) return ok(check, 'the webhooks name all local policies')
  const { mpol, nmpol } = probe.target.names
  const kind = uncovered.some((name) => mpol.has(name) || nmpol.has(name)) ? '' : 'validating '
  return warn(check, `no ${kind}webhook covers ${formatNames(uncovered)}`, `deploy, then ${update}`)
}

/** Says, as an imperative, how the probed cluster gets the webhooks of the local files. */
export function adviseUpdateOf({ cluster, applied }: ProbeTarget): string {
  return adviseUpdate({ ...cluster, tool: applied?.tool })
}

/** The names that no webhook covers. A URL without names covers all policies of its scope. */
function findUncovered(
  { scope, names }: NamedPolicies,
  webhooks: readonly NamedPolicies[],
): string[] {
  const asked = webhooks.filter((each) => each.scope === scope).map((each) => each.names)
  return names.filter((name) => !asked.some((each) => each.length === 0 || each.includes(name)))
}

/** The names for which the functions deny. Those that evaluate a stale webhook deny for none. */
async function askForUndeployed(probe: Probe, groups: readonly NamedPolicies[]) {
  const { lacking, isEvaluated } = await findUndeployed(groups, createAsk(probe))
  return lacking && isEvaluated ? [] : lacking
}

function createAsk(probe: Probe): Ask {
  return async (phase, named) => {
    if (phase === 'mutate' && probe.isMutateUnreachable) return 'mutate is unreachable'
    const reviewed = await review(probe, phase, createTestPod(), named)
    return reviewed.status === 'answered' ? reviewed.response : reviewed.reason
  }
}

/** Names in quotes, sorted, and cut short if they are many. */
export function formatNames(names: readonly string[]): string {
  const each = [...new Set(names)].sort().map((name) => JSON.stringify(name))
  return excerpt(each.join(', '))
}
