import type { AdmissionRequest } from '../../admission/types.ts'
import { equals } from '../../cel/run/equality.ts'
import { listAt, objectAt, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import { getImages } from '../images.ts'
import type { ImageLists, PreparedPolicy } from '../prepare.ts'
import type { RequestView } from '../request-view.ts'
import { addedTo } from './new-images.ts'
import { checksEachImage } from './per-image.ts'

// `kubectl debug` adds an ephemeral container to a Pod. The Pod's other containers run already and
// cannot change in that request, so verifying them again would keep nothing out.

const EPHEMERAL = 'ephemeralContainers'

/**
 * Limits image policies to the containers that a request adds. If the request changes anything else
 * than that, the policies are returned as they are.
 */
export function limitToAddedContainers(
  policies: readonly PreparedPolicy[],
  { request, update }: RequestView,
): readonly PreparedPolicy[] {
  const added = findAddedContainers(request)
  if (update === undefined || added.size === 0) return policies
  return policies.map((prepared) => {
    // The old lists are not filtered, because an error in matching an old image must not count.
    const old = getImages({ ...prepared, references: [] }, update.unchanged)
    const canLimit = old.status === 'ok' && checksEachImage(prepared.policy)
    const selectImages = (lists: ImageLists, view: RequestView) =>
      canLimit ? selectAdded(lists, view, { prepared, added, old: old.map }) : lists
    return { ...prepared, debug: { selectImages } }
  })
}

/** The names of the added ephemeral containers. There are none if the request changes anything else. */
export function findAddedContainers({
  kind,
  object,
  oldObject,
}: AdmissionRequest): ReadonlySet<string> {
  if (kind.group !== '' || kind.kind !== 'Pod' || object === null || oldObject === null)
    return new Set()
  const before = listAt(oldObject, 'spec', EPHEMERAL)
  const after = listAt(object, 'spec', EPHEMERAL)
  const oldNames = new Set(before.map((each) => stringAt(each, 'name')))
  const kept = after.filter((each) => oldNames.has(stringAt(each, 'name')))
  if (!equals(before, kept) || !equals(getRest(oldObject), getRest(object))) return new Set()
  return new Set(after.map((each) => stringAt(each, 'name')).filter((name) => !oldNames.has(name)))
}

/** The Pod without its ephemeral containers, and without what the API server writes in every update. */
function getRest(pod: JsonObject): JsonObject {
  const { managedFields, generation, resourceVersion, ...metadata } = objectAt(pod, 'metadata')
  const { [EPHEMERAL]: _, ...spec } = objectAt(pod, 'spec')
  return { ...pod, metadata, spec }
}

interface Change {
  prepared: PreparedPolicy
  /** The names of the added containers. */
  added: ReadonlySet<string>
  /** The policy's lists for the old Pod. */
  old: ImageLists
}

/** The view may differ from the request as it was sent, because tags are pinned in it. */
function selectAdded(lists: ImageLists, view: RequestView, change: Change): ImageLists {
  const containers = view.extraction.status === 'ok' ? view.extraction.found.images : []
  const images = containers
    .filter(({ extractor, container }) => extractor === EPHEMERAL && change.added.has(container))
    .map(({ image }) => image)
  const select = (name: string, list: readonly string[]) => {
    if (!change.prepared.extractors.some((extractor) => extractor.name === name))
      return name === EPHEMERAL ? images : []
    // An extractor may list an image once, although a second container now runs it.
    const fresh = new Set([...addedTo(change.old[name] ?? [], list), ...images])
    return list.filter((image) => fresh.has(image))
  }
  return Object.fromEntries(Object.entries(lists).map(([name, list]) => [name, select(name, list)]))
}
