import { quoted } from '../expression.ts'
import type { Origin } from '../notes.ts'
import { allOf, anyOf, negated, opaque, type RequestTerm, type SampleRequest } from '../terms.ts'
import { createMatchingText, fits, fitsCel } from '../wildcards.ts'
import { selectPod } from '../workloads.ts'
import {
  foldConditions,
  getMembers,
  isAmount,
  type KyvernoCondition,
  parseVariable,
} from './conditions.ts'
import type { MetadataPlace } from './match.ts'
import { hasVariables } from './shapes.ts'

/** A string that a precondition reads from the request. */
interface RequestText {
  cel: string
  of: (sample: SampleRequest) => string
  hint: (value: string) => Partial<SampleRequest>
}

/**
 * A rule's preconditions. One without a counterpart is taken to hold, so that the rule applies to
 * more.
 */
export function preconditionTerm(block: unknown, metadata: MetadataPlace, at: Origin): RequestTerm {
  const one = (condition: KyvernoCondition) => {
    const term = toTerm(condition, metadata)
    if (term !== undefined) return term
    const message =
      'this precondition cannot be translated exactly: write it in matchConditions; until then it is treated as true'
    condition.origin.report('closed', message)
    return opaque('true')
  }
  return foldConditions(block ?? [], at, { one, all: allOf, any: anyOf })
}

function toTerm({ key, operator, value }: KyvernoCondition, metadata: MetadataPlace) {
  const text = readText(key, metadata)
  if (text === undefined || hasVariables(value)) return undefined
  const patterns = getPatterns(operator, value, text.cel.includes('?annotations'))
  if (patterns === undefined) return undefined
  const term: RequestTerm = {
    cel: fitsCel(text.cel, patterns),
    holds: (sample) => patterns.some((pattern) => fits(pattern, text.of(sample))),
    hints: patterns
      .filter((each) => each !== '')
      .map((each) => text.hint(createMatchingText(each))),
  }
  return operator.includes('not') ? negated(term) : term
}

function getPatterns(operator: string, value: unknown, isFreeText: boolean): string[] | undefined {
  // In a look-up, Kyverno reads wildcards in the key too, and an annotation can have them.
  if (/^(any|all)?(not)?in$/.test(operator)) return isFreeText ? undefined : getMembers(value)
  if (!/^(not)?equal$/.test(operator) || typeof value !== 'string') return undefined
  // Such a pattern can match a key that Kyverno compares as a quantity.
  return isAmount(value) || /^[-+.\d]*[*?]/.test(value) ? undefined : [value]
}

function readText(key: unknown, metadata: MetadataPlace): RequestText | undefined {
  const { path = [], fallback } = parseVariable(key) ?? {}
  const name = path.join('.')
  if (name === 'request.operation') return { cel: name, of: () => 'CREATE', hint: () => ({}) }
  if (name === 'request.namespace' || name === 'request.object.metadata.namespace') {
    return {
      cel: 'request.namespace',
      of: ({ namespace }) => namespace,
      hint: (namespace) => ({ namespace }),
    }
  }
  const [, , , map, entry = '', ...rest] = path
  if (!name.startsWith('request.object.metadata.') || rest.length > 0 || metadata === 'both')
    return undefined
  // Without a default, a missing entry is an error in Kyverno, which denies.
  if ((map !== 'labels' && map !== 'annotations') || fallback === undefined) return undefined
  const found = `${metadata === 'template' ? selectPod('object') : 'object'}.?metadata.?${map}[?${quoted(entry)}].orValue('')`
  return {
    // JMESPath's `||` also replaces an empty string.
    cel: fallback === '' ? found : `(${found} == '' ? ${quoted(fallback)} : ${found})`,
    of: (sample) => (Object.hasOwn(sample[map], entry) && sample[map][entry]) || fallback,
    hint: (value) => ({ [map]: { [entry]: value } }),
  }
}
