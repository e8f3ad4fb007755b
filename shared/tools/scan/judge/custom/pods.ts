import {
  fieldAt,
  getName,
  objectAt,
  objectsAt,
  stringAt,
  stringsAt,
  withMetadata,
} from '../../../../json/fields.ts'
import { isJsonObject, type JsonObject } from '../../../../json.ts'
import { DecodeError } from '../../../../schema/types.ts'
import type { ServedKind } from '../../../apiserver/catalog.ts'
import {
  type ControllerRequest,
  type ControllerView,
  listControllerRequests,
} from '../../../apiserver/input/controllers.ts'
import { planRollout, type Rollout } from '../../../apiserver/input/rollout.ts'
import { servedAs } from '../../../apiserver/input/target.ts'
import { userNamed } from '../../../apiserver/input/user.ts'
import { formatField } from '../../names.ts'
import type { FieldSteps } from '../../report.ts'
import type { ScanRequest, ServedRequest } from '../server.ts'
import type { GuessedFields } from '../watch.ts'
import { getKnownWorkload, getQualifiedKind, REPLICA_SET } from './kinds.ts'

const LISTS_IN_TEMPLATES = ['containers', 'initContainers']

/** No registry is asked about a blank image. */
const BLANK_IMAGE = ' '

const UNKNOWN_IMAGE =
  'it depends on the image that an ImageChange trigger sets; name the image in place of the trigger, or suppress this check'

/** A controller's request, with what is not known about its object. */
export interface DependentRequest extends ControllerRequest {
  open?: Pick<ScanRequest, 'placeholders' | 'unknownImages' | 'isCompleted'>
}

/** What becomes of one template of a workload. */
export interface PodPlan {
  /** The workload, or a built-in one that stands in for a custom one. */
  workload: JsonObject
  rollout: Rollout
  requests: readonly DependentRequest[]
  assumption?: string | undefined
}

/** Undefined if no Pod can be made of the template without knowing the operator. */
export function planCustomPods(
  owner: JsonObject,
  path: FieldSteps,
  served: ServedRequest,
  view: ControllerView,
): PodPlan | undefined {
  if (stringAt(owner, 'metadata', 'namespace') === '') return undefined
  const known = getKnownWorkload(owner)
  const isCompleted = known === undefined || known.isCompleted
  const old = served.isOldKnown ? served.seen?.oldObject : undefined
  const workload = toBuiltIn(owner, path)
  // A template further down is mostly that of a job, which runs whether it has changed or not.
  const rollout = isMainTemplate(path)
    ? planRollout(workload, old && toBuiltIn(old, path))
    : { ...planRollout(workload), isScheduled: true }
  const [made] = listControllerRequests({ object: workload }, view, rollout)
  if (made === undefined) return { workload, rollout, requests: [] }
  const { object: pod, request } = known?.through ? made : fromOperator(made, owner)
  const { kind } = servedAs(pod, view.cluster.catalog)
  const filled = served.placeholders?.inPod(pod, kind, path)
  const object = filled?.object ?? pod
  if (known === undefined && !isDecodable(object, kind)) return undefined
  const placeholders = filled?.open
  const open = { placeholders, isCompleted, unknownImages: listUnknownImages(owner, object) }
  const requests = [{ object, template: formatField(path), request: { ...request, object }, open }]
  const assumption =
    isCompleted || !known?.through
      ? `the operator of ${getQualifiedKind(owner)} makes valid Pods of its templates, adds nothing that a policy reads, and is exempt from no policy`
      : undefined
  return { workload, rollout, requests, assumption }
}

function isMainTemplate(path: FieldSteps): boolean {
  return path.length === 2
}

function toBuiltIn(owner: JsonObject, path: FieldSteps): JsonObject {
  const template = objectAt(fieldAt(owner, ...path))
  const replicas = isMainTemplate(path) ? fieldAt(owner, 'spec', 'replicas') : undefined
  return {
    ...(getKnownWorkload(owner)?.through ?? REPLICA_SET),
    metadata: objectAt(owner, 'metadata'),
    spec: {
      replicas: typeof replicas === 'number' ? replicas : 1,
      template: { ...template, spec: completeSpec(objectAt(template, 'spec'), owner) },
    },
  }
}

/** Adds what the operator is known to add. Items keep their indices, by which findings are placed. */
function completeSpec(written: JsonObject, owner: JsonObject): JsonObject {
  const spec = { ...written }
  const { containerName, through } = getKnownWorkload(owner) ?? {}
  const triggered = listTriggered(owner)
  for (const list of LISTS_IN_TEMPLATES) {
    const containers = spec[list]
    if (!Array.isArray(containers)) continue
    spec[list] = containers.map((each, index) => {
      if (!isJsonObject(each)) return each
      if (triggered.has(stringAt(each, 'name'))) return { ...each, image: BLANK_IMAGE }
      if (each.name || containerName === undefined) return each
      const name = list === 'containers' ? containerName : 'init-container'
      return { ...each, name: containers.length > 1 ? `${name}-${index}` : name }
    })
  }
  if (through?.kind === 'Job') spec.restartPolicy ??= 'OnFailure'
  const volumes = objectsAt(spec, 'volumes')
  const names = new Set(volumes.map(({ name }) => name))
  const claims = objectsAt(owner, 'spec', 'volumeClaimTemplates')
    .map(getName)
    .filter((name) => !names.has(name))
    .map((name) => ({ name, persistentVolumeClaim: { claimName: `${name}-${getName(owner)}-0` } }))
  return claims.length > 0 ? { ...spec, volumes: [...volumes, ...claims] } : spec
}

/** The containers whose image OpenShift takes from an image stream, whatever the template says. */
function listTriggered(owner: JsonObject): Set<string> {
  return new Set(
    objectsAt(owner, 'spec', 'triggers').flatMap((each) =>
      stringsAt(each, 'imageChangeParams', 'containerNames'),
    ),
  )
}

function listUnknownImages(owner: JsonObject, pod: JsonObject): GuessedFields[] {
  const triggered = listTriggered(owner)
  const guess = { keys: ['image'], unknownReason: UNKNOWN_IMAGE, areKeysKnown: true }
  return LISTS_IN_TEMPLATES.flatMap((list) =>
    objectsAt(pod, 'spec', list).flatMap((each, index) =>
      triggered.has(stringAt(each, 'name')) ? [{ ...guess, parent: ['spec', list, index] }] : [],
    ),
  )
}

/** A policy may exempt the controllers of kube-system, and an operator is none of them. */
function fromOperator(made: ControllerRequest, owner: JsonObject): ControllerRequest {
  const ownerReferences = objectsAt(made.object, 'metadata', 'ownerReferences').map((each) => ({
    ...each,
    apiVersion: stringAt(owner, 'apiVersion'),
    kind: stringAt(owner, 'kind'),
  }))
  const object = withMetadata(made.object, { ownerReferences })
  const user = userNamed('system:serviceaccount:unknown:operator')
  return { ...made, object, request: { ...made.request, object, user } }
}

function isDecodable(pod: JsonObject, kind: ServedKind): boolean {
  try {
    kind.decode(pod)
    return true
  } catch (thrown) {
    if (thrown instanceof DecodeError) return false
    throw thrown
  }
}
