import { loadTrust } from '#cli/config/trust/store.ts'
import { textAt } from '#shared/json/fields.ts'
import { connaisseurPath, migratableKind } from '#shared/policy/document/foreign.ts'
import { isPolicyKind } from '#shared/policy/document/kinds.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { compareTexts } from '#shared/policy/types.ts'
import { planConnaisseur } from './connaisseur/values.ts'
import { findSecret } from './inputs.ts'
import { planKyverno } from './kyverno/policy.ts'
import type { MigrationNote, Origin } from './notes.ts'
import {
  failClosed,
  type MigrationOptions,
  type MigrationSettings,
  type PolicyPlan,
} from './plan.ts'
import { writePolicy } from './policy.ts'
import { planPolicyController } from './policy-controller/policy.ts'
import { readTrustRoots } from './policy-controller/trust-roots.ts'
import { TestWriter } from './tests.ts'

export interface MigratedPolicy {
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

export interface Migration {
  policies: MigratedPolicy[]
  notes: MigrationNote[]
  /** Contents by path, relative to the output folder. */
  files: [string, string][]
}

/** Translates all objects. They are read together, because one may refer to another. */
export async function migrate(
  origins: readonly Origin[],
  options: MigrationOptions,
): Promise<Migration> {
  const trustRoots = await readTrustRoots(origins)
  const plans = createPlans(origins, {
    ...options,
    trustRoots,
    secret: (name, namespace) => findSecret(origins, name, namespace),
  })
  const remotes = [...trustRoots.values()].filter((each) => 'mirror' in each)
  const load = await loadOptions(remotes.map(({ mirror }) => mirror))
  const tests = new TestWriter()
  const policies: MigratedPolicy[] = []
  const files: Migration['files'] = []
  const stems = new Set<string>()
  for (const planned of plans) {
    const { plan, stem } = uniquelyNamed(planned, stems)
    const written = await writePolicy(plan, load)
    if (written === undefined) continue
    const { name, namespace, origin, actions } = plan
    const file = `policies/${stem}.yaml`
    files.push([file, written.text])
    policies.push({
      name,
      ...(namespace && { namespace }),
      file,
      source: `${origin.file}:${origin.place.line}`,
      actions,
      closed: origin.notes.some(({ level }) => level === 'closed'),
      cases: tests.add(plan, stem, written.attestors),
    })
  }
  for (const [name, text] of tests.files()) files.push([`tests/${name}`, text])
  for (const { root } of remotes) if (root !== undefined) files.push([root.file, root.text])
  const notes = [...origins, ...plans.map(({ origin }) => origin)].flatMap((each) => each.notes)
  return { policies, notes, files }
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
  const reason = `required would also admit an image that satisfies only a part of ${lenient.title}: enforce that rule, or add attestors here`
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
  if (kind === 'PolicyException' && apiVersion.startsWith('kyverno.io/')) {
    at.report(
      'closed',
      'write this as a PolicyException of policies.kyverno.io; until then it exempts nothing',
    )
  } else if (isPolicyKind(kind) || kind === 'PolicyException') {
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

/** Rules may have any text for a name, and policies of several sources may share one. */
function uniquelyNamed(plan: PolicyPlan, stems: Set<string>) {
  const base = toSlug(plan.name)
  const prefix = plan.namespace === undefined ? '' : `${toSlug(plan.namespace)}_`
  let name = base
  // `images` is the folder of the tests' layouts.
  for (let number = 2; stems.has(prefix + name) || prefix + name === 'images'; number++) {
    name = `${base}-${number}`
  }
  stems.add(prefix + name)
  return { plan: { ...plan, name }, stem: prefix + name }
}

/** Leaves room for a number within the 63 characters of a label. */
function toSlug(name: string): string {
  const plain = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 58)
  return plain.replaceAll(/^-|-$/g, '') || 'policy'
}

/** Loads as any config would that has the key services and mirrors; the notes say which those are. */
async function loadOptions(mirrors: readonly string[]): Promise<LoadOptions> {
  const now = Date.now()
  const { options } = await loadTrust([], '', now)
  // The public root stands in for those that `countersign trust` has yet to fetch.
  const trustedRoot = (mirror = '') =>
    options.trustedRoot(mirror === '' || mirrors.includes(mirror) ? undefined : mirror)
  return {
    ...options,
    trustedRoot,
    now,
    kmsRegion: 'us-east-1',
    kmsVault: { address: 'https://vault.invalid' },
  }
}

/** Each note once, by file and position. */
export function inOrder(notes: readonly MigrationNote[]): MigrationNote[] {
  const distinct = new Map(notes.map((note) => [JSON.stringify(note), note]))
  return [...distinct.values()].sort(
    (a, b) => compareTexts(a.file, b.file) || a.line - b.line || a.column - b.column,
  )
}
