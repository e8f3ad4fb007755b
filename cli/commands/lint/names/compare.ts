import type { PodKind } from '#shared/admission/workloads.ts'
import { planWith } from '#shared/cel/run/plan/planner.ts'
import type { Program } from '#shared/cel/run/program.ts'
import { Variables } from '#shared/cel/run/variables.ts'
import type { CheckedExpression } from '#shared/cel/types.ts'
import { CEL_POLICY_COST } from '#shared/limits/cel.ts'
import { STAND_IN_DIGEST } from '#shared/policy/digest-reads.ts'
import type { PartialExemption } from '#shared/policy/exemption.ts'
import { createRuntime, planOptions } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import { TEST_NAME, toTestRequest, toTestSpec } from '../test-request.ts'
import { type Assumption, assumeOtherTests } from './assumptions.ts'
import { listReached, type Rule } from './rule.ts'
import { listTexts } from './suggest.ts'

export type Result = boolean | 'error'

/** The results of a rule's expressions for an image, of which some change once it has a digest. */
export interface Difference {
  image: string
  asWritten: readonly Result[]
  asPinned: readonly Result[]
  /** Evaluates another image in the same object. */
  evaluate(image: string): readonly (Result | undefined)[]
}

export interface Comparison {
  /** The texts that the rule may compare a name with. */
  texts: readonly string[]
  listDifferences(images: readonly string[], kinds: readonly PodKind[]): Generator<Difference>
}

/** Writes an image with a digest, for a message. */
export function showPinned(image: string): string {
  return `${image}@sha256:…`
}

/** The result of conditions that all have to hold. Any `false` decides, even after an error. */
export function joinConditions(results: readonly Result[]): Result {
  return !results.includes(false) && (results.includes('error') ? 'error' : true)
}

/** Prepares to evaluate a rule for images as they are written and as they are pinned. Nothing is looked up. */
export async function prepareComparison(
  written: Rule,
  exceptions: PartialExemption['variable'] = { allowedImages: [], allowedValues: [] },
): Promise<Comparison> {
  const { rule, assumptions } = assumeOtherTests(written)
  const options = planOptions(await createRuntime(listReached(rule)))
  const plan = (expression: CheckedExpression): Program => {
    const planned = planWith(expression, options)
    if (!planned.ok) throw new TypeError(`${expression.source}: ${planned.message}`)
    return planned.program
  }
  const programs = rule.expressions.map(plan)
  const variables = rule.variables.map(({ name, expression }) => ({
    name,
    program: plan(expression),
  }))
  const createEvaluator = (kind: PodKind, image: string) => {
    const { activation } = createView(toTestRequest(kind, toSpec(image)))
    return (assumption: Assumption) => {
      const given = { exceptions, ...assumption, ...activation }
      const all = { variables: new Variables(variables, given), ...given }
      return programs.map((program) => run(program, all))
    }
  }

  function* compare(image: string, kind: PodKind): Generator<Difference> {
    const ofWritten = createEvaluator(kind, image)
    const ofPinned = createEvaluator(kind, `${image}@${STAND_IN_DIGEST}`)
    for (const assumption of assumptions) {
      const [one, other] = [ofWritten(assumption), ofPinned(assumption)]
      const [asWritten, asPinned] = [assumeOpen(one, other), assumeOpen(other, one)]
      if (asWritten.every((each, at) => each === asPinned[at])) continue
      const evaluate = (another: string) => createEvaluator(kind, another)(assumption)
      yield { image, asWritten, asPinned, evaluate }
    }
  }

  return {
    texts: listTexts(rule),
    *listDifferences(images, kinds) {
      for (const image of images) for (const kind of kinds) yield* compare(image, kind)
    },
  }
}

/** Puts the image into every place where a Pod can have one. */
function toSpec(image: string) {
  return {
    ...toTestSpec(image),
    ephemeralContainers: [{ name: 'debug', image }],
    volumes: [{ name: TEST_NAME, image: { reference: image } }],
  }
}

/** Returns undefined if the result depends on a lookup. */
function run(program: Program, activation: Parameters<Program['evaluate']>[0]): Result | undefined {
  let hasLookedUp = false
  const host = () => {
    hasLookedUp = true
    return { kind: 'error', message: 'lint looks nothing up' } as const
  }
  const result = program.evaluate(activation, {
    host,
    budget: { limit: CEL_POLICY_COST, spent: 0 },
  })
  if (result.kind === 'value') return result.value === true
  return hasLookedUp ? undefined : 'error'
}

/**
 * Takes an expression to hold if it needs a lookup, or a field that the test object lacks. It would
 * otherwise hide what the other expressions make of the name.
 */
function assumeOpen(
  own: readonly (Result | undefined)[],
  other: readonly (Result | undefined)[],
): Result[] {
  return own.map((result, at) => {
    const isOpen = other[at] === undefined || (result === 'error' && other[at] === 'error')
    return isOpen || (result ?? true)
  })
}
