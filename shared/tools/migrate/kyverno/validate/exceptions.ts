import { textAt, valueAt } from '#shared/json/fields.ts'
import { policyKey } from '#shared/policy/types.ts'
import {
  describeFluxVariable,
  findFluxVariable,
  getDecidingFields,
  toWildcards,
} from '../../flux-variables.ts'
import { Origin } from '../../notes.ts'
import { fits } from '../../wildcards.ts'
import { TTL } from '../left-behind.ts'
import type { Parent } from '../policy.ts'
import type { Formula } from './cel/formula.ts'
import { and } from './cel/logic.ts'
import { translateConditions } from './conditions.ts'
import { byTarget, translateMatch } from './match.ts'
import { isKyvernoAtLeast, type Scope } from './scope.ts'
import { exceptionShape, readPart, type ValidateRule } from './shapes.ts'
import type { Target } from './targets.ts'
import { throwUntranslatable, Untranslatable } from './untranslatable.ts'

/** An exception of the input, with a formula for the requests that it exempts from one rule. */
export interface Exemption {
  origin: Origin
  applies: Formula
  expiresAt: string | undefined
}

/** Kubernetes' limit for a label, to which autogen cuts the name of a rule. */
const MAX_RULE_NAME = 63

/** The policies that an exception names, each with the patterns for its rules. */
export function listEntries({ object }: Origin) {
  return [valueAt(object.value, 'spec', 'exceptions')].flat().map((entry) => ({
    policy: textAt(entry, 'policyName'),
    patterns: [valueAt(entry, 'ruleNames')].flat().filter((each) => typeof each === 'string'),
  }))
}

/** The names of a rule, and of its copies for controllers and for CronJobs. */
function listCopies(name: string): [string, string, string] {
  const cut = (prefix: string) => `${prefix}-${name}`.slice(0, MAX_RULE_NAME)
  return [name, cut('autogen'), cut('autogen-cronjob')]
}

/** True if one of the patterns names the rule, or a copy that autogen makes of it. */
export function namesRule(patterns: readonly string[], rule: string): boolean {
  return listCopies(rule).some((name) => patterns.some((each) => fits(each, name)))
}

/** The patterns that an exception has for the rules of a policy. A Flux variable may be any text. */
function listPatterns(exception: Origin, id: string): string[] {
  const hasVariable = (name: string) => findFluxVariable(name, exception) !== undefined
  return listEntries(exception)
    .filter(({ policy = '' }) =>
      hasVariable(policy) ? fits(toWildcards(policy), id) : policy === id,
    )
    .flatMap(({ patterns }) =>
      patterns.map((each) => (hasVariable(each) ? toWildcards(each) : each)),
    )
}

/**
 * Translates the exceptions to a rule. If one cannot be translated, the whole rule is left out,
 * because without that exception it would deny more than it does in Kyverno.
 */
export function translateExceptions(rule: ValidateRule, parent: Parent, outer: Scope, at: Origin) {
  const [own, ofControllers, ofCronJobs] = listCopies(rule.name)
  const getName = ({ templateType, kind }: Target) =>
    templateType === undefined ? own : kind === 'CronJob' ? ofCronJobs : ofControllers
  // Autogen leaves an exception as it is.
  const scope = { ...outer, pod: outer.object, old: { ...outer.old, pod: outer.old.object } }
  const naming = parent.settings.exceptions.flatMap((origin) => {
    const patterns = listPatterns(origin, policyKey(parent))
    const isNamed = (target: Target) => patterns.some((each) => fits(each, getName(target)))
    return scope.targets.some(isNamed) ? [{ origin, isNamed }] : []
  })
  return naming.flatMap(({ origin, isNamed }): Exemption[] => {
    const place = new Origin(origin.file, origin.object, at.notes).at('spec')
    try {
      const variable = findFluxVariable(getDecidingFields(origin), origin)
      if (variable) throw new Untranslatable(describeFluxVariable(variable), variable.at)
      const isMatched = translateException(rule, scope, place, naming.length > 1)
      const applies = and(byTarget(scope, isNamed, place), isMatched)
      return applies === false ? [] : [{ origin, applies, expiresAt: findExpiry(origin) }]
    } catch (error) {
      if (!(error instanceof Untranslatable)) throw error
      const { file, line } = (error.origin ?? place).place
      throw new Untranslatable(
        `this rule is left behind because of its exception at ${file}:${line}: ${error.message}`,
        at,
      )
    }
  })
}

function translateException(rule: ValidateRule, scope: Scope, at: Origin, hasOthers: boolean) {
  const spec = readPart(exceptionShape, valueAt(at.object.value, 'spec') ?? {}, at)
  if (rule.validate.podSecurity && spec.podSecurity?.length)
    throwUntranslatable('an exception for individual Pod Security controls', at.at('podSecurity'))
  const { any = [], all = [] } = spec.match
  const isMatched =
    any.length + all.length > 0 &&
    translateMatch(spec.match, scope, at.at('match'), { isException: true })
  const { isTrue, isDecided } = translateConditions(
    spec.conditions,
    scope,
    at.at('conditions'),
    false,
  )
  const before = 'drops all exceptions to a rule if a variable is missing in one of them'
  if (hasOthers && isDecided !== true && !isKyvernoAtLeast(scope, 19, before))
    throwUntranslatable(`before 1.19, Kyverno ${before}, which`, at.at('conditions'))
  return and(isMatched, isTrue)
}

const UNIT_SECONDS: Readonly<Record<string, number>> = {
  s: 1,
  m: 60,
  h: 3600,
  d: 86_400,
  w: 604_800,
}

function findExpiry(exception: Origin): string | undefined {
  const metadata = valueAt(exception.object.value, 'metadata')
  const written = textAt(metadata, 'labels', TTL)
  if (written === undefined) return undefined
  const [, day, hours = '00', minutes = '00', seconds = '00'] =
    /^(\d{4}-\d\d-\d\d)(?:T(\d\d)(\d\d)(\d\d)Z)?$/.exec(written) ?? []
  if (day !== undefined) return `${day}T${hours}:${minutes}:${seconds}Z`
  const parts = /^(\d{1,6}[smhdw])+$/.test(written) ? [...written.matchAll(/(\d+)(.)/g)] : undefined
  const lifetime = parts?.reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (UNIT_SECONDS[unit] ?? 0),
    0,
  )
  const end =
    Date.parse(textAt(metadata, 'creationTimestamp') ?? '') + (lifetime ?? Number.NaN) * 1000
  if (!Number.isNaN(end)) return new Date(end).toISOString().replace('.000', '')
  const message =
    'its expiry date is not known; export the exception from the cluster, or write the label as a date such as 2027-01-31'
  throw new Untranslatable(message, exception.at('metadata', 'labels', TTL))
}
