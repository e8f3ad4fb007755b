import { randomBytes } from 'node:crypto'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import {
  fieldAt,
  getName,
  objectAt,
  objectsAt,
  stringAt,
  stringsAt,
  withFields,
} from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { wait } from '#shared/timeout.ts'
import { distinct } from '#shared/tools/grouped.ts'
import type { Job } from '../job.ts'
import { VersionDown } from '../rollout.ts'
import { type Place, RELEASE, readObjects, toList } from './place.ts'
import { CONTAINER, EXIT_BAD_INPUT } from './session.ts'

// The new version is checked in a Pod of its own, with copies of its ConfigMaps and Secrets. The Pod
// has the labels of the others, so that the same network policies and identities apply to it.

const LABEL = 'countersign.dev/check'
const KINDS = 'pods,configmaps,secrets'

/** The time for a new node to start and pull the image, milliseconds. Helm waits as long by default. */
const START_TIMEOUT_MS = 300_000
const POLL_MS = 500
/** The Pod ends after this time, seconds, if the command was killed and could not delete it. */
const LIFETIME_SECONDS = 3600

/** The kubelet gives these reasons for a waiting container that will not start by itself. */
const STUCK = [
  'ImagePullBackOff',
  'InvalidImageName',
  'ErrImageNeverPull',
  'CreateContainerConfigError',
]

export function nameCheckPod(): string {
  return `${RELEASE}-check-${randomBytes(3).toString('hex')}`
}

/** Creates the Pod and its copies. `objects` are those of the new release, and the new Secrets. */
export async function createCheckPod(
  job: Job,
  place: Place,
  name: string,
  objects: readonly JsonObject[],
): Promise<void> {
  const deployment = objects.find((each) => each.kind === 'Deployment' && getName(each) === RELEASE)
  const template = objectAt(deployment, 'spec', 'template')
  const copies = new Map<JsonObject, string>()
  const toCopy = (kind: string, original: string) => {
    const found = objects.find((each) => each.kind === kind && getName(each) === original)
    if (found === undefined) return original
    copies.set(found, copies.get(found) ?? `${name}-${copies.size}`)
    return copies.get(found) ?? original
  }
  const annotations = objectAt(template, 'metadata', 'annotations')
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      labels: { ...objectAt(template, 'metadata', 'labels'), [LABEL]: name },
      annotations: { ...annotations, 'prometheus.io/scrape': 'false' },
    },
    spec: useCopies(toCheckSpec(objectAt(template, 'spec')), toCopy),
  }
  const copied = [...copies].map(([object, copy]) => ({
    ...object,
    metadata: { name: copy, labels: { [LABEL]: name } },
  }))
  await deleteCheckPods(job, place, await listAbandoned(job, place))
  const create = ['create', '--filename=-', ...place.kubectl]
  await job.tools.read('kubectl', create, toList([...copied, pod]))
}

/** Deletes these Pods and their copies. */
export async function deleteCheckPods(
  { tools }: Job,
  place: Place,
  names: readonly string[],
): Promise<void> {
  if (names.length === 0) return
  const args = ['delete', KINDS, `--selector=${LABEL} in (${names.join(',')})`, '--wait=false']
  await tools.read('kubectl', [...args, ...place.kubectl], { cleansUp: true })
}

/**
 * Lists the check Pods that a killed command left behind. Recent ones are left out, because they
 * may belong to a deployment that is still running.
 */
async function listAbandoned(job: Job, place: Place): Promise<string[]> {
  const objects = await readObjects(job, place, ['get', KINDS, `--selector=${LABEL}`])
  const getAge = (object: JsonObject) =>
    Date.now() - Date.parse(stringAt(object, 'metadata', 'creationTimestamp'))
  const old = objects.filter((each) => getAge(each) > LIFETIME_SECONDS * 1000)
  return distinct(old.map((each) => stringAt(each, 'metadata', 'labels', LABEL)))
}

/** The Pod listens nowhere and never becomes ready, so no Service sends it a review. */
function toCheckSpec(spec: JsonObject): JsonObject {
  const toWaiting = (container: JsonObject) =>
    withFields(container, {
      args: [...stringsAt(container, 'args'), '--answer-checks'],
      stdin: true,
      ports: undefined,
      startupProbe: undefined,
      readinessProbe: undefined,
      livenessProbe: undefined,
    })
  return withFields(spec, {
    containers: objectsAt(spec, 'containers').map((each) =>
      each.name === CONTAINER ? toWaiting(each) : each,
    ),
    readinessGates: [{ conditionType: LABEL }],
    restartPolicy: 'Never',
    activeDeadlineSeconds: LIFETIME_SECONDS,
    terminationGracePeriodSeconds: 1,
    topologySpreadConstraints: undefined,
    affinity: withFields(objectAt(spec, 'affinity'), { podAntiAffinity: undefined }),
  })
}

/** The fields of a Pod that refer to a ConfigMap or a Secret. */
const REFERENCES: Readonly<Record<string, string>> = {
  configMap: 'ConfigMap',
  secret: 'Secret',
  secretRef: 'Secret',
  secretKeyRef: 'Secret',
}

function useCopies(
  value: JsonValue,
  toCopy: (kind: string, name: string) => string,
  kind?: string,
): JsonValue {
  if (Array.isArray(value)) return value.map((item) => useCopies(item, toCopy))
  if (!isJsonObject(value)) return value
  const entries = Object.entries(value).map(([key, member]) =>
    kind && typeof member === 'string' && (key === 'name' || key === 'secretName')
      ? [key, toCopy(kind, member)]
      : [key, useCopies(member, toCopy, REFERENCES[key])],
  )
  return Object.fromEntries(entries)
}

/** Returns the Pod once its container runs, or undefined if its image does not know `--answer-checks`. */
export async function waitForCheckPod(
  job: Job,
  place: Place,
  name: string,
): Promise<JsonObject | undefined> {
  for (const end = Date.now() + START_TIMEOUT_MS; ;) {
    const [pod] = await readObjects(job, place, ['get', 'pod', name])
    const status = objectsAt(pod, 'status', 'containerStatuses').find(
      (each) => each.name === CONTAINER,
    )
    const { running, waiting, terminated } = objectAt(status, 'state')
    if (running) return pod
    if (fieldAt(terminated, 'exitCode') === EXIT_BAD_INPUT) return undefined
    const unmet = objectsAt(pod, 'status', 'conditions').find((each) => each.status === 'False')
    const state = terminated ?? waiting ?? unmet ?? objectAt(pod, 'status')
    const why = [stringAt(state, 'reason'), stringAt(state, 'message')].filter(Boolean).join(': ')
    // `status.reason` is set if the node evicted or refused the Pod. That is not the version's
    // fault, so it is not reported as `VersionDown`.
    const ended = stringAt(pod, 'status', 'phase') === 'Failed' && stringAt(pod, 'status', 'reason')
    if (ended) throw new CommandError(`the cluster has terminated the Pod ${name}: ${ended}`)
    if (terminated || STUCK.includes(stringAt(waiting, 'reason')))
      throw new VersionDown(`a Pod of the new version cannot start: ${why}`)
    if (Date.now() > end)
      throw new CommandError(
        `the Pod ${name} has not started in ${START_TIMEOUT_MS / 1000} s: ${why}`,
      )
    await wait(POLL_MS, job.io.signal).catch(() => refuseInterrupted(job.io.signal))
  }
}
