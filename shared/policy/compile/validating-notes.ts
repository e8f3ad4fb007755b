import { isRecord } from '../../json.ts'
import { addNote, type Diagnostics, own, type Path } from '../document/shape.ts'
import type { CompiledPolicy, ResourceRule } from '../types.ts'
import { splitByLabels } from '../unlabelled.ts'
import { pathsIn, selectsObjects } from '../update/affected.ts'

/** Warns of what a valid ValidatingPolicy does not do, although its author may expect it to. */
export function addValidatingNotes(
  policy: CompiledPolicy,
  written: unknown,
  path: Path,
  notes: Diagnostics,
): void {
  const generation = ['autogen', 'validatingAdmissionPolicy', 'enabled']
  const at = (from: unknown, name: string) => (isRecord(from) ? own(from, name) : undefined)
  if (generation.reduce(at, written) === true) {
    const message =
      'no ValidatingAdmissionPolicy is generated: the validate function enforces this policy'
    addNote(notes, [...path, ...generation], message)
  }
  if (policy.validations.length + policy.auditAnnotations.length === 0) {
    addNote(notes, path, 'the policy has no validations, so every request passes it')
  }
  if (readsFinalizersOnUpdate(policy)) {
    const message =
      'the policy reads finalizers, but an update that only removes a finalizer always passes: to protect a finalizer, use a ValidatingAdmissionPolicy'
    addNote(notes, [...path, 'validations'], message)
  }
  if (selectsObjects(policy)) addSelectorNotes(policy, path, notes)
}

function addSelectorNotes(policy: CompiledPolicy, path: Path, notes: Diagnostics): void {
  for (const [index, rule] of policy.matchConstraints.resourceRules.entries()) {
    const requests = splitByLabels(rule)
      .unlabelled.filter(maySendAny)
      .map(({ operations, resources }) => `${operations.join(' and ')} of ${resources.join(', ')}`)
    if (requests.length === 0) continue
    const message = `objectSelector does not work for ${requests.join(', and ')}, because such a request does not have the labels of the Pod or workload: move these requests to a policy without objectSelector, which can read the labels with resource.Get`
    addNote(notes, [...path, 'matchConstraints', 'resourceRules', index], message)
  }
}

/** False for the CONNECT in a wildcard such as `deployments/*`: only core resources have one. */
function maySendAny({ apiGroups, resources }: ResourceRule): boolean {
  const isCore = apiGroups.includes('') || apiGroups.includes('*')
  return isCore || resources.some((entry) => !entry.endsWith('/*'))
}

function readsFinalizersOnUpdate(policy: CompiledPolicy): boolean {
  const operations = policy.matchConstraints.resourceRules.flatMap((rule) => rule.operations)
  return (
    (operations.includes('UPDATE') || operations.includes('*')) &&
    [...policy.matchConditions, ...policy.variables, ...policy.validations]
      .flatMap(({ expression }) => pathsIn(expression.ast))
      .some((path) => path[1] === 'finalizers')
  )
}
