import { type Diagnosis, fail, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { generateDefaultWebhooks } from '#cli/common/webhooks/setup.ts'
import type { Phase } from '#shared/admission/response.ts'
import { objectsAt } from '#shared/json/fields.ts'
import { parseJson } from '#shared/json.ts'
import { isShortName } from '#shared/policy/url-short-name.ts'
import { listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import {
  type Ask,
  findUndeployed,
  getDecidingPhase,
  listNamedPolicies,
  listShortUrls,
  type NamedPolicies,
  POLICIES_UNKNOWN,
  tryRoutes,
} from '#shared/tools/fleet/inspect/functions/routes.ts'
import { adviseUpdate } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { resolveTarget } from '#shared/tools/webhook/target.ts'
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

/** Checks that webhooks generated from the local files name only policies that are deployed. */
export async function checkNames(probe: Probe): Promise<Diagnosis> {
  const check = 'names'
  const unknown = await askForUndeployed(probe, await listLocalShortUrls(probe.target))
  if (unknown === undefined) return skip(check, POLICIES_UNKNOWN)
  if (unknown.length > 0) {
    return fail(
      check,
      'the functions do not know the short name of the local policies; webhooks generated from the local files would deny everything',
      'deploy first',
    )
  }
  const local = listNamedPolicies(probe.target.names).map((named) =>
    withLocalHashes(probe.target, named),
  )
  const lacking = await askForUndeployed(probe, await Promise.all(local))
  if (lacking === undefined) return skip(check, POLICIES_UNKNOWN)
  if (lacking.length === 0)
    return ok(check, 'the functions accept the webhooks of the local files: they can be applied')
  return fail(
    check,
    `not deployed: ${formatNames(lacking)}; webhooks generated from the local files would deny everything`,
    `deploy before you ${adviseUpdateOf(probe.target)}`,
  )
}

async function listLocalShortUrls({ config, cluster, policies, endpoints, token }: ProbeTarget) {
  const target = resolveTarget(cluster.webhooks ?? {}, endpoints, `/v1/${cluster.name}/${token}`)
  const deployment = { config, policies, hash: '' }
  const { configurations } = await generateDefaultWebhooks(deployment, cluster, { target })
  const urls = listUrls(objectsAt(parseJson(JSON.stringify(configurations))))
  return listShortUrls(urls).filter(({ phase }) => phase === 'validate')
}

/** Checks the cluster's applied webhooks against both the deployed and the local policies. */
export async function checkApplied(
  probe: Probe,
  applied: readonly AppliedWebhook[],
): Promise<Diagnosis> {
  const check = 'applied'
  const update = adviseUpdateOf(probe.target)
  const deciding = applied.filter(({ phase, scope }) => phase === getDecidingPhase(scope))
  const asWritten = deciding.map((each) => ({ ...each, names: each.written }))
  const lacking = await askForUndeployed(probe, asWritten)
  if (lacking?.some(isShortName)) {
    return fail(
      check,
      'the webhooks have a short name that the functions do not know, so they deny everything',
      `deploy the local files, then ${update}`,
    )
  }
  if (lacking !== undefined && lacking.length > 0) {
    return fail(
      check,
      `the webhooks name ${formatNames(lacking)}, which the functions do not have, so they deny everything`,
      probe.target.applied?.tool
        ? `deploy the missing policies, or remove them from your files and ${update}`
        : `deploy the missing policies, or ${update} without them`,
    )
  }
  const { policySet } = probe.target
  const isCurrent = ({ hashes }: NamedPolicies) => hashes?.startsWith(`${policySet}-`)
  if (!applied.every(isCurrent)) {
    return warn(
      check,
      'the webhooks were not generated from the local files; once those are deployed, the functions evaluate all policies for each webhook, with a warning',
      `${update}, before or after you deploy`,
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
  const asked = webhooks.filter((each) => each.scope === scope).map((each) => new Set(each.names))
  return names.filter((name) => !asked.some((each) => each.size === 0 || each.has(name)))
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
