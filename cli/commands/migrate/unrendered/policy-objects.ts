import { HAS_POLICY, NAMES_POLICY, readTextOrEmpty } from '#cli/common/gitops/mentions.ts'
import { stringAt } from '#shared/json/fields.ts'
import { eachObjectOfKinds } from '#shared/tools/apiserver/input/stream.ts'
import { HEADER_START } from '#shared/tools/migrate/policy.ts'

const KINDS = new Set([
  'ClusterPolicy',
  'Policy',
  'PolicyException',
  'ClusterImagePolicy',
  'TrustRoot',
  'GeneratingPolicy',
  'NamespacedGeneratingPolicy',
  'DeletingPolicy',
  'NamespacedDeletingPolicy',
])

/** Like `HAS_POLICY`, but a policy that is only quoted, as in a test of Chainsaw, does not count. */
export function hasPolicyObject(file: string): boolean {
  return listPolicyObjects(file).length > 0
}

export function listPolicyObjects(file: string): unknown[] {
  const text = readTextOrEmpty(file)
  // The output of an earlier run may be below a kustomization, which has no reason to list it.
  if (!HAS_POLICY.test(text) || text.startsWith(`# ${HEADER_START}`)) return []
  return Array.from(eachObjectOfKinds(file, text, KINDS), ({ value }) => value).filter((value) =>
    HAS_POLICY.test(`apiVersion: ${stringAt(value, 'apiVersion')}`),
  )
}

const SUPPORTING = /kind["']?: *["']?(CustomResourceDefinition|Secret)/

/** True for a file that has a policy, or an object or values that a translation may need. */
export function mayBeNeeded(file: string): boolean {
  const text = readTextOrEmpty(file)
  if (/\bvalidators["']?:/.test(text)) return true
  return /\bapiVersion["']?:/.test(text) && (NAMES_POLICY.test(text) || SUPPORTING.test(text))
}
