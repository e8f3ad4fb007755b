import { REVIEWED_ANNOTATION } from '../../admission/image-review.ts'
import { present } from './fields.ts'
import type { Group } from './groups.ts'
import { CONSTANT, choice, type Direction, type Struct, type Summary, wrap } from './summary.ts'

const TEXT: Summary = { ...CONSTANT, type: 'string' }

/** Fields are always present, unless they are given as optionals. */
function struct(name: string, fields: Record<string, Summary>, other?: Summary): Summary {
  const known = new Map(Object.entries(fields))
  const field: Struct['field'] = (key) => {
    const value = known.get(key) ?? other
    return value === undefined || value.shape === 'optional' ? value : present(value)
  }
  return { ...CONSTANT, type: 'map', shape: { name, field } }
}

/** A review puts every image into every list, so the real list can only be shorter. */
function listOf(item: Summary, group: Group): Summary {
  return { ...wrap('list', item), direction: 'decreasing', group }
}

const CONTAINER = struct('object.spec.containers[…]', { image: TEXT })

function optionalContainers(name: string, group: Group): Summary {
  const proves = { ifTrue: [`object.spec.${name}`] }
  return { ...wrap('optional', listOf(CONTAINER, group)), direction: 'decreasing', group, proves }
}

const ANNOTATIONS: Struct = {
  name: 'object.metadata.annotations',
  isSparse: true,
  field: (key) => (key.includes(REVIEWED_ANNOTATION) ? wrap('optional', TEXT) : undefined),
}

const SPEC = struct('object.spec', {
  containers: listOf(CONTAINER, 'workload'),
  initContainers: optionalContainers('initContainers', 'workload'),
  ephemeralContainers: optionalContainers('ephemeralContainers', 'ephemeral'),
})

/** `object` and `request` for a Pod of which the images, the namespace and these fields are known. */
function podInput(
  ofMetadata: Record<string, Summary>,
  ofRequest: Record<string, Summary>,
): [string, Summary][] {
  const metadata = struct('object.metadata', { namespace: TEXT, ...ofMetadata })
  const object = struct('object', { apiVersion: TEXT, kind: TEXT, metadata, spec: SPEC })
  const request = struct('request', {
    namespace: TEXT,
    kind: CONSTANT,
    resource: CONSTANT,
    requestKind: CONSTANT,
    requestResource: CONSTANT,
    object,
    ...ofRequest,
  })
  return [
    ['object', object],
    ['request', request],
  ]
}

const TEXTS = wrap('list', TEXT)

/** Describes the CEL variable `exceptions`. `direction` says whether its lists grow or shrink. */
export function exceptionsInput(direction: Direction): Summary {
  const item = { ...TEXTS, direction }
  return { ...struct('exceptions', {}, item), item }
}

/** The fields that an ImageReview's stand-in request (`podRequest`) shares with the real one. */
export const REVIEW_INPUT: ReadonlyMap<string, Summary> = new Map([
  ...podInput({ annotations: { ...CONSTANT, type: 'map', shape: ANNOTATIONS } }, {}),
  ['oldObject', { ...CONSTANT, missing: ['oldObject'] }],
  ['exceptions', exceptionsInput('constant')],
])

/** The input fields that are equal for all new Pods with the same images and namespace. */
export const CREATION_INPUT: ReadonlyMap<string, Summary> = new Map(
  podInput({}, { operation: TEXT }),
)

/** The variable `images`, given the group that each extractor of the policy depends on. */
export function imagesInput(extractors: Iterable<readonly [string, Group]>): Summary {
  const groups = new Map<string, Group>([
    ['containers', 'workload'],
    ['initContainers', 'workload'],
    ['ephemeralContainers', 'ephemeral'],
    ...extractors,
  ])
  const lists = Object.fromEntries([...groups].map(([name, group]) => [name, listOf(TEXT, group)]))
  const item = Object.values(lists).reduce(choice)
  return { ...struct('images', lists, wrap('optional', TEXTS)), item }
}
