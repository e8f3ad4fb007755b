import { textAt } from '#shared/json/fields.ts'
import { connaisseurPath, migratableKind } from '#shared/policy/document/foreign.ts'
import { isPolicyKind } from '#shared/policy/document/kinds.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { compareTexts, type WideException } from '#shared/policy/types.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { planConnaisseur } from './connaisseur/values.ts'
import { FileNames } from './file-names.ts'
import { getDecidingFields, reportFluxVariable } from './flux-variables.ts'
import { mayApply } from './kyverno/exception-flags.ts'
import {
  adviseOnCelException,
  isLegacyException,
  reportLegacyExceptions,
} from './kyverno/exception-notes.ts'
import { findBackgroundPolicy, reportLeftBehind } from './kyverno/left-behind.ts'
import { planKyverno } from './kyverno/policy.ts'
import { type CountedRule, countRules } from './kyverno/rules.ts'
import { planValidation } from './kyverno/validate/policy.ts'
import { writeValidating } from './kyverno/validate/write.ts'
import type { MigrationNote, Origin } from './notes.ts'
import {
  failClosed,
  type MigrationOptions,
  type MigrationSettings,
  type OnProgress,
  type PolicyPlan,
} from './plan.ts'
import { writePolicy } from './policy.ts'
import { planPolicyController } from './policy-controller/policy.ts'
import { TestWriter } from './tests.ts'
import { listWideExceptions } from './wide-exceptions.ts'

export interface MigratedPolicy {
  kind: string
  name: string
  namespace?: string
  /** Relative to the output folder. */
  file: string
  /** `file:line` of what it was made from. */
  source: string
  actions: readonly string[]
  /** It denies more than the original, because a part has no counterpart. */
  closed: boolean
  /** The number of expected results in its test. */
  cases: number
}

export interface MigratedException extends Pick<MigratedPolicy, 'name' | 'file' | 'source'> {
  namespace: string
  /** The names of the policies that it exempts from. */
  policies: string[]
}

export interface Migration {
  policies: MigratedPolicy[]
  exceptions: MigratedException[]
  /** The exceptions that load only with `exceptions.central` or `exceptions.clusterWide`. */
  wideExceptions: WideException[]
  rules: CountedRule[]
  notes: MigrationNote[]
  /** Contents by path, relative to the output folder. */
  files: [string, string][]
}

/** The inputs that the caller has to load, because that needs files or Node's cryptography. */
export interface MigrationContext extends Pick<MigrationSettings, 'trustRoots' | 'secret'> {
  /** Each written policy is loaded with these options, to show that it compiles. */
  load: LoadOptions
  onProgress?: OnProgress
}

/** Translates all objects. They are read together, because one may refer to another. */
export async function migrate(
  origins: readonly Origin[],
  options: MigrationOptions,
  { trustRoots, secret, load, onProgress }: MigrationContext,
): Promise<Migration> {
  const settings: MigrationSettings = {
    ...options,
    trustRoots,
    secret,
    definitions: origins.map(({ object }) => object.value).filter(isDefinition),
    // Without Kyverno's flags, an exception that it ignores could start to apply.
    exceptions: origins.filter(
      (each) =>
        options.exceptionNamespace !== undefined &&
        isLegacyException(each.object.value) &&
        mayApply(each, options),
    ),
  }
  const plans = createPlans(origins, settings)
  const planned = options.validate ? await planValidations(origins, settings, onProgress) : []
  const validating = planned.flatMap((each) => each.plans)
  reportLegacyExceptions(origins, options)
  const remotes = [...trustRoots.values()].filter((each) => 'mirror' in each)
  const names = new FileNames()
  const images = await writeImagePolicies(plans, names, load, onProgress)
  const others = await writeValidating(validating, names, load, onProgress)
  const policies = [...images.policies, ...others.policies]
  const toFile = ({ stem }: Written) => `policies/${stem}.yaml`
  const locate = (written: Written) => {
    const { name, origin } = written.plan
    return { name, file: toFile(written), source: `${origin.file}:${origin.place.line}` }
  }
  const noted = [
    ...origins,
    ...origins.map((each) => reportLeftBehind(each, options)),
    ...reportDuplicates(origins),
    ...plans.map(({ origin }) => origin),
    ...planned.flatMap((each) => each.origins),
  ]
  return {
    policies: policies.map((each) => {
      const { namespace, origin, actions } = each.plan
      const isForImages = 'cases' in each
      return {
        kind: `${namespace ? 'Namespaced' : ''}${isForImages ? 'Image' : ''}ValidatingPolicy`,
        ...locate(each),
        ...(namespace && { namespace }),
        actions,
        closed: origin.notes.some(({ level }) => level === 'closed'),
        cases: isForImages ? each.cases : 0,
      }
    }),
    exceptions: others.exceptions.map((each) => ({
      ...locate(each),
      namespace: each.plan.namespace,
      policies: each.plan.policies.map(({ name }) => name),
    })),
    wideExceptions: await listWideExceptions(origins, others, options, load),
    rules: countRules(
      origins,
      policies.map(({ plan }) => plan),
    ),
    notes: noted.flatMap((each) => each.notes),
    files: [
      ...[...policies, ...others.exceptions].map((each): [string, string] => [
        toFile(each),
        each.text,
      ]),
      ...images.tests.map(([name, text]): [string, string] => [`tests/${name}`, text]),
      ...remotes.flatMap(({ root }): [string, string][] => (root ? [[root.file, root.text]] : [])),
    ],
  }
}

async function planValidations(
  origins: readonly Origin[],
  settings: MigrationSettings,
  onProgress?: OnProgress,
) {
  const planned: ReturnType<typeof planValidation>[] = []
  for (const origin of origins) {
    await onProgress?.('translating', planned.length, origins.length)
    planned.push(planValidation(origin, settings))
  }
  return planned
}

/** A document, with the name of its file without extension. */
interface Written {
  plan: { name: string; origin: Origin }
  stem: string
}

async function writeImagePolicies(
  plans: readonly PolicyPlan[],
  names: FileNames,
  load: LoadOptions,
  onProgress?: OnProgress,
) {
  const tests = new TestWriter()
  const policies: { plan: PolicyPlan; stem: string; text: string; cases: number }[] = []
  for (const [done, { plan, stem }] of names.takeAll(plans).entries()) {
    await onProgress?.('checking', done, plans.length)
    const written = await writePolicy(plan, load)
    if (written === undefined) continue
    policies.push({
      plan,
      stem,
      text: written.text,
      cases: tests.add(plan, stem, written.attestors),
    })
  }
  return { policies, tests: tests.files() }
}

function isDefinition(value: Record<string, unknown>): boolean {
  return value.kind === 'CustomResourceDefinition'
}

function createPlans(origins: readonly Origin[], settings: MigrationSettings) {
  const plans = [
    ...origins.flatMap((each) => objectPlans(each, settings)),
    ...planPolicyController(origins, settings),
  ]
  const lenient = plans.find(
    ({ actions, checks }) => !actions.includes('Deny') && checks.length > 0,
  )
  return plans.map((plan) => (lenient ? withoutRequired(plan, lenient) : plan))
}

/** One valid signature satisfies `required`, even if an audit-only policy requires more. */
function withoutRequired(plan: PolicyPlan, lenient: PolicyPlan): PolicyPlan {
  if (!plan.digests.required || !plan.actions.includes('Deny')) return plan
  const reason = `the setting "required" would also admit an image that satisfies only a part of ${lenient.title}: enforce that rule, or add attestors here`
  return { ...plan, checks: [{ demand: failClosed(plan.origin, reason), message: 'not verified' }] }
}

function objectPlans(origin: Origin, settings: MigrationSettings): PolicyPlan[] {
  const { value } = origin.object
  const system = migratableKind(value)
  if (system !== undefined) return system === 'kyverno' ? planKyverno(origin, settings) : []
  const path = connaisseurPath(value)
  if (path !== undefined) return planConnaisseur(origin, path, settings)
  const kind = textAt(value, 'kind') ?? ''
  const apiVersion = textAt(value, 'apiVersion') ?? ''
  const at = origin.at('kind')
  if (isLegacyException(value) || findBackgroundPolicy(value)) return []
  // policy-controller's policies depend on TrustRoots and on this ConfigMap, so a Flux variable in
  // either is reported.
  if (kind === 'TrustRoot' || textAt(value, 'metadata', 'name') === 'config-policy-controller')
    reportFluxVariable(getDecidingFields(origin), origin)
  if (kind === 'PolicyException') {
    at.report('note', adviseOnCelException(origin, settings))
  } else if (isPolicyKind(kind)) {
    at.report('note', 'this needs no migration: copy it to your policies')
  } else if (looksLikePolicy(value, kind)) {
    at.report(
      'omitted',
      `${kind || 'an object without a kind'} of ${apiVersion || 'no apiVersion'} is not known`,
    )
  }
  return []
}

/** A misspelt kind or group must not drop a policy silently. */
function looksLikePolicy(value: Record<string, unknown>, kind: string): boolean {
  return (
    /^Cluster(Image)?Policy$/i.test(kind) ||
    /"(verifyImages|authorities)":\[/.test(JSON.stringify(value))
  )
}

/** Each note once, by file and position. */
export function inOrder(notes: readonly MigrationNote[]): MigrationNote[] {
  const distinct = new Map(notes.map((note) => [JSON.stringify(note), note]))
  return [...distinct.values()].sort(
    (a, b) => compareTexts(a.file, b.file) || a.line - b.line || a.column - b.column,
  )
}

/**
 * Adds a note to each policy that occurs twice in the input, for example in a chart's sources and
 * in its rendered output.
 */
function reportDuplicates(origins: readonly Origin[]): Origin[] {
  const policies = origins.filter(({ object }) => migratableKind(object.value))
  const identify = ({ object: { value } }: Origin) =>
    [value.kind, textAt(value, 'metadata', 'namespace'), textAt(value, 'metadata', 'name')].join()
  return groupsOf(policies, identify).flatMap(([first, ...others]) =>
    others.map((other) => {
      const { file, line } = first.place
      const at = other.fork().at('metadata', 'name')
      at.report(
        'note',
        `${file}:${line} has a policy of the same name, and a cluster has only one: both are migrated, so leave out the one that you do not use`,
      )
      return at
    }),
  )
}
