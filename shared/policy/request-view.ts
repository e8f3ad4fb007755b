import type { AdmissionRequest } from '../admission/types.ts'
import type { Faulted } from '../cel/fault.ts'
import { KYVERNO_CONTEXT_VALUES } from '../cel/library/kyverno-context.ts'
import type { Activation } from '../cel/run/frame.ts'
import { CelError } from '../cel/values.ts'
import { AdmissionError } from '../errors.ts'
import { addedImages } from '../image/change.ts'
import { type Extraction, extractImages } from '../image/extract.ts'
import type { JsonObject, JsonValue } from '../json.ts'
import { isNamespace, namespaceOf } from './selector.ts'

/**
 * A request as policies see it, with everything that is derived from it once. Lives as long as the
 * request.
 */
export interface RequestView {
  readonly request: AdmissionRequest
  /** The variables every expression may use: `object`, `oldObject`, `request`, `namespaceObject` and the libraries of Kyverno. */
  readonly activation: Activation
  /** The images of the object, or why they cannot be read. Every policy that is applied needs them. */
  readonly extraction: { status: 'ok'; found: Extraction } | { status: 'error'; message: string }
  /** Present on an UPDATE of an object whose images can be read: where it is absent, every image is new. */
  readonly update?: Update
  /** The namespace lookup, shared by all views of one request. */
  readonly namespace: { state: NamespaceState }
  /** Results by policy, so that evaluating again does not match every image again. */
  readonly memo: Map<object, Map<string, unknown>>
  /** Makes the views of other spellings in place of `createView`, for a scan that watches what is read. */
  readonly derive?: typeof createView
}

/** The changes of an UPDATE. */
export interface Update {
  /** The images of containers that the old object does not have at the same place. */
  added: ReadonlySet<string>
  /** The same request, had it changed nothing. */
  unchanged: RequestView
}

/** The lookup of the request's namespace; `object` is null if there is no such namespace. */
export type NamespaceState =
  | { status: 'unasked' }
  | { status: 'known'; object: JsonObject | null }
  | ({ status: 'unknown'; message: string } & Faulted)

/**
 * The view of a request. An absent object is null, as in the API server's match conditions; Kyverno
 * makes it an empty object, which inverts every `object != null` and turns every DELETE into an
 * error. `before`, a view of the same request with another object, lends its namespace lookup.
 */
export function createView(request: AdmissionRequest, before?: RequestView): RequestView {
  const object = presentObject(request)
  const namespace = before?.namespace ?? { state: initialState(request) }
  const view: RequestView = {
    request,
    activation: {
      object,
      oldObject: request.oldObject,
      request: requestValue(request, object),
      namespaceObject: () => namespaceValue(namespace.state),
      ...KYVERNO_CONTEXT_VALUES,
    },
    extraction: extractionOf(request),
    namespace,
    memo: new Map(),
  }
  const update = updateOf(view)
  return update === undefined ? view : { ...view, update }
}

function updateOf(view: RequestView): Update | undefined {
  const { request, extraction } = view
  const { operation, object, oldObject } = request
  if (operation !== 'UPDATE' || oldObject === null || extraction.status === 'error')
    return undefined
  if (object === oldObject) return { added: new Set(), unchanged: view }
  const unchanged = createView({ ...request, object: oldObject }, view)
  if (unchanged.extraction.status === 'error') return undefined
  const added = addedImages(unchanged.extraction.found.images, extraction.found.images)
  return { added, unchanged }
}

/**
 * False on DELETE, where neither digests nor evidence are demanded: otherwise an object older than
 * the policy could never be deleted. The validations still decide.
 */
export function runsImages({ request }: RequestView): boolean {
  return request.operation !== 'DELETE'
}

/**
 * Cluster-scoped objects have no namespace. Nor does a Namespace, although its request names
 * itself.
 */
function initialState(request: AdmissionRequest): NamespaceState {
  const isOutside = isNamespace(request) || namespaceOf(request) === undefined
  return isOutside ? { status: 'known', object: null } : { status: 'unasked' }
}

function namespaceValue(state: NamespaceState): JsonValue | CelError {
  if (state.status === 'known') return state.object
  return state.status === 'unknown'
    ? new CelError(state.message, state.fault)
    : new CelError('namespaceObject was not looked up')
}

/** On DELETE Go clients may send `{}` for no object. */
function presentObject({ operation, object }: AdmissionRequest): JsonValue {
  const isEmpty = operation === 'DELETE' && object !== null && Object.keys(object).length === 0
  return isEmpty ? null : object
}

const OPTIONAL_MEMBERS = [
  'subResource',
  'requestKind',
  'requestResource',
  'requestSubResource',
  'name',
  'namespace',
  'dryRun',
  'options',
] as const

/** The CEL variable `request`. Empty members are left unset, as in the review's JSON. */
function requestValue(request: AdmissionRequest, object: JsonValue): Record<string, unknown> {
  const { userInfo, operation, kind, resource, oldObject } = request
  const value: Record<string, unknown> = {
    uid: request.uid,
    kind,
    resource,
    operation,
    userInfo,
    object,
    oldObject,
  }
  for (const name of OPTIONAL_MEMBERS) {
    const member = request[name]
    if (member !== undefined && member !== '' && member !== null) value[name] = member
  }
  return value
}

function extractionOf(request: AdmissionRequest): RequestView['extraction'] {
  try {
    return { status: 'ok', found: extractImages(request) }
  } catch (error) {
    if (error instanceof AdmissionError) return { status: 'error', message: error.message }
    throw error
  }
}

/**
 * Memoizes `make` for the request. Keys are scoped by `owner`, so one key always holds one type.
 */
export function remember<T>(owner: object, view: RequestView, key: string, make: () => T): T {
  let known = view.memo.get(owner)
  if (known === undefined) {
    known = new Map()
    view.memo.set(owner, known)
  }
  const found = known.get(key)
  if (found !== undefined || known.has(key)) return found as T
  const made = make()
  known.set(key, made)
  return made
}
