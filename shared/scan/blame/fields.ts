import type { ExpressionInput } from '../../chain/expressions/activation.ts'
import type { PolicyPrograms } from '../../chain/policies/compile.ts'
import type { JsonObject } from '../../json.ts'
import { MAX_FAULTY_FIELDS } from '../../limits/blame.ts'
import type { FaultyField } from '../report.ts'
import { ranked } from './demands.ts'
import { explain } from './explain.ts'
import { isHarmless, withFix } from './fixes.ts'
import { Inquiry, type InquirySetup } from './inquiry.ts'
import { PolicyTerms, type Term } from './terms.ts'

interface FailedValidation {
  programs: PolicyPrograms
  /** Of the validation that is false or an error. */
  index: number
  input: ExpressionInput
}

const setups = new WeakMap<PolicyPrograms, InquirySetup & { terms: PolicyTerms }>()

/**
 * The fields of the request's object that make a validation fail, most relevant first. If all of
 * them have a fix, the validation holds once those are applied.
 */
export function faultyFields({ programs, index, input }: FailedValidation): FaultyField[] {
  const { object } = input.request
  try {
    const setup = setupOf(programs)
    const term = setup.terms.of(programs.validations[index])
    return term && object ? fieldsFor(setup, term, input, object) : []
  } catch (thrown) {
    // Variables can nest deeper than the stack. The finding stands without its fields.
    if (thrown instanceof RangeError) return []
    throw thrown
  }
}

function setupOf(programs: PolicyPrograms) {
  const known = setups.get(programs)
  if (known !== undefined) return known
  const variables = [...programs.variables].map(([name, { program }]) => ({ name, program }))
  const setup = {
    minor: programs.minor,
    variables,
    explain,
    terms: new PolicyTerms(programs.variables),
  }
  setups.set(programs, setup)
  return setup
}

function fieldsFor(
  setup: InquirySetup,
  term: Term,
  input: ExpressionInput,
  object: JsonObject,
): FaultyField[] {
  const inquiry = new Inquiry(setup, input)
  const demands = ranked(inquiry.explain(term, true)?.demands ?? [])
  const fields: FaultyField[] = []
  let fixed = object
  for (const { field, fix } of demands) {
    const { path, value } = field
    // A list that is cut short must not look as if its fixes were all that it takes.
    const isCut = fields.length === MAX_FAULTY_FIELDS - 1 && demands.length > MAX_FAULTY_FIELDS
    const isOffered = fix && !isCut && !inquiry.isExhausted && isHarmless(object, path, value, fix)
    const next = isOffered && withFix(input.matched.kind, fixed, path, fix)
    fields.push(next ? { path, fix } : { path })
    fixed = next || fixed
    if (isCut) break
  }
  if (fixed === object) return fields
  const after = new Inquiry(setup, { ...input, request: { ...input.request, object: fixed } })
  return doFixesWork(after, term, fields) ? fields : fields.map(({ path }) => ({ path }))
}

/** True if the validation now holds, or fails only over fields that were not fixed. */
function doFixesWork(after: Inquiry, term: Term, fields: readonly FaultyField[]): boolean {
  if (fields.every(({ fix }) => fix)) return after.evaluate(term) === true
  const left = after.explain(term, true)?.demands ?? []
  const fixed = fields
    .filter(({ fix }) => fix)
    .map(({ path }) => path.reduce((field, step) => field.at(step), after.root))
  return !after.isExhausted && !left.some(({ field }) => fixed.includes(field))
}
