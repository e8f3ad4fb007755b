import type { GroupVersionKind } from '../../../admission/types.ts'
import { editDistance } from '../../../edit-distance.ts'
import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { parseGroupVersion } from '../../apiserver/api-version.ts'
import type { Catalog } from '../../apiserver/catalog.ts'
import { resemblesKyvernoDocument } from '../../apiserver/input/objects.ts'

/** The groups that Kubernetes serves only on request, or no longer, and that the catalog lacks. */
const OTHER_BUILT_IN_GROUPS =
  /^(internal\.apiserver|storagemigration|settings|auditregistration)\.k8s\.io$/

/** The group of a CRD is a domain name with a dot. */
const CUSTOM_API_VERSION = /^[a-z\d-]+(\.[a-z\d-]+)+\/v\d[a-z\d]*$/
const KIND_NAME = /^[A-Za-z][A-Za-z\d-]{0,62}$/

/** The parts that people add to a built-in group, as in `apps.k8s.io` or `rbac.kubernetes.io`. */
const COMMON_LABELS = ['core', 'k8s', 'kubernetes', 'io', 'com']

/** Two edits cover a swap of neighbouring letters. */
const MAX_GROUP_EDITS = 2

export function getGroupVersionKind(object: JsonObject): GroupVersionKind {
  return { ...parseGroupVersion(stringAt(object, 'apiVersion')), kind: stringAt(object, 'kind') }
}

/**
 * True if a CRD that was not given may serve this object. That excludes a misspelling of a known
 * kind or group, and a version that a known kind does not have.
 */
export function mayBeCustom(object: JsonObject, { knownKinds }: Catalog): boolean {
  const { group, kind } = getGroupVersionKind(object)
  if (!CUSTOM_API_VERSION.test(stringAt(object, 'apiVersion')) || !KIND_NAME.test(kind))
    return false
  if (OTHER_BUILT_IN_GROUPS.test(group) || resemblesKyvernoDocument({ object })) return false
  return !knownKinds.some(({ gvk, custom }) => {
    if (gvk.group === group) return !custom || isSameWord(gvk.kind, kind)
    return !custom && isSameWord(gvk.kind, kind) && resemblesGroup(group, gvk.group)
  })
}

/** Allows one wrong letter or a swap. Two wrong letters would confuse TCPRoute with TLSRoute. */
function isSameWord(one: string, other: string): boolean {
  if (Math.abs(one.length - other.length) > 1) return false
  const [a, b] = [one.toLowerCase(), other.toLowerCase()]
  const edits = editDistance(a, b)
  return edits <= 1 || (edits === 2 && [...a].sort().join() === [...b].sort().join())
}

function resemblesGroup(written: string, builtIn: string): boolean {
  const labels = [...builtIn.split('.'), ...COMMON_LABELS]
  if (written.endsWith('.k8s.io') || written.split('.').every((each) => labels.includes(each)))
    return true
  return (
    Math.abs(written.length - builtIn.length) <= MAX_GROUP_EDITS &&
    editDistance(written, builtIn) <= MAX_GROUP_EDITS
  )
}

/** What a CRD would say about a kind. */
export interface GuessedDefinition {
  group: string
  kind: string
  plural: string
  scope: string
  /** The first one is stored. */
  versions: readonly string[]
}

/** A stand-in for a CRD, which takes any object as it is written. */
export function createDefinition(guessed: GuessedDefinition): JsonObject {
  const { group, kind, plural, scope } = guessed
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  }
  const versions = guessed.versions.map((name, index) => ({
    name,
    served: true,
    storage: index === 0,
    schema,
  }))
  // Nothing says how the versions differ, so a policy for another version cannot be decided.
  const conversion = { strategy: versions.length > 1 ? 'Webhook' : 'None' }
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope, names: { plural, kind }, versions, conversion },
  }
}
