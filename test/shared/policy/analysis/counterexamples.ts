import { podRequest } from '#shared/admission/image-review.ts'
import { compile } from '#shared/cel/compile/compile.ts'
import type { CheckedExpression, Host } from '#shared/cel/types.ts'
import { reviewNeeds } from '#shared/policy/analysis/review-needs.ts'
import { moreNeverHurts } from '#shared/policy/analysis/signature-counts.ts'
import { policyEnvironment } from '#shared/policy/compile/environment.ts'
import { evaluate } from '#shared/policy/evaluate.ts'
import { matchConditions } from '#shared/policy/match-conditions.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '#shared/policy/prepare.ts'
import { createView, type RequestView } from '#shared/policy/request-view.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { compiledPolicy, POD_RULE } from '../documents.ts'
import { CORE, IMAGES, KEY, PITFALLS, POD, POD_PITFALLS, SIGNATURES } from './grammar.ts'

/** Runs a policy with the real evaluator, and returns an input on which the approximation is too lenient. */
type Search = (policy: CompiledPolicy) => unknown

const ENVIRONMENT = policyEnvironment(new Map())

/** Undefined if the expression does not check. */
export function checked(source: string): CheckedExpression | undefined {
  const result = compile(source, ENVIRONMENT)
  return result.ok ? result.checked : undefined
}

const UPDATED = await compiledPolicy({
  validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
  validations: [{ expression: `['a'].distinct().sort()[0].split('/')[0].matches('a')` }],
})
const RUNTIME = await loadRuntime(UPDATED)
const CREATED: CompiledPolicy = {
  ...UPDATED,
  matchConstraints: {
    resourceRules: [{ ...POD_RULE, operations: ['CREATE'] }],
    excludeResourceRules: [],
  },
}
const NOT_A = [{ expression: checked(`!('a' in images.own)`)! }]

type Lists = Record<string, string[]>

function pod(lists: Lists, annotations?: Record<string, string>) {
  const images = Object.values(lists).flat()
  const review = podRequest({ images, namespace: 'shop', annotations: annotations ?? {} }, 'uid')
  const spec = Object.entries(lists)
    .filter(([, images]) => images.length > 0)
    .map(([list, images]) => [list, images.map((image, index) => ({ name: list + index, image }))])
  const object = {
    ...review.object,
    metadata: { namespace: 'shop', ...(annotations && { annotations }) },
    spec: { containers: [], ...Object.fromEntries(spec) },
  }
  return { real: createView({ ...review, object }), review: createView(review) }
}

const FEW = [[], ['a'], ['b:1']]
const EPHEMERAL = FEW.map((ephemeralContainers) => pod({ ephemeralContainers }))
const PODS = [['a'], ['b:1'], ['a', 'a']].flatMap((containers) =>
  FEW.flatMap((initContainers) => {
    const workload = pod({ containers, initContainers })
    return FEW.map((ephemeralContainers, index) => {
      const lists = { containers, initContainers, ephemeralContainers }
      return {
        lists,
        workload,
        ephemeral: EPHEMERAL[index]!,
        ...(index > 0 ? pod(lists) : workload),
      }
    })
  }),
)
const ANNOTATED = { lists: 'annotated', ...pod({ containers: ['a'] }, { [KEY]: 'a' }) }

function passes(
  policy: PreparedPolicy,
  view: RequestView,
  counts: readonly number[] = [],
): boolean {
  const host: Host = ({ args: [image] }) => ({
    kind: 'value',
    value: counts[image === 'a' ? 0 : 1] ?? 0,
  })
  return evaluate(policy, { ...view, memo: new Map() }, host).status === 'pass'
}

/** A Pod that does not pass although its review does. */
const admittedPod: Search = (compiled) => {
  const policy = preparePolicy(compiled, RUNTIME)
  return [...PODS, ANNOTATED].find(
    ({ real, review }) => passes(policy, review) && !passes(policy, real),
  )?.lists
}

/** A Pod that does not pass although one group of its images did, and then the review of the other. */
const admittedUpdate: Search = (compiled) => {
  const policy = preparePolicy(compiled, RUNTIME)
  const known = new Map<RequestView, boolean>()
  const ok = (view: RequestView) =>
    known.get(view) ?? known.set(view, passes(policy, view)).get(view)
  return PODS.find(
    ({ real, workload, ephemeral }) =>
      ((ok(ephemeral.review) && ok(workload.real)) ||
        (ok(ephemeral.real) && ok(workload.review))) &&
      !ok(real),
  )?.lists
}

/** A Pod that the policy is about although it skips the review. */
const skippedPod: Search = (compiled) => {
  const policy = preparePolicy(compiled, RUNTIME)
  const skips = (view: RequestView) => matchConditions(policy, view).status === 'unmatched'
  return [...PODS, ANNOTATED].find(({ real, review }) => skips(review) && !skips(real))?.lists
}

const COUNTS = [0, 1, 2].flatMap((a) => [0, 1, 2].map((b) => [a, b] as const))

/** Signature counts of two images that do not pass although lower ones do. */
const harmfulSignatures: Search = (compiled) => {
  const policy = preparePolicy(compiled, RUNTIME)
  const passing = COUNTS.filter((counts) => passes(policy, ANNOTATED.real, counts))
  return COUNTS.find(
    (high) => !passing.includes(high) && passing.some(([a, b]) => a <= high[0] && b <= high[1]),
  )
}

const validation = {
  type: 'bool',
  grammars: [CORE, POD, IMAGES],
  pitfalls: [PITFALLS, POD_PITFALLS],
  policy: (expression: CheckedExpression): CompiledPolicy => ({
    ...CREATED,
    validations: [{ expression }],
  }),
  accepts: (policy: CompiledPolicy) => reviewNeeds(policy).needs.length === 0,
  refute: admittedPod,
}

/** For each role that an expression can play: how to generate one, ask the analysis, and refute it. */
export const ROLES = {
  validation,
  update: {
    ...validation,
    policy: (expression) => ({ ...UPDATED, validations: [{ expression }] }),
    refute: admittedUpdate,
  },
  condition: {
    ...validation,
    grammars: [CORE, POD],
    policy: (expression) => ({ ...CREATED, matchConditions: [{ name: 'a', expression }] }),
    refute: skippedPod,
  },
  extractor: {
    ...validation,
    type: 'list',
    grammars: [CORE, POD],
    policy: (expression) => ({
      ...UPDATED,
      images: [{ name: 'own', expression }],
      validations: NOT_A,
    }),
    refute: (policy) => admittedPod(policy) ?? admittedUpdate(policy),
  },
  counts: {
    ...validation,
    grammars: [CORE, SIGNATURES],
    pitfalls: [PITFALLS],
    accepts: moreNeverHurts,
    refute: harmfulSignatures,
  },
} satisfies Record<string, typeof validation>
