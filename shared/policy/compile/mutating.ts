import { sha256, toHex, utf8 } from '../../bytes.ts'
import { valueAt } from '../../json/fields.ts'
import { isRecord } from '../../json.ts'
import { listExpressions } from '../document/expressions.ts'
import type { PolicySpec } from '../document/schema.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { matchesPodCreation } from '../match.ts'
import type { CompiledPolicy } from '../types.ts'
import { type AutogenVariant, autogenVariants, parseCustomController } from './autogen.ts'

// What compiling a MutatingPolicy adds to the steps of the other kinds.

/**
 * The variants for Pod controllers. Only their rules differ from the policy, since they see a
 * template as a Pod. Kyverno's JSON patches never reached a template, and starting to change those
 * would restart workloads, so such a policy has to name its controllers.
 */
export function listMutatingVariants(spec: unknown): AutogenVariant[] {
  if (!isRecord(spec)) return []
  const isNamed = Array.isArray(valueAt(spec, 'autogen', 'podControllers', 'controllers'))
  if (!isNamed && listExpressions(spec, []).some(({ role }) => role === 'jsonPatch')) return []
  const { matchConstraints, autogen } = spec
  return autogenVariants({ matchConstraints, autogen }, new Map())
    .filter(({ config }) => config !== 'extract')
    .map((each) => ({ ...each, spec: { ...spec, matchConstraints: each.spec.matchConstraints } }))
}

/**
 * Marks a policy that has the `ALLOW_UNVERIFIED` annotation. The annotation is outside the spec, so
 * it is added to the hash here.
 */
export async function allowUnverified(policy: CompiledPolicy): Promise<CompiledPolicy> {
  const hash = toHex(await sha256(utf8(`${policy.hash} allowsUnverified`)))
  return { ...policy, hash, allowsUnverified: true }
}

/** Warns of what a valid MutatingPolicy does not do, although its author may expect it to. */
export function addMutatingNotes(
  policy: CompiledPolicy,
  { autogen, evaluation }: PolicySpec,
  path: Path,
  notes: Diagnostics,
): void {
  const note = (at: Path, message: string) => addNote(notes, [...path, ...at], message)
  if (evaluation?.mutateExisting?.enabled)
    note(
      ['evaluation', 'mutateExisting'],
      'existing objects are not mutated: the policy applies only to new requests',
    )
  if (autogen?.mutatingAdmissionPolicy?.enabled)
    note(
      ['autogen', 'mutatingAdmissionPolicy'],
      'no MutatingAdmissionPolicy is generated: the mutate function applies this policy',
    )
  if (autogen?.podControllers?.controllers?.some(parseCustomController))
    note(
      ['autogen', 'podControllers', 'controllers'],
      'the templates of custom workloads are not mutated, but their Pods are',
    )
  if (policy.mutations?.length === 0) note([], 'the policy has no mutations, so it changes nothing')
  if (rewritesImagesOnlyOnCreate(policy))
    note(
      ['matchConstraints', 'resourceRules'],
      'the policy reads images but does not match UPDATE: if it rewrites them, applying a manifest again brings the original images back, so add UPDATE to operations',
    )
}

function rewritesImagesOnlyOnCreate({ matchConstraints, mutations = [] }: CompiledPolicy): boolean {
  const operations = matchConstraints.resourceRules.flatMap((rule) => rule.operations)
  return (
    matchesPodCreation(matchConstraints) &&
    !operations.some((each) => each === 'UPDATE' || each === '*') &&
    mutations.some(
      ({ expression: { source } }) =>
        /\.image\b/.test(source) && /\bimage\s*:|\/image\b/.test(source),
    )
  )
}
