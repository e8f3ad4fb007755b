import { fieldAt, getName, objectAt, stringAt, withFields } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { findListErrors } from '../../../schema/mismatch.ts'
import { DecodeError } from '../../../schema/types.ts'
import type { ServedKind } from '../../apiserver/catalog.ts'
import { explainTooLarge } from '../../apiserver/input/client-side.ts'
import { splitFieldPath } from '../../apiserver/input/objects.ts'
import { withLastApplied } from '../../apiserver/merge/last-applied.ts'
import { findRefusedNulls } from '../../apiserver/merge/nulls.ts'
import { fieldErrorText } from '../../apiserver/status.ts'
import type { ChainRequest } from '../../apiserver/types.ts'
import type { Applier } from '../input.ts'
import type { UnplacedFinding } from '../ports.ts'
import type { Placeholder } from '../read/placeholders.ts'
import type { FieldSteps } from '../report.ts'
import { createFinding, SERVER_LABEL } from './context.ts'
import type { ScanRequest } from './server.ts'

/** How a controller writes one object. */
interface Method {
  /** `plain` is a create or patch without kubectl's annotation. */
  type: 'server-side' | 'client-side' | 'plain'
  /** True if unknown fields are dropped, and not refused. */
  isLenient: boolean
  /** True if the controller decodes the object into its Go type and sends that, encoded again. */
  isEncoded?: boolean
  /** True if the controller makes a name from `generateName`. */
  isNamed?: boolean
}

interface Refusal {
  path: FieldSteps
  message: string
}

const CONTROLLERS = {
  Kustomization: { name: 'Flux', fieldManager: 'kustomize-controller' },
  HelmRelease: { name: 'Flux', fieldManager: 'helm-controller' },
  Application: { name: 'Argo CD', fieldManager: 'argocd-controller' },
}

/** The built-in kinds that Flux sends as they are written. */
const UNENCODED_KINDS = ['Role', 'ClusterRole', 'CustomResourceDefinition', 'APIService']

/**
 * Adapts a request to the way in which Flux or Argo CD would send it. Errors that are due only to
 * the apply method go into the request's `refusals`, so that the policies are still evaluated.
 */
export function sendAs(
  applier: Applier,
  request: ScanRequest,
  kind: ServedKind,
  placeholders: readonly Placeholder[],
): ScanRequest {
  const method = findMethod(applier, request.written, kind)
  if (method === undefined || request.sent.operation === 'DELETE') return request
  const { name, fieldManager } = CONTROLLERS[applier.kind]
  const options = { fieldManager, fieldValidation: method.isLenient ? 'Warn' : 'Strict' }
  function adapt({ patch, ...sent }: ChainRequest): ChainRequest {
    if (!patch || method?.type === 'client-side') return { ...sent, patch, options }
    const body = withLastApplied(objectAt(patch.body), undefined)
    return { ...sent, patch: { ...patch, body }, options }
  }
  const refusals = findRefusals(method, request, kind, placeholders).map(
    ({ path, message }): UnplacedFinding => {
      const text = `${name} uses ${method.type} apply, which rejects the object: ${message}`
      return { ...createFinding(SERVER_LABEL, 'fail', 'apply', text), fields: [{ path }] }
    },
  )
  const afresh = request.afresh && adapt(request.afresh)
  return { ...request, sent: adapt(request.sent), afresh, refusals }
}

/** Undefined for an object that the controller is told to leave alone. */
function findMethod(applier: Applier, object: JsonObject, kind: ServedKind): Method | undefined {
  const read = (key: string) => stringAt(object, 'metadata', 'annotations', key)
  if (applier.kind === 'HelmRelease')
    return applier.isServerSide
      ? { type: 'server-side', isLenient: false }
      : { type: 'plain', isLenient: true }
  if (applier.kind === 'Kustomization') {
    const is = (key: string, value: string) =>
      read(`kustomize.toolkit.fluxcd.io/${key}`).toLowerCase() === value
    if (is('ssa', 'ignore') || is('reconcile', 'disabled')) return undefined
    const isEncoded = !kind.custom && !UNENCODED_KINDS.includes(kind.gvk.kind)
    return { type: 'server-side', isLenient: isEncoded, isEncoded }
  }
  const hook = read('argocd.argoproj.io/hook')
  if (hook === 'Skip') return undefined
  const own = read('argocd.argoproj.io/sync-options')
    .split(',')
    .map((each) => each.trim())
  const has = (option: string) => own.includes(option) || applier.syncOptions.includes(option)
  const isLenient = has('Validate=false')
  if (has('Replace=true')) return { type: 'plain', isLenient }
  const isNamed = hook !== '' || !['', 'crd-install'].includes(read('helm.sh/hook'))
  return has('ServerSideApply=true') && !own.includes('ServerSideApply=false')
    ? { type: 'server-side', isLenient: false, isNamed }
    : { type: 'client-side', isLenient, isNamed }
}

function findRefusals(
  { type, isEncoded, isNamed }: Method,
  { written, sent }: ScanRequest,
  kind: ServedKind,
  placeholders: readonly Placeholder[],
): Refusal[] {
  if (type === 'plain') return []
  const refusals: Refusal[] = []
  const refuse = (field: string, message: string) =>
    refusals.push({ path: ['metadata', field], message })
  if (getName(written) === '' && !isNamed)
    refuse('generateName', 'it has no name; set metadata.name in place of generateName')
  if (type === 'client-side') {
    const tooLarge = explainTooLarge(written, sent.namespace ?? '')
    if (tooLarge) refuse('name', `${tooLarge}; add the sync option ServerSideApply=true`)
    return refusals
  }
  const body = isEncoded ? encode(written, kind) : written
  if (Array.isArray(fieldAt(body, 'metadata', 'managedFields')))
    refuse('managedFields', 'metadata.managedFields must be nil; remove the field')
  if (sent.operation === 'CREATE' && stringAt(body, 'metadata', 'uid') !== '')
    refuse('uid', 'a new object cannot have a metadata.uid; remove the field')
  for (const { steps, keys, message } of findListErrors(body, kind.schema)) {
    if (hasStandInKey(steps.slice(0, -1), keys, placeholders)) continue
    refusals.push({ path: steps, message: `${message}; remove or correct the item` })
  }
  for (const error of findRefusedNulls(body, kind)) {
    const message = `${fieldErrorText(error)}; remove the field, or give it a value`
    refusals.push({ path: splitFieldPath(error.path, written), message })
  }
  return refusals
}

/**
 * True if a key of one of the list's items is a stand-in for a placeholder. Stand-ins can be equal
 * even if the real values differ, so they must not be reported as duplicates. The object's verdict
 * is already unknown.
 */
function hasStandInKey(
  list: FieldSteps,
  keys: readonly string[],
  placeholders: readonly Placeholder[],
): boolean {
  return placeholders.some(({ path, isReplaced }) => {
    const key = path[list.length + 1]
    const isKey = key === undefined || keys.includes(String(key))
    return isReplaced && isKey && list.every((step, at) => step === path[at])
  })
}

/** An object that does not decode is sent as it is, and refused for that. */
function encode(written: JsonObject, kind: ServedKind): JsonObject {
  try {
    return withFields(kind.decode(written).object, { status: undefined })
  } catch (thrown) {
    if (thrown instanceof DecodeError) return written
    throw thrown
  }
}
