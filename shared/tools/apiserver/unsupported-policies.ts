import { getName, stringAt } from '../../json/fields.ts'
import { migrateAdvice } from '../../policy/document/foreign.ts'
import { isPolicyKind, POLICY_GROUP } from '../../policy/document/kinds.ts'
import { parseGroupVersion } from './api-version.ts'
import type { InputObject } from './source.ts'

/** By API group: the project, and which kinds of the group are policies. */
const POLICY_KINDS = new Map<string, readonly [project: string, kinds: RegExp]>([
  [POLICY_GROUP, ['Kyverno', /Policy$/]],
  ['kyverno.io', ['Kyverno', /Policy$/]],
  ['json.kyverno.io', ['Kyverno JSON', /Policy$/]],
  ['templates.gatekeeper.sh', ['Gatekeeper', /^ConstraintTemplate$/]],
  // Each template defines a kind of constraint, so these kinds can have any name.
  ['constraints.gatekeeper.sh', ['Gatekeeper', /./]],
  ['mutations.gatekeeper.sh', ['Gatekeeper', /./]],
  ['policies.kubewarden.io', ['Kubewarden', /AdmissionPolicy(Group)?$/]],
  ['policy.sigstore.dev', ['policy-controller', /Policy$/]],
  ['policy.jspolicy.com', ['jsPolicy', /^JsPolicy$/]],
  ['portieris.cloud.ibm.com', ['Portieris', /Policy$/]],
  ['config.ratify.deislabs.io', ['Ratify', /Policy$/]],
])

function findProject({ object }: InputObject): string | undefined {
  const { group } = parseGroupVersion(stringAt(object, 'apiVersion'))
  const [project, kinds] = POLICY_KINDS.get(group) ?? []
  const kind = stringAt(object, 'kind')
  return kinds?.test(kind) && !(group === POLICY_GROUP && isPolicyKind(kind)) ? project : undefined
}

/** True for a policy of a kind that a cluster may enforce, but that Countersign does not run. */
export function isUnsupportedPolicy(input: InputObject): boolean {
  return findProject(input) !== undefined
}

/** `Kyverno's ClusterPolicy require-labels`. */
export function formatUnsupportedPolicy(input: InputObject): string {
  return `${findProject(input)}'s ${stringAt(input.object, 'kind')} ${getName(input.object)}`
}

/** Says that the policy has no part in the verdicts, and whether it can be translated. */
export function describeUnsupportedPolicy(input: InputObject): string {
  const reason = `Countersign does not run this kind${migrateAdvice(input.object)}`
  return `${formatUnsupportedPolicy(input)} is not evaluated: ${reason}`
}
