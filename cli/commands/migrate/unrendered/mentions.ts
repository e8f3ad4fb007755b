import { readFileSync } from 'node:fs'
import { decodeText } from '#cli/files/encoding.ts'
import { statIfThere } from '#cli/files/paths.ts'
import { stringAt } from '#shared/json/fields.ts'
import { MAX_EXPORT_BYTES } from '#shared/limits/inputs.ts'
import { eachObjectOfKinds } from '#shared/tools/apiserver/input/stream.ts'
import { HEADER_START } from '#shared/tools/migrate/policy.ts'

const API_VERSION = String.raw`(?:^|[{,])[ \t-]*["']?apiVersion["']?: *["']?(?:(?:policies\.)?kyverno\.io|policy\.sigstore\.dev)/`

/** Matches a file that has a policy or an exception of the kinds that are migrated or reported. */
export const HAS_POLICY = new RegExp(API_VERSION, 'm')

/** Also matches what patches or installs one. Templates and patches cannot be parsed as objects. */
export const NAMES_POLICY = new RegExp(
  String.raw`${API_VERSION}|kind["']?: *["']?Cluster(?:Image)?Policy\b|kyverno[-/]policies|config-policy-controller`,
  'm',
)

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

/** The text of a regular file, or an empty one. Whoever needs the file reports why it is unreadable. */
export function readTextOrEmpty(file: string): string {
  const stats = statIfThere(file)
  if (!stats?.isFile() || stats.size > MAX_EXPORT_BYTES) return ''
  try {
    return decodeText(readFileSync(file))
  } catch {
    return ''
  }
}
