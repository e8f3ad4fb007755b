import { fieldAt, objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import type { ClusterState, RequestAttributes } from '../../apiserver/context.ts'
import { bareNamespace } from '../../apiserver/server/cluster.ts'
import { type GroupResource, resourceText } from '../../apiserver/status.ts'
import { COMPLETE_COST } from '../advice.ts'
import { UNKNOWN_OLD_OBJECT } from '../report.ts'
import type { Placeholders } from './placeholders.ts'
import { type GuessedFields, watchReads, withWatchedFields } from './watch.ts'

export const UNKNOWN_USER = 'it depends on who sends the request; give --user and --group'
export const UNKNOWN_CLIENT =
  'it depends on the options that the client sends; countersign simulate sends those of kubectl'
export const UNKNOWN_REMOVAL =
  'it fails if the update removes stored fields that the manifest lacks (give the previous manifest with --old)'

export function describeUnknownNamespace(name: string): string {
  return `it depends on namespace ${name}; give its Namespace`
}

/** A Namespace of which only the name is known. */
export function guessNamespace(name: string, onRead: () => void): JsonObject {
  const { spec = {}, status = {} } = bareNamespace(name)
  const labels = watchReads(
    { [NAMESPACE_NAME_LABEL]: name },
    (key) => key !== NAMESPACE_NAME_LABEL,
    onRead,
  )
  const metadata = watchReads({ name, labels }, (key) => key !== 'name' && key !== 'labels', onRead)
  return { metadata, spec, status }
}

/** Fields of `spec` that the API server fills in from another object. */
interface Dependency {
  target: string
  kind: string
  source: GroupResource
  /** The field that names the other object. */
  reference: string
  ifNamed: readonly string[]
  /** What the cluster's default object fills in. */
  ifUnnamed: readonly string[]
}

const DEPENDENCIES: readonly Dependency[] = [
  {
    target: 'pods',
    kind: 'PriorityClass',
    source: { group: 'scheduling.k8s.io', resource: 'priorityclasses' },
    reference: 'priorityClassName',
    ifNamed: ['priority', 'preemptionPolicy'],
    ifUnnamed: ['priority', 'preemptionPolicy', 'priorityClassName'],
  },
  {
    target: 'pods',
    kind: 'RuntimeClass',
    source: { group: 'node.k8s.io', resource: 'runtimeclasses' },
    reference: 'runtimeClassName',
    ifNamed: ['overhead', 'nodeSelector', 'tolerations'],
    ifUnnamed: [],
  },
  {
    target: 'persistentvolumeclaims',
    kind: 'StorageClass',
    source: { group: 'storage.k8s.io', resource: 'storageclasses' },
    reference: 'storageClassName',
    ifNamed: [],
    ifUnnamed: ['storageClassName'],
  },
  {
    target: 'ingresses.networking.k8s.io',
    kind: 'IngressClass',
    source: { group: 'networking.k8s.io', resource: 'ingressclasses' },
    reference: 'ingressClassName',
    ifNamed: [],
    ifUnnamed: ['ingressClassName'],
  },
]

/**
 * Finds the fields of a new object that the chain had to guess, or left empty for lack of an
 * object.
 */
export function findGuessedFields(
  request: RequestAttributes,
  written: JsonObject,
  cluster: ClusterState,
): GuessedFields[] {
  if (request.operation === 'DELETE') return []
  const target = resourceText(request.resource.gvr)
  const spec = objectAt(request.object, 'spec')
  if (target === 'services') return drawnPorts(spec, written, request.oldObject)
  if (cluster.isComplete || request.operation !== 'CREATE') return []
  const dependencies = DEPENDENCIES.filter((each) => each.target === target)
  const guesses = dependencies.map((each) => fromClass(each, spec, cluster))
  if (target === 'pods') guesses.push(fromAccount(spec, request.namespace, cluster))
  return guesses.filter(({ keys }) => keys.length > 0)
}

function fromClass(dependency: Dependency, spec: JsonObject, cluster: ClusterState): GuessedFields {
  const { kind, source, reference, ifNamed, ifUnnamed } = dependency
  const name = fieldAt(spec, reference)
  if (typeof name !== 'string') {
    const unknownReason = `it depends on the cluster's default ${kind}; give that, set spec.${reference}, or use --complete if there is none, ${COMPLETE_COST}`
    return { parent: ['spec'], keys: ifUnnamed, unknownReason }
  }
  const isKnown = /^system-(node|cluster)-critical$/.test(name) || cluster.get(source, '', name)
  return {
    parent: ['spec'],
    keys: isKnown ? [] : ifNamed,
    unknownReason: `it depends on ${kind} ${name}; give that ${kind}`,
  }
}

function fromAccount(spec: JsonObject, namespace: string, cluster: ClusterState): GuessedFields {
  const name = stringAt(spec, 'serviceAccountName')
  const isKnown =
    spec.imagePullSecrets ??
    cluster.get({ group: '', resource: 'serviceaccounts' }, namespace, name)
  const unknownReason = `it depends on the pull secrets of ServiceAccount ${namespace}/${name}; give that ServiceAccount`
  return { parent: ['spec'], keys: isKnown ? [] : ['imagePullSecrets'], unknownReason }
}

function drawnPorts(
  spec: JsonObject,
  written: JsonObject,
  old: JsonObject | null,
): GuessedFields[] {
  const chosen = [written, old]
    .flatMap((each) => objectsAt(each, 'spec', 'ports'))
    .map(({ nodePort }) => nodePort)
  const unknownReason = 'it depends on the node port that the API server picks; set nodePort'
  return objectsAt(spec, 'ports').flatMap(({ nodePort }, index) =>
    nodePort && !chosen.includes(nodePort)
      ? [{ parent: ['spec', 'ports', index], keys: ['nodePort'], unknownReason }]
      : [],
  )
}

/** Wraps a request so that reading a part that the input did not give marks the check unknown. */
export function withWatches(
  request: RequestAttributes,
  {
    written,
    isUserKnown,
    isOldKnown,
    placeholders,
    unknownImages = [],
  }: {
    written: JsonObject
    isUserKnown: boolean
    isOldKnown: boolean
    placeholders?: Placeholders | undefined
    unknownImages?: readonly GuessedFields[] | undefined
  },
  { cluster, markUnknown }: { cluster: ClusterState; markUnknown: (reason: string) => void },
): RequestAttributes {
  const { user, object, oldObject, options } = request
  const open = placeholders?.listGuesses() ?? []
  const whole = <Value extends object>(value: Value, text: string) =>
    watchReads(
      value,
      () => true,
      () => markUnknown(text),
    )
  return {
    ...request,
    user: isUserKnown ? user : whole(user, UNKNOWN_USER),
    object:
      object &&
      withWatchedFields(
        object,
        [...findGuessedFields(request, written, cluster), ...open, ...unknownImages],
        markUnknown,
      ),
    options:
      options &&
      watchReads(
        options,
        (key) => key.startsWith('field'),
        () => markUnknown(UNKNOWN_CLIENT),
      ),
    oldObject:
      oldObject &&
      (isOldKnown
        ? withWatchedFields(oldObject, open, markUnknown)
        : whole(oldObject, UNKNOWN_OLD_OBJECT)),
  }
}
