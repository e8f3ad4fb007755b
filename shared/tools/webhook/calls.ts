import { compile } from '../../cel/compile/compile.ts'
import { NEWEST_MINOR } from '../../cel/compile/profiles.ts'
import { type Labels, matchesLabels, NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import type { CompiledPolicy, LabelSelector } from '../../policy/types.ts'
import { getAdmissionEnvironment, getPlanner } from '../apiserver/expressions/compile.ts'
import { groupsOf } from '../grouped.ts'
import type { Entry } from './entries.ts'
import { listEntries } from './generate.ts'
import type { WebhookCondition, WebhookOptions } from './types.ts'
import { matchesWorkload, PODS } from './workloads.ts'

/**
 * The most calls that a new Pod should cost. Image policies and ValidatingPolicies on trial and
 * under `Deny` stay near this, and each call takes an instance of a function.
 */
export const MAX_CALLS_PER_POD = 5

/** How many Pods are tried, in the namespaces and with the labels that most webhooks ask for. */
const MAX_SAMPLES = 20

/** Why a webhook is not shared with more policies. */
export type Cause = 'matchConditions' | 'timeout' | 'matchPolicy' | 'reinvocation' | 'settings'

/** A webhook that the API server calls for a new Pod. */
export interface Call {
  policies: CompiledPolicy[]
  cause: Cause
}

interface Sample {
  namespaceLabels: Labels
  labels: Labels
}

/**
 * The calls for the plain Pod that costs most. Webhooks for different namespaces are never called
 * together, so their number alone says nothing.
 */
export async function listPodCalls(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<Call[]> {
  const all = await listEntries(policies, options)
  const entries = all.filter(({ rules }) => matchesWorkload(rules, PODS, ['CREATE']))
  const webhooks = entries.map((entry) => ({ entry, tests: entry.conditions.map(toTest) }))
  const called = listSamples(entries).map((sample) =>
    webhooks.filter(
      ({ entry: { selectors }, tests }) =>
        matchesLabels(selectors.namespaceSelector ?? {}, sample.namespaceLabels) &&
        matchesLabels(selectors.objectSelector ?? {}, sample.labels) &&
        tests.every((holds) => holds(sample)),
    ),
  )
  const [most = []] = called.sort((a, b) => b.length - a.length)
  return most.map(({ entry }) => ({
    policies: entry.sources.map(({ base }) => base),
    cause: findCause(entry),
  }))
}

function findCause({ identity, sources: [source], timeoutSeconds, matchPolicy }: Entry): Cause {
  if (!('policy' in identity.of)) return 'settings'
  if (timeoutSeconds !== undefined) return 'timeout'
  if (matchPolicy === 'Exact') return 'matchPolicy'
  if (source?.base.isReinvoked) return 'reinvocation'
  return source?.base.matchConditions.length ? 'matchConditions' : 'settings'
}

/** A Pod in any namespace, and those that the selectors and conditions of most webhooks name. */
function listSamples(entries: readonly Entry[]): Sample[] {
  const inNamespace = (name: string) => ({ [NAMESPACE_NAME_LABEL]: name })
  const anywhere = inNamespace('any-namespace')
  const wanted = entries.flatMap(({ selectors, conditions }) => {
    const texts = conditions.flatMap(({ expression }) =>
      [...expression.matchAll(/['"]([a-z][-a-z\d]*)['"]/g)].map(([, name = '']) => name),
    )
    return [anywhere, ...[...new Set(texts)].map(inNamespace)].map((named) => ({
      namespaceLabels: { ...named, ...toLabels(selectors.namespaceSelector) },
      labels: toLabels(selectors.objectSelector),
    }))
  })
  const common = groupsOf(wanted, (each) => JSON.stringify(each)).sort(
    (a, b) => b.length - a.length,
  )
  return common.slice(0, MAX_SAMPLES).map(([first]) => first)
}

/** The labels that a selector requires. */
function toLabels({ matchLabels, matchExpressions = [] }: LabelSelector = {}): Labels {
  const required = matchExpressions
    .filter(({ operator }) => operator === 'In' || operator === 'Exists')
    .map(({ key, values: [value = ''] = [] }) => [key, value])
  return { ...Object.fromEntries(required), ...matchLabels }
}

/** A condition counts as met unless it is false for the sample, which lacks most fields. */
function toTest({ expression }: WebhookCondition): (sample: Sample) => boolean {
  const compiled = compile(expression, getAdmissionEnvironment(NEWEST_MINOR, 'check', false))
  const planned = compiled.ok ? getPlanner(NEWEST_MINOR)(compiled.checked) : undefined
  return (sample) => {
    const result = planned?.ok ? planned.program.evaluate(toVariables(sample)) : undefined
    return !(result?.kind === 'value' && result.value === false)
  }
}

function toVariables({ namespaceLabels, labels }: Sample) {
  const about = { name: 'web', namespace: namespaceLabels[NAMESPACE_NAME_LABEL] ?? '' }
  const spec = { containers: [{ name: 'web', image: 'web' }] }
  const object = { apiVersion: 'v1', kind: 'Pod', metadata: { ...about, labels }, spec }
  const request = {
    ...about,
    operation: 'CREATE',
    kind: { group: '', version: 'v1', kind: 'Pod' },
    resource: { group: '', version: 'v1', resource: 'pods' },
    userInfo: { username: 'anybody', groups: ['system:authenticated'] },
  }
  return { object, oldObject: null, request }
}
