import { textAt, valueAt } from '#shared/json/fields.ts'
import { getDecidingFields, reportFluxVariable } from '../flux-variables.ts'
import { isExported, type Origin } from '../notes.ts'
import type { MigrationSettings, PolicyPlan } from '../plan.ts'
import { STRICT_REVOCATION } from '../signers.ts'
import { negated, opaque } from '../terms.ts'
import { enforcedTerm } from './actions.ts'
import { describeLeftBehind, mutatesRequests } from './legacy-support.ts'
import { autogenKinds, translateScope } from './match.ts'
import { preconditionTerm } from './preconditions.ts'
import { getRuleType, verifiesImages } from './rules.ts'
import { hasVariables, type KyvernoRule, type KyvernoSpec, ruleShape, specShape } from './shapes.ts'
import { translateImagePart } from './verification.ts'

/** What the rules of one policy share. */
export interface Parent {
  name: string
  namespace?: string
  spec: KyvernoSpec
  settings: MigrationSettings
}

/**
 * Reads the settings that the rules of a policy share. If a problem keeps all the rules from being
 * translated, reports it and returns undefined.
 */
export function readParent(root: Origin, settings: MigrationSettings): Parent | undefined {
  if (reportFluxVariable(getDecidingFields(root), root)) return undefined
  const { value } = root.object
  const spec = root.at('spec').read(specShape, valueAt(value, 'spec') ?? {})
  const name = textAt(value, 'metadata', 'name')
  const isNamespaced = value.kind === 'Policy'
  const namespace = textAt(value, 'metadata', 'namespace') ?? settings.namespace
  if (name === undefined) root.at('metadata').report('omitted', 'Required value: name')
  if (isNamespaced && namespace === undefined) {
    root.at('metadata').report('omitted', 'this Policy has no namespace: set --namespace')
  }
  if (spec === undefined || name === undefined || root.notes.length > 0) return undefined
  return { name, spec, settings, ...(isNamespaced && namespace && { namespace }) }
}

/** One plan for each entry of `verifyImages`; two where its action depends on the namespace. */
export function planKyverno(root: Origin, settings: MigrationSettings): PolicyPlan[] {
  const listed = valueAt(root.object.value, 'spec', 'rules')
  // A policy without rules is only noted if it comes from a cluster. In a hand-written file it is
  // more likely a patch or a typo.
  if (!listed && isExported(root)) {
    const name = textAt(root.object.value, 'metadata', 'name')
    return root.at('spec').report('note', `${name} has no rules, so it does nothing`) ?? []
  }
  const isForImages = (rule: unknown) =>
    settings.validate ? getRuleType(rule) === 'verifyImages' : verifiesImages(rule)
  if (Array.isArray(listed) && !listed.some(isForImages)) {
    const message = `no rule of this policy has verifyImages: ${describeLeftBehind(settings)}${adviseOnMutation(listed)}`
    if (!settings.validate) root.at('kind').report('note', message)
    return []
  }
  const parent = readParent(root, settings)
  if (valueAt(root.object.value, 'spec', 'admission') === false) {
    return (
      root.at('spec', 'admission').report('omitted', 'background scans are not supported') ?? []
    )
  }
  if (parent === undefined) return []
  const { name, spec } = parent
  if (spec.applyRules === 'One' && spec.rules.length > 1) {
    root
      .at('spec', 'applyRules')
      .report('closed', 'after the migration every rule applies, not only the first that matches')
  }
  const rules = spec.rules.flatMap((written, index) => {
    const at = root.at('spec', 'rules', index)
    if (!isForImages(written)) {
      const message = `this rule verifies no images: ${describeLeftBehind(settings)}${adviseOnMutation([written])}`
      if (!settings.validate) at.report('omitted', message)
      return []
    }
    if (reportFluxVariable(written, at)) return []
    const rule = at.read(ruleShape, written)
    return rule !== undefined && isTranslatable(rule, at) ? [{ rule, at }] : []
  })
  const isAlone = spec.rules.filter(verifiesImages).length === 1
  return rules.flatMap(({ rule, at }) =>
    rulePlans(rule, isAlone ? name : `${name}-${rule.name}`, parent, at),
  )
}

function adviseOnMutation(rules: readonly unknown[]): string {
  return rules.some(mutatesRequests)
    ? '; a mutate rule can be rewritten by hand as a MutatingPolicy, which Countersign applies before it verifies images'
    : ''
}

function isTranslatable(rule: KyvernoRule, at: Origin): boolean {
  const before = at.notes.length
  if (rule.imageExtractors !== undefined) {
    const message = 'write this rule by hand, with its resources and their images in spec.images'
    at.at('imageExtractors').report('omitted', message)
  }
  for (const field of ['validate', 'mutate', 'generate'] as const) {
    if (Object.keys(rule[field] ?? {}).length === 0) continue
    at.at(field).report('omitted', `a rule cannot have both verifyImages and ${field}`)
  }
  if (hasVariables([rule.match, rule.exclude])) {
    at.at('match').report('omitted', 'match and exclude cannot have variables')
  }
  return at.notes.length === before
}

/** Up to this 1.x release, `verifyImages` ignores image volumes. */
const LAST_MINOR_WITHOUT_VOLUMES = 19

/**
 * Decides whether the policy also verifies image volumes. Kyverno releases after 1.19 do not run
 * `verifyImages` rules, so there is no behavior to match, and verifying the volumes is safer.
 */
function decideVolumes(
  { kyvernoVersion }: MigrationSettings,
  at: Origin,
): Pick<PolicyPlan, 'hasVolumes'> {
  if ((kyvernoVersion?.minor ?? 0) <= LAST_MINOR_WITHOUT_VOLUMES) return {}
  at.report(
    'note',
    `image volumes are checked too, which Kyverno up to 1.${LAST_MINOR_WITHOUT_VOLUMES} did not do`,
  )
  return { hasVolumes: true }
}

function rulePlans(rule: KyvernoRule, name: string, parent: Parent, ruleAt: Origin): PolicyPlan[] {
  const { spec, settings, namespace } = parent
  const { webhookConfiguration: webhook = {} } = spec
  const controllers = autogenKinds(ruleAt.object.value, spec.rules)
  const context = Array.isArray(rule.context) ? rule.context : []
  const variables = context.flatMap((entry) => textAt(entry, 'name') ?? [])
  const failurePolicy = webhook.failurePolicy ?? spec.failurePolicy
  const hasSeveral = rule.verifyImages.length > 1
  return rule.verifyImages.flatMap((verification, index) => {
    const at = ruleAt.fork()
    const { kinds, namespaceSelector, match, exclude, metadata } = translateScope(
      rule,
      controllers,
      at,
    )
    if (kinds.length === 0) {
      return (
        ruleAt.at('match').report('omitted', 'this matches neither Pods nor their controllers') ??
        []
      )
    }
    if (context.length > 0)
      at.at('context').report(
        'note',
        'context is not loaded, so anything that reads it fails closed',
      )
    const conditions = {
      match,
      exclude,
      preconditions: preconditionTerm(rule.preconditions, metadata, at.at('preconditions')),
      ...Object.fromEntries(
        (webhook.matchConditions ?? []).map(({ expression }, number) => [
          `webhook-${number + 1}`,
          opaque(expression),
        ]),
      ),
    }
    const origin = at.at('verifyImages', index)
    const plan = {
      ...(namespace && { namespace }),
      origin,
      title: `rule ${rule.name} of Kyverno's ${parent.name}`,
      ...(verification.type === 'Notary' && { annotations: STRICT_REVOCATION }),
      ...(failurePolicy && { failurePolicy }),
      kinds,
      ...(namespaceSelector && { namespaceSelector }),
      ...translateImagePart(verification, variables, settings, origin),
      ...decideVolumes(settings, origin),
    }
    const enforced = enforcedTerm(rule, spec, settings.kyvernoVersion, at)
    const base = hasSeveral ? `${name}-${index + 1}` : name
    const denying: PolicyPlan = {
      ...plan,
      name: base,
      actions: ['Deny'],
      conditions: { ...conditions, enforced },
    }
    const auditing: PolicyPlan = {
      ...plan,
      name: enforced.cel === 'false' ? base : `${base}-audit`,
      actions: spec.emitWarning ? ['Audit', 'Warn'] : ['Audit'],
      conditions: { ...conditions, audited: negated(enforced) },
    }
    if (enforced.cel === 'true') return [denying]
    return enforced.cel === 'false' ? [auditing] : [denying, auditing]
  })
}
