import { POD_TYPE } from '../../admission/pod-type.ts'
import { type Labels, NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import type { CompiledPolicy, LabelSelector } from '../../policy/types.ts'
import { compileConditionTest } from '../apiserver/expressions/compile.ts'
import { groupsOf } from '../grouped.ts'
import type { Entry } from './entries.ts'
import { listEntries } from './generate.ts'
import { matchesSelectors } from './selectors.ts'
import { checksImages, mutates } from './sources.ts'
import type { WebhookOptions } from './types.ts'
import { matchesWorkload, PODS } from './workloads.ts'

/** The most calls that a new Pod should cost. Each call takes an instance of a function. */
export const MAX_CALLS_PER_POD = 5

/** The number of sample Pods for which calls are counted. */
const MAX_SAMPLES = 20

/** Why a webhook is not shared with more policies. */
export type SplitCause =
  | 'matchConditions'
  | 'imageConditions'
  | 'mutatingConditions'
  | 'evidence'
  | 'timeout'
  | 'matchPolicy'
  | 'reinvocation'
  | 'settings'

/** A webhook that the API server calls for a new Pod. */
export interface Call {
  policies: CompiledPolicy[]
  cause: SplitCause
}

interface Sample {
  namespaceLabels: Labels
  labels: Labels
}

/**
 * Returns the webhook calls for the sample Pod that causes the most. Counting all webhooks would
 * overstate the cost, because those for different namespaces are never called for the same Pod.
 * The webhook of the blocks, and those that the verified list needs beside denying policies, are left out,
 * since no edit saves them.
 */
export async function listPodCalls(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<Call[]> {
  const all = await listEntries(policies, options)
  const entries = all.filter(
    ({ rules, isApartForList, sources }) =>
      !isApartForList &&
      !sources.every(({ base }) => base.isBlock) &&
      matchesWorkload(rules, PODS, ['CREATE']),
  )
  const webhooks = entries.map((entry) => ({
    entry,
    tests: entry.conditions.map(({ expression }) => compileConditionTest(expression)),
  }))
  const called = listSamples(entries).map((sample) =>
    webhooks.filter(
      ({ entry: { selectors }, tests }) =>
        matchesSelectors(selectors, sample.namespaceLabels, sample.labels) &&
        tests.every((holds) => holds?.(toVariables(sample))),
    ),
  )
  const [most = []] = called.sort((a, b) => b.length - a.length)
  return most.map(({ entry }) => ({
    policies: entry.sources.map(({ base }) => base),
    cause: findCause(entry),
  }))
}

function findCause({
  identity,
  sources: [source],
  timeoutSeconds,
  matchPolicy,
  conditions,
  isApartForEvidence,
}: Entry): SplitCause {
  if (!('policy' in identity.of) && conditions.length === 0) return 'settings'
  if (isApartForEvidence) return 'evidence'
  if (timeoutSeconds !== undefined) return 'timeout'
  if (matchPolicy === 'Exact') return 'matchPolicy'
  if (source?.base.isReinvoked) return 'reinvocation'
  if (!source?.base.matchConditions.length) return 'settings'
  if (mutates(source)) return 'mutatingConditions'
  return checksImages(source) ? 'imageConditions' : 'matchConditions'
}

/**
 * Makes up Pods in the namespaces that the webhooks' selectors and conditions name most often. Each
 * Pod has the labels that one webhook requires, plus those of the other webhooks unless they
 * conflict.
 */
function listSamples(entries: readonly Entry[]): Sample[] {
  const selectors = entries.map((each) => each.selectors)
  const unite = (some: (LabelSelector | undefined)[]) => Object.assign({}, ...some.map(toLabels))
  const ofNamespaces = unite(selectors.map((each) => each.namespaceSelector))
  const ofObjects = unite(selectors.map((each) => each.objectSelector))
  const wanted = entries.flatMap((entry) =>
    listNamespaces(entry).map((name) => ({
      namespaceLabels: {
        ...ofNamespaces,
        ...toLabels(entry.selectors.namespaceSelector),
        [NAMESPACE_NAME_LABEL]: name,
      },
      labels: { ...ofObjects, ...toLabels(entry.selectors.objectSelector) },
    })),
  )
  const common = groupsOf(wanted, (each) => JSON.stringify(each)).sort(
    (a, b) => b.length - a.length,
  )
  return common.slice(0, MAX_SAMPLES).map(([first]) => first)
}

/** Guesses a webhook's namespaces: any quoted string in its selector or conditions may be one. */
function listNamespaces({ selectors, conditions }: Entry): string[] {
  const texts = [
    JSON.stringify(selectors.namespaceSelector ?? {}),
    ...conditions.map((each) => each.expression),
  ]
  const names = [...texts.join().matchAll(/['"]([a-z\d][-a-z\d]*)['"](?!:)/g)]
  return [...new Set(['any-namespace', ...names.map(([, name = '']) => name)])]
}

/** The labels that a selector requires. */
function toLabels({ matchLabels, matchExpressions = [] }: LabelSelector = {}): Labels {
  const required = matchExpressions
    .filter(({ operator }) => operator === 'In' || operator === 'Exists')
    .map(({ key, values: [value = ''] = [] }) => [key, value])
  return { ...Object.fromEntries(required), ...matchLabels }
}

function toVariables({ namespaceLabels, labels }: Sample) {
  const about = { name: 'web', namespace: namespaceLabels[NAMESPACE_NAME_LABEL] ?? '' }
  const spec = { serviceAccountName: 'default', containers: [{ name: 'web', image: 'web' }] }
  const object = { apiVersion: 'v1', kind: 'Pod', metadata: { ...about, labels }, spec }
  const request = {
    ...about,
    operation: 'CREATE',
    ...POD_TYPE,
    userInfo: { username: 'anybody', groups: ['system:authenticated'] },
  }
  return { object, oldObject: null, request }
}
