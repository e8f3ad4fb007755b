import { findController } from '../../../admission/owner.ts'
import { objectsAt, stringAt, stringsAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import { VERIFIED_GROUP } from '../verified-list/names.ts'

// The digest map is stored in a ClusterRole that is bound to nobody. A refresh writes it, and the
// policy in policy.ts reads it. docs/reference/formats.md describes the format.

export { DIGEST_MAP } from '../../apiserver/digest-map.ts'

/** The first minor version of Kubernetes that serves MutatingAdmissionPolicy v1. */
export const DIGEST_MAP_MINOR = 36

const MAP_VERB = 'hint'

/** Each revision of a StatefulSet or DaemonSet gives its Pods another value of this label. */
export const REVISION_LABEL = 'controller-revision-hash'

/** The end of the name of a CronJob's Job, which is the scheduled time in minutes. */
export const SCHEDULED_TIME = '-[0-9]{8}$'

export const DIGEST = 'sha256:[0-9a-f]{64}'

/** The digest that one tag gets in the new Pods of one owner. */
export interface MappedTag {
  namespace: string
  /** One of the keys that `listOwnerKeys` gives, or one that starts with `FALLBACK_KEY`. */
  owner: string
  /** The image exactly as the Pod names it. */
  tag: string
  digest: string
}

/**
 * The key of the digests that any owner in a namespace gets, if it has none of its own for the tag.
 * Followed by the image of a Pod's first container, it says that admission adds the tag to such a
 * Pod, which therefore needs the mark. No owner's key has this character.
 */
export const FALLBACK_KEY = '~'

export function isFallback({ owner }: Pick<MappedTag, 'owner'>): boolean {
  return owner.startsWith(FALLBACK_KEY)
}

/** Counts each tag once for each owner. */
export function countOwnedTags(tags: readonly MappedTag[]): number {
  return tags.filter((tag) => !isFallback(tag)).length
}

/**
 * Whoever creates a Pod can write any text as its owner's name and UID. A space would break the
 * map's format, and each further first character would add a rule that every Pod has to search.
 */
const OWNER_KEY = /^[\w.:/+=-]+$/

/**
 * The keys under which the map may have a Pod's digests, the preferred one first. The second serves
 * a revision whose label no Pod has shown yet. Empty for a Pod without a controller, or whose
 * reference to it is unlike any that a controller writes.
 */
export function listOwnerKeys(pod: JsonObject): string[] {
  return readOwnerKeys(pod).filter((key) => OWNER_KEY.test(key))
}

function readOwnerKeys(pod: JsonObject): string[] {
  const owner = findController(pod)
  if (owner === undefined) return []
  const time = new RegExp(SCHEDULED_TIME)
  if (owner.kind === 'Job' && time.test(owner.name)) return [owner.name.replace(time, '')]
  const revision = stringAt(pod, 'metadata', 'labels', REVISION_LABEL)
  const uid = owner.uid ?? ''
  return revision === '' ? [uid] : [`${uid}/${revision}`, uid]
}

/** The resource of a rule is this, followed by the first character of its owners' keys. */
export const RESOURCE_PREFIX = 'owners-'

/**
 * The policy's time grows with the square of the longest list that it searches, and whoever names
 * CronJobs or makes up owners can put all of them under one resource.
 */
export const MAX_NAMES_IN_RULE = 200

export const FALLBACK_RESOURCE = 'fallbacks'

/**
 * The API server converts each name of the role several times for each Pod, however long it is. So
 * this many fallbacks share a name, with commas between them.
 */
const FALLBACKS_IN_NAME = 20

/** The first character of a UID is random, so a Pod searches a small part of the map. */
function getResource(tag: MappedTag): string {
  const [first = ''] = tag.owner
  return isFallback(tag) ? FALLBACK_RESOURCE : RESOURCE_PREFIX + first
}

function splitInto(size: number, all: readonly string[]): string[][] {
  return Array.from({ length: Math.ceil(all.length / size) }, (_, at) =>
    all.slice(at * size, (at + 1) * size),
  )
}

/** The policy relies on the order of the lines, and on the length of a rule. */
export function formatMapRules(tags: readonly MappedTag[]): JsonObject[] {
  const sorted = tags
    .map((each) => ({
      resource: getResource(each),
      line: `${each.namespace} ${each.owner} ${each.tag}@${each.digest}`,
    }))
    .sort((a, b) => compareTexts(a.resource, b.resource) || compareTexts(a.line, b.line))
  return groupsOf(sorted, ({ resource }) => resource).flatMap((same) => {
    const [{ resource }] = same
    const lines = same.map(({ line }) => line)
    const names =
      resource === FALLBACK_RESOURCE
        ? splitInto(FALLBACKS_IN_NAME, lines).map((some) => some.join(','))
        : lines
    return splitInto(MAX_NAMES_IN_RULE, names).map((resourceNames) => ({
      verbs: [MAP_VERB],
      apiGroups: [VERIFIED_GROUP],
      resources: [resource],
      resourceNames,
    }))
  })
}

const LINE = new RegExp(`^(\\S+) (\\S+) ([^\\s@]+)@(${DIGEST})$`)

/** Reads the tags of the map's ClusterRole. It leaves out the lines that the policy cannot use. */
export function parseMap(role: JsonObject): MappedTag[] {
  return objectsAt(role, 'rules').flatMap((rule) => {
    const [resources, names] = [stringsAt(rule, 'resources'), stringsAt(rule, 'resourceNames')]
    const lines = resources.includes(FALLBACK_RESOURCE) ? names.join(',').split(',') : names
    return lines.flatMap((line) => {
      const [, namespace = '', owner = '', tag = '', digest] = LINE.exec(line) ?? []
      const mapped = digest === undefined ? undefined : { namespace, owner, tag, digest }
      return mapped && resources.includes(getResource(mapped)) ? [mapped] : []
    })
  })
}
