import { editDistance } from '../../edit-distance.ts'
import { textAt } from '../../json/fields.ts'
import {
  isMutatingKind,
  isNamespacedKind,
  POLICY_SCOPES,
  type PolicyKind,
  type SkippedPolicy,
} from '../types.ts'
import { migrateAdvice } from './foreign.ts'
import type { LoadOptions } from './options.ts'
import { addNote, type Diagnostics, own, type Path, unsupportedValue } from './shape.ts'

/** The API group of the documents. */
export const POLICY_GROUP = 'policies.kyverno.io'

/** The kinds that can be loaded. */
export type DocumentKind = PolicyKind | 'PolicyException'

const KINDS = [...Object.keys(POLICY_SCOPES), 'PolicyException']

/** The versions that Kyverno serves. All versions of a kind are equivalent. */
function listVersions(kind: DocumentKind): string[] {
  return ['v1', 'v1beta1', ...(isPolicyKind(kind) && isNamespacedKind(kind) ? [] : ['v1alpha1'])]
}

/** The group of Kyverno's legacy PolicyException, which is a real kind rather than a typo. */
const OLD_GROUP = 'kyverno.io'

const IGNORE_ADVICE =
  '; move it out of the policy folder, or to skip such kinds, set ignoreOtherKinds: true in the config'

/**
 * The kind of a loadable object. Any other object yields undefined and an error, or a warning with
 * `ignoreOtherKinds`. A misspelt kind is always an error, so that a typo cannot drop a policy.
 */
export function readKind(
  value: Record<string, unknown>,
  path: Path,
  options: LoadOptions,
  { errors, notes }: { errors: Diagnostics; notes: Diagnostics },
): DocumentKind | undefined {
  const apiVersion = own(value, 'apiVersion')
  const kind = own(value, 'kind')
  const migrate = migrateAdvice(value)
  if (typeof apiVersion !== 'string' || typeof kind !== 'string') {
    if (typeof apiVersion !== 'string') errors.add([...path, 'apiVersion'], 'Required value')
    if (typeof kind !== 'string') errors.add([...path, 'kind'], `Required value${migrate}`)
    return undefined
  }
  const [group, version = ''] = apiVersion.split('/')
  const what = `${kind} of ${apiVersion}`
  if (isDocumentKind(kind) && group === POLICY_GROUP) {
    if (listVersions(kind).includes(version)) return kind
    const served = listVersions(kind).map((each) => `${POLICY_GROUP}/${each}`)
    const message = unsupportedValue(apiVersion, served)
    return errors.add([...path, 'apiVersion'], message, 'POLICY_UNSUPPORTED')
  }
  if (options.ignoreOtherKinds && !isTypo(kind, group)) {
    addNote(
      notes,
      [...path, 'kind'],
      `${what} is ignored: it is not a kind of policy that Countersign runs${migrate}`,
    )
    return undefined
  }
  const advice = isTypo(kind, group) ? '' : IGNORE_ADVICE
  return errors.add(
    [...path, 'kind'],
    `${what}: only ${KINDS.slice(0, -1).join(', ')} and ${KINDS.at(-1)} of ${POLICY_GROUP} can be loaded${migrate || advice}`,
    'POLICY_UNSUPPORTED',
  )
}

const ENGINE_VERSION = /^((policies\.)?kyverno\.io|policy\.sigstore\.dev)\//

/** Describes an object that `readKind` has left out, if it is a policy of Kyverno or of Sigstore. */
export function describeSkipped(value: Record<string, unknown>): SkippedPolicy | undefined {
  const [kind = '', apiVersion = ''] = [textAt(value, 'kind'), textAt(value, 'apiVersion')]
  if (!ENGINE_VERSION.test(apiVersion) || !kind.endsWith('Policy')) return undefined
  const metadata = own(value, 'metadata')
  const isNamespaced = kind === 'Policy' || kind.startsWith('Namespaced')
  const namespace = isNamespaced ? textAt(metadata, 'namespace') : undefined
  return { kind, key: [namespace, textAt(metadata, 'name')].filter(Boolean).join('/') }
}

function isDocumentKind(kind: string): kind is DocumentKind {
  return KINDS.includes(kind)
}

/** True for a loadable kind that is misspelt, in the wrong case, or in the wrong group. */
export function isTypo(kind: string, group: string | undefined): boolean {
  if (kind === 'PolicyException' && group === OLD_GROUP) return false
  // Other projects have kinds such as RoutingPolicy, which are as close to MutatingPolicy.
  const candidates = KINDS.filter((ours) => !isMutatingKind(ours) || group?.endsWith(OLD_GROUP))
  return candidates.some((ours) => isNear(ours.toLowerCase(), kind.toLowerCase()))
}

/** The largest edit distance treated as a typo. No other Kyverno kind is this close to ours. */
const MAX_TYPO_EDITS = 3

function isNear(a: string, b: string): boolean {
  if (Math.abs(a.length - b.length) > MAX_TYPO_EDITS) return false
  return editDistance([...a], [...b]) <= MAX_TYPO_EDITS
}

/** True for a kind of policy that can be loaded. */
export function isPolicyKind(kind: string): kind is PolicyKind {
  return Object.hasOwn(POLICY_SCOPES, kind)
}
