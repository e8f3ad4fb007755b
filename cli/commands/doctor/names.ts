import { AUDIT_NOT_LOADED } from '#functions/middleware/review.ts'
import { createTestPod } from './pods.ts'
import { type Probe, review, truncate } from './reviews.ts'
import {
  type AppliedWebhook,
  type Diagnosis,
  fail,
  type NamedPolicies,
  ok,
  skip,
  warn,
} from './types.ts'

const SCOPES = ['ivpol', 'nivpol'] as const
/** Policy names per request: at 253 characters each, the URL stays within gateway limits. */
const NAMES_AT_ONCE = 16
const POLICIES_UNKNOWN = 'the validate function did not report its policies'

/** Checks that webhooks generated from the local files name only policies that are deployed. */
export async function checkNames(probe: Probe): Promise<Diagnosis> {
  const check = 'names'
  const lacking = await findUndeployed(probe, listLocalPolicies(probe))
  if (lacking === undefined) return skip(check, POLICIES_UNKNOWN)
  if (lacking.length === 0) {
    return ok(check, 'all local policies are deployed: their webhooks can be applied')
  }
  return fail(
    check,
    `not deployed: ${formatNames(lacking)}; webhooks generated from the local files would deny everything`,
    'deploy before you apply `countersign webhooks`; for a rename, deploy both names first',
  )
}

/** Checks the cluster's applied webhooks against both the deployed and the local policies. */
export async function checkApplied(
  probe: Probe,
  applied: readonly AppliedWebhook[],
): Promise<Diagnosis> {
  const check = 'applied'
  const validating = applied.filter(({ phase }) => phase === 'validate')
  const lacking = await findUndeployed(probe, validating)
  if (lacking !== undefined && lacking.length > 0) {
    return fail(
      check,
      `the webhooks name ${formatNames(lacking)}, which the functions do not have, so they deny everything`,
      'deploy the missing policies, or apply `countersign webhooks` without them',
    )
  }
  const removed = applied.flatMap(({ scope, names }) =>
    names.filter((name) => !probe.target.names[scope].has(name)),
  )
  if (removed.length > 0) {
    return fail(
      check,
      `the webhooks name ${formatNames(removed)}, which the local files do not have`,
      'apply `countersign webhooks` before you deploy; for a rename, deploy both names first',
    )
  }
  if (lacking === undefined) return skip(check, POLICIES_UNKNOWN)
  const uncovered = listLocalPolicies(probe).flatMap((named) => findUncovered(named, validating))
  if (uncovered.length === 0) return ok(check, 'the webhooks name all local policies')
  return warn(
    check,
    `no validating webhook covers ${formatNames(uncovered)}`,
    'deploy, then apply `countersign webhooks`',
  )
}

function listLocalPolicies({ target }: Probe): NamedPolicies[] {
  return SCOPES.map((scope) => ({ scope, names: [...target.names[scope]] }))
}

/** The names that no webhook covers. A URL without names covers all policies of its scope. */
function findUncovered(
  { scope, names }: NamedPolicies,
  webhooks: readonly NamedPolicies[],
): string[] {
  const asked = webhooks.filter((each) => each.scope === scope).map((each) => each.names)
  return names.filter((name) => !asked.some((each) => each.length === 0 || each.includes(name)))
}

/**
 * The policy names that the validate function lacks, or undefined if that cannot be determined. The
 * function only signals that some name is missing, so failing groups are bisected.
 */
async function findUndeployed(
  probe: Probe,
  groups: readonly NamedPolicies[],
): Promise<string[] | undefined> {
  const lacking: string[] = []
  const open = groups.filter(({ names }) => names.length > 0)
  for (const { scope, names } of open) {
    const isFine = names.length <= NAMES_AT_ONCE && (await hasAll(probe, { scope, names }))
    if (isFine === undefined) return undefined
    if (isFine) continue
    const half = names.length >> 1
    if (half === 0) lacking.push(...names)
    else open.push({ scope, names: names.slice(0, half) }, { scope, names: names.slice(half) })
  }
  return lacking
}

async function hasAll(probe: Probe, named: NamedPolicies): Promise<boolean | undefined> {
  // Without an image, so that no registry is asked.
  const pod = createTestPod()
  const reviewed = await review(probe, 'validate', pod, named)
  if (reviewed.status === 'unusable') return undefined
  const { auditAnnotations, status } = reviewed.response
  if (auditAnnotations[AUDIT_NOT_LOADED] !== undefined) return false
  return Number(status?.code ?? 0) >= 429 ? undefined : true
}

/** Names in quotes, sorted, and cut short if they are many. */
export function formatNames(names: readonly string[]): string {
  const each = [...new Set(names)].sort().map((name) => JSON.stringify(name))
  return truncate(each.join(', '))
}
