import type { Exemption, PartialExemption } from '../policy/exemption.ts'
import { matchConditions, selectsNamespace } from '../policy/match-conditions.ts'
import { hasDigestExceptions } from '../policy/may-pin.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { isImagePolicy } from '../policy/types.ts'
import type { Exemptions } from './exemptions.ts'
import { errorFinding, type Finding, finding } from './finding.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import { type Lookups, withLookups } from './host-calls/lookups.ts'
import { learnNamespace } from './host-calls/namespace.ts'
import type { EngineRun } from './instance.ts'

/** The policies left to evaluate, and the findings of those that need no evaluation. */
export interface Applied {
  policies: readonly PreparedPolicy[]
  exemptions: Exemptions
  findings: readonly Finding[]
}

/** A call of a webhook, with the answers that it has got so far. */
export interface CachedRun extends EngineRun {
  callCache: CallCache
}

/**
 * Applies match conditions and exceptions to the selected policies, reading the request's namespace
 * from the cluster when one of them needs it. The conditions' lookups go through `callCache`, if
 * there is one.
 */
export async function applyPolicies(
  selected: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun & { callCache?: CallCache },
): Promise<Applied> {
  const { call, instance, resolver } = run
  await learnNamespace(selected, view, resolver, 'match')
  const applied = await withLookups(run, (lookups) =>
    applyConditions(selected, view, {
      now: instance.options.now,
      enabled: call.exceptions,
      lookups,
    }),
  )
  await learnNamespace(applied.policies, view, resolver, 'evaluation')
  return applied
}

/** The policies whose conditions hold, with those that an exception skips. */
export function listMatched({ policies, findings }: Applied): PreparedPolicy[] {
  return [...policies, ...findings.flatMap(({ exempt, prepared }) => (exempt ? prepared : []))]
}

export function mergeApplied(all: readonly Applied[]): Applied {
  return {
    policies: all.flatMap(({ policies }) => policies),
    exemptions: new Map(all.flatMap(({ exemptions }) => [...exemptions])),
    findings: all.flatMap(({ findings }) => findings),
  }
}

/** An exception can depend on a digest that it names, and on whose digest it is. */
export async function applyAgain(
  matched: Applied,
  view: RequestView,
  run: CachedRun,
): Promise<Applied> {
  const excepted = listMatched(matched).filter(({ policy }) => hasDigestExceptions(policy))
  if (excepted.length === 0 || !view.request.addedDigests?.length) return matched
  const others = {
    ...matched,
    policies: matched.policies.filter((each) => !excepted.includes(each)),
    findings: matched.findings.filter(({ prepared }) => !excepted.includes(prepared)),
    exemptions: new Map([...matched.exemptions].filter(([each]) => !excepted.includes(each))),
  }
  return mergeApplied([others, await applyPolicies(excepted, view, run)])
}

interface ConditionOptions {
  /** Epoch milliseconds. */
  now: () => number
  /** The names of the cluster's exceptions; all when absent. */
  enabled: ReadonlySet<string> | undefined
  lookups: Lookups
}

/**
 * Evaluates match conditions and exceptions. Unmatched policies are dropped; a policy whose
 * conditions fail, or that an exception covers entirely, gets its finding at once.
 */
export function applyConditions(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  { now, enabled, lookups }: ConditionOptions,
): Applied {
  const applied: PreparedPolicy[] = []
  const exemptions = new Map<PreparedPolicy, PartialExemption>()
  const findings: Finding[] = []
  for (const prepared of policies) {
    const { exceptions, policy } = prepared
    // The exceptions of a ValidatingPolicy come before its match conditions.
    const isEarly = exceptions && !isImagePolicy(policy) && !selectsNamespace(prepared, view)
    const early = isEarly ? exceptions.about(view, now(), enabled) : undefined
    const settled = early && exemptFinding(prepared, early)
    if (settled !== undefined) {
      findings.push(settled)
      continue
    }
    const values = early?.status === 'partial' ? early : undefined
    const result = matchConditions(prepared, view, lookups(policy), values)
    if (result.status === 'matched') {
      const exemption = early ?? exceptions?.about(view, now(), enabled)
      const found = exemption && exemptFinding(prepared, exemption)
      if (found !== undefined) findings.push(found)
      else applied.push(prepared)
      if (exemption?.status === 'partial') exemptions.set(prepared, exemption)
    } else if (result.status === 'error') findings.push(errorFinding(prepared, result))
    else if (result.status === 'failed-open') {
      findings.push({
        ...finding(prepared, 'pass', result.message),
        fault: result.fault,
        failedOpen: true,
      })
    }
  }
  return { policies: applied, exemptions, findings }
}

function exemptFinding(prepared: PreparedPolicy, exemption: Exemption): Finding | undefined {
  if (exemption.status === 'error') return errorFinding(prepared, exemption)
  if (exemption.status !== 'skipped') return undefined
  const { result, message, exceptions } = exemption
  return { ...finding(prepared, result, message), exceptions, exempt: true }
}
