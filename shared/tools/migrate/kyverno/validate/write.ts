import { textAt } from '#shared/json/fields.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { type FileNames, sortBySource } from '../../file-names.ts'
import type { OnProgress } from '../../plan.ts'
import { type ExceptionPlan, formatException, formatPolicy } from './documents.ts'
import type { ValidatingPlan } from './plan.ts'

/** Writes the plans as YAML, and their exceptions. A rule is written whole, or not at all. */
export async function writeValidating(
  planned: readonly ValidatingPlan[],
  names: FileNames,
  options: LoadOptions,
  onProgress?: OnProgress,
) {
  const all = names.takeAll(planned).map((each) => ({ ...each, text: formatPolicy(each.plan) }))
  for (const [done, { plan, text }] of all.entries()) {
    await onProgress?.('checking', done, all.length)
    const exceptions = groupExceptions([plan]).map((each, index) =>
      formatException({ ...each, name: `exception-${index}` }),
    )
    const files = [{ name: plan.name, text: [text, ...exceptions].join('---\n') }]
    const [error] = (await loadPolicies(files, options)).errors
    if (error === undefined) continue
    plan.origin.notes.length = 0
    plan.origin.report(
      'omitted',
      `the policy for rule ${plan.rule} would not load, because of an error in ${error.path}: ${error.message}`,
    )
  }
  const policies = all.filter(({ plan }) =>
    plan.origin.notes.every(({ level }) => level === 'note'),
  )
  const exceptions = names
    .takeAll(groupExceptions(sortBySource(policies.map(({ plan }) => plan))), 'exception')
    .map((each) => ({ ...each, text: formatException(each.plan) }))
  return { policies, exceptions }
}

/** An exception to a namespaced policy has to be in that policy's namespace. */
function groupExceptions(plans: readonly ValidatingPlan[]): ExceptionPlan[] {
  const groups: (ExceptionPlan & { policies: ValidatingPlan[] })[] = []
  for (const plan of plans) {
    for (const { origin, expiresAt, conditions } of plan.exemptions) {
      const metadata = (field: string) => textAt(origin.object.value, 'metadata', field)
      const namespace = plan.namespace ?? metadata('namespace') ?? 'default'
      const same = groups.find(
        (each) =>
          each.origin === origin &&
          each.namespace === namespace &&
          JSON.stringify(each.conditions) === JSON.stringify(conditions),
      )
      if (same) same.policies.push(plan)
      else
        groups.push({
          name: metadata('name') ?? plan.name,
          namespace,
          origin,
          expiresAt,
          conditions,
          policies: [plan],
        })
    }
  }
  return groups
}
