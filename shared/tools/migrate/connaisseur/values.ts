import { valueAt } from '#shared/json/fields.ts'
import { listOf, object, required } from '#shared/policy/document/shape.ts'
import { and, indented, not } from '../expression.ts'
import { reportFluxVariable } from '../flux-variables.ts'
import type { Origin } from '../notes.ts'
import { failClosed, type MigrationSettings, type PolicyPlan } from '../plan.ts'
import { imagesLike, SAMPLE_DIGEST, UNLISTED } from '../sample-images.ts'
import { STRICT_REVOCATION } from '../signers.ts'
import { fits, fitsCel, isForAnyDigest } from '../wildcards.ts'
import { type Installation, readInstallation } from './installation.ts'
import {
  alwaysBeats,
  chooseRule,
  completePattern,
  exemptsAlike,
  getMatchedName,
  mayOverlap,
  nameCel,
  narrowest,
  type PatternReading,
  type RankedPattern,
  widest,
} from './patterns.ts'
import {
  type ConnaisseurRule,
  type ConnaisseurValidator,
  connaisseurRuleShape,
  validatorDemand,
  validatorShape,
} from './validators.ts'

const valuesShape = object({
  validators: required(listOf(validatorShape)),
  policy: required(
    listOf(connaisseurRuleShape),
    'provide all values, as helm get values --all prints them',
  ),
})

type Rule = ConnaisseurRule & RankedPattern & { found: ConnaisseurValidator | undefined }

/** A configuration, read. */
interface Values extends Installation {
  rules: readonly Rule[]
  validators: readonly ConnaisseurValidator[]
  images: readonly string[]
}

/** Connaisseur 3 has its features below one key, and 2 has them at the top. */
const FEATURE_KEYS = ['features', 'detectionMode', 'namespacedValidation']

/** One plan for each rule that can deny, and one for the images that no rule matches. */
export function planConnaisseur(
  root: Origin,
  path: readonly string[],
  settings: MigrationSettings,
): PolicyPlan[] {
  const at = root.at(...path)
  const section = valueAt(root.object.value, ...path)
  const fields = { validators: valueAt(section, 'validators'), policy: valueAt(section, 'policy') }
  const features = FEATURE_KEYS.map((key) => [key, valueAt(section, key)])
  if (reportFluxVariable({ ...fields, ...Object.fromEntries(features) }, at)) return []
  const read = at.read(valuesShape, fields)
  if (read === undefined) return []
  const installation = readInstallation(root, path, read.validators, settings.connaisseurVersion)
  const rules = read.policy.map((rule, index) => ({
    ...rule,
    index,
    pattern: completePattern(rule.pattern, installation.reading),
    found: read.validators.find(({ name }) => name === (rule.validator || 'default')),
  }))
  for (const { index } of rules.filter(({ pattern }) => /[[{\\]/.test(pattern))) {
    const message = 'only * and ? are translated: write one rule for each alternative'
    at.at('policy', index, 'pattern').report('omitted', message)
  }
  if (root.notes.length > 0) return []
  const images = [...rules.map(({ pattern }) => pattern), UNLISTED].flatMap((pattern) =>
    imagesLike(pattern).filter((_, index) => index < 3),
  )
  const chart = path.at(-1) === 'application' ? path.slice(0, -1) : path
  if (valueAt(root.object.value, ...chart, 'alerting') !== undefined) {
    root.at(...chart, 'alerting').report('note', 'alerts are not carried over: use the event log')
  }
  const values = {
    ...installation,
    rules,
    validators: read.validators,
    images: [...new Set(images)],
  }
  const plans = [
    ...rules.flatMap((rule) => rulePlan(rule, values, at) ?? []),
    ...noMatchPlan(values, at),
  ]
  if (plans.length === 0)
    at.at('policy').report(
      'omitted',
      'these rules allow every image, so there is no policy to write',
    )
  return plans
}

function isAllowing({ found }: Rule): boolean {
  return found?.type === 'static' && found.approve === true
}

function isPinning({ found, with: options }: Rule): boolean {
  return found !== undefined && found.type !== 'static' && options?.mode !== 'insecureValidateOnly'
}

function rulePlan(rule: Rule, values: Values, section: Origin): PolicyPlan | undefined {
  if (isAllowing(rule)) return undefined
  const { release, reading, rules, validators } = values
  const { found, pattern, index } = rule
  const at = section.fork()
  const origin = at.at('policy', index)
  const demand =
    found === undefined
      ? failClosed(origin, `there is no validator ${rule.validator || 'default'}: name one`)
      : validatorDemand(found, rule.with ?? {}, {
          release,
          at: at.at('validators', validators.indexOf(found)),
          ruleAt: origin,
        })
  const near = rules.filter(
    (other) =>
      other !== rule && mayOverlap(narrowest(other.pattern, reading), narrowest(pattern, reading)),
  )
  const isPinned = isPinning(rule)
  const ahead = near.filter((other) => alwaysBeats(other, rule, reading))
  const winners = ahead.filter((other) => {
    if (values.isUncertain && !(exemptsAlike(other.pattern) && beatsAsWhole(other, rule))) {
      return tellUncertain(other, origin)
    }
    if (!isPinned || !isForAnyDigest(other.pattern)) return true
    return origin.report(
      'closed',
      `a pinned tag would match ${other.pattern}, so its images must also satisfy this rule`,
    )
  })
  for (const other of near) {
    if (ahead.includes(other) || alwaysBeats(rule, other, reading)) continue
    const message = `whether this rule or ${other.pattern} is more specific depends on the image: an image that matches both must satisfy both`
    origin.report('closed', message)
  }
  return {
    ...values.common,
    name: `connaisseur-${index + 1}-${found?.name ?? 'unknown'}`,
    origin,
    title: `Connaisseur's rule ${pattern}`,
    ...(found?.type === 'notation' && { annotations: STRICT_REVOCATION }),
    ...selection(widest(pattern, reading), winners, reading, origin),
    digests: { mutateDigest: isPinned, verifyDigest: isPinned, required: false },
    checks: [
      { demand, message: found?.type === 'static' ? 'not allowed' : 'not signed as required' },
    ],
    examples: createExamples(rule, winners, values),
  }
}

function beatsAsWhole(winner: Rule, other: Rule): boolean {
  const whole = ({ pattern, index }: Rule) => ({
    pattern: completePattern(pattern, 'whole'),
    index,
  })
  return alwaysBeats(whole(winner), whole(other), 'whole')
}

function tellUncertain({ pattern }: Rule, at: Origin): undefined {
  const message = `Connaisseur 3.4 changed the images for which ${pattern} overrides this rule: set --connaisseur-version; until then this rule also applies to the images of that pattern`
  return at.report('closed', message)
}

function noMatchPlan(values: Values, section: Origin): PolicyPlan[] {
  const { reading, isUncertain } = values
  const origin = section.fork().at('policy')
  const rules = values.rules.filter(
    (rule) => !isUncertain || exemptsAlike(rule.pattern) || tellUncertain(rule, origin),
  )
  if (rules.some(({ pattern }) => /^\*+(:\*+)?$/.test(narrowest(pattern, reading)))) return []
  return [
    {
      ...values.common,
      name: 'connaisseur-no-match',
      origin,
      title: "Connaisseur's denial of images that no rule matches",
      ...selection(['*'], rules, reading, origin),
      digests: { mutateDigest: false, verifyDigest: false, required: false },
      checks: [{ demand: false, message: 'no matching rule' }],
      examples: createExamples(undefined, rules, values),
    },
  ]
}

/** An exempt image stays out of `matchImageReferences`, so its digest is never looked up. */
function selection(
  patterns: readonly string[],
  winners: readonly Rule[],
  reading: PatternReading,
  at: Origin,
): Pick<PolicyPlan, 'references' | 'filter'> {
  const exempt = winners.map(({ pattern }) => narrowest(pattern, reading))
  for (const winner of winners) {
    if (!isPinning(winner) || widest(winner.pattern, reading).length === 1) continue
    at.report(
      'closed',
      `once pinned, an image no longer matches ${winner.pattern}, so this rule applies: end that pattern with *, which also matches longer tags`,
    )
  }
  // Every name has a colon, before its tag or in its digest.
  const included = fitsCel(
    'name',
    patterns.map((each) => (each === '*:*' ? '*' : each)),
  )
  const about = (test: string) => `[${nameCel(reading)}].exists(name,\n${indented(test)})`
  const test = and([included, not(fitsCel('name', exempt))])
  // `matchImageReferences` also tries an image without its digest.
  const byDigest = exempt.filter((pattern) => /@|sha256/.test(pattern))
  return {
    references: [test === 'true' ? { glob: '*' } : { expression: about(test) }],
    ...(byDigest.length > 0 && { filter: about(not(fitsCel('name', byDigest))) }),
  }
}

/** This denies images for which Connaisseur picks the rule; an overriding rule's pass. */
function createExamples(
  rule: Rule | undefined,
  winners: readonly Rule[],
  { rules, reading, images }: Values,
) {
  const seen = new Set<Rule | undefined>()
  return images.flatMap((image) => {
    const name = getMatchedName(image, reading)
    const picked = chooseRule(rules, name, reading)
    const isExempt = winners.some(
      (each) => each === picked && fits(narrowest(each.pattern, reading), name),
    )
    const isHeld = !image.includes('@') || image.endsWith(SAMPLE_DIGEST)
    if (seen.has(picked) || !(picked === rule ? isHeld : isExempt)) return []
    seen.add(picked)
    return [{ image, isAdmitted: picked !== rule }]
  })
}
