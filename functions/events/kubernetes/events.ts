import { utf8 } from '#shared/bytes.ts'
import { listServedResources } from '#shared/cluster/discovery.ts'
import { unusable } from '#shared/cluster/errors.ts'
import { isForbidden, type KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import { POD_OWNERS } from '#shared/cluster/owners.ts'
import { groupPath } from '#shared/cluster/path.ts'
import type { Collection } from '#shared/cluster/types.ts'
import { mergeReasons } from '#shared/engine/messages/merge-reasons.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { hashTexts } from '#shared/events/stored-report.ts'
import { printable } from '#shared/text.ts'
import { getUid, type ReviewSubject } from './subject.ts'

/**
 * The same finding makes one Event in this time, milliseconds, however often a controller retries.
 * Events last an hour by default, so a lasting problem stays visible.
 */
export const REPEAT_AFTER_MS = 600_000

/** The API server's limit for a note, bytes. */
const MAX_NOTE_BYTES = 1024

/** Names that leave room for a hash in an Event's name. */
const SHORT_NAME = /^(?=.{1,200}$)[a-z\d]+(?:(?:\.|-+)[a-z\d]+)*$/

export type KubeEvent = ReturnType<typeof toKubeEvent>

/** An Event to write. With `via`, the kind and uid of what it regards are still to be found. */
export interface QueuedEvent {
  event: KubeEvent
  via: ReviewSubject['via']
}

/**
 * The Event for a finding, in Kyverno's words. A new object of a controller is one of many, so its
 * Event regards the controller. The name is the same on every instance, so repeats are refused.
 */
export function toKubeEvent(event: PolicyEvent, subject: ReviewSubject) {
  const { namespace, object, isDenied } = subject
  const controller = subject.isNew ? subject.controller : undefined
  const regarding = { ...(controller ?? object), namespace }
  const note = toNote(event, subject)
  const period = `${Math.floor(Date.parse(event.time) / REPEAT_AFTER_MS)}`
  const hash = hashTexts(JSON.stringify(regarding), note, period).slice(0, 16)
  return {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: {
      name: `${SHORT_NAME.test(regarding.name) ? regarding.name : 'countersign'}.${hash}`,
      namespace: namespace ?? 'default',
    },
    // The API server wants microseconds.
    eventTime: event.time.replace('Z', '000Z'),
    type: 'Warning',
    reason: 'PolicyViolation',
    action: isDenied ? 'Resource Blocked' : 'Resource Passed',
    regarding,
    related: controller && { ...object, namespace },
    note,
    reportingController: 'countersign.dev/admission',
    reportingInstance: `countersign-${event.deployment}`,
  }
}

function toNote(
  { policy, status, message, reasons = [] }: PolicyEvent,
  subject: ReviewSubject,
): string {
  const result = `${policy === undefined ? '' : `policy ${policy} `}${status}`
  const { via, object } = subject
  const what = via === undefined ? object.kind : `${via.resource}/${via.subresource}`
  const parts = [
    `${what}: ${result}${subject.isDenied ? ' (blocked)' : ''}: ${message ?? ''}`,
    ...mergeReasons(reasons).map(
      ({ image, attestor, reason }) => `${image}: attestor ${attestor}: ${reason}`,
    ),
  ]
  for (let chars = MAX_NOTE_BYTES; ; chars = Math.floor(chars * 0.8)) {
    const note = printable(parts.join('; '), chars)
    if (utf8(note).length <= MAX_NOTE_BYTES) return note
  }
}

export async function createEvent(client: KubeClient, queued: QueuedEvent): Promise<void> {
  const { apiVersion, metadata, regarding } = queued.event
  const parent = queued.via && (await findParent(client, regarding, queued.via.resource))
  const event = { ...queued.event, regarding: { ...regarding, ...parent } }
  try {
    await client.create({ apiVersion, resource: 'events', namespace: metadata.namespace }, event)
  } catch (thrown) {
    if (!(thrown instanceof KubeStatusError && thrown.status === 409)) throw thrown
  }
}

/** `kubectl describe` selects Events by the kind and the uid of their object. */
async function findParent(
  client: KubeClient,
  { apiVersion, namespace = '', name, uid }: KubeEvent['regarding'],
  resource: string,
): Promise<{ kind: string; uid: string | undefined }> {
  const collection = { apiVersion, resource, namespace }
  const kind = await findKind(client, collection)
  if (uid !== undefined) return { kind, uid }
  const stored = await client.get(collection, name, { metadataOnly: true }).catch((thrown) => {
    // Without the right, `kubectl get events` still shows the Event.
    if (isForbidden(thrown)) return undefined
    throw thrown
  })
  return { kind, uid: getUid(stored) }
}

async function findKind(client: KubeClient, { apiVersion, resource }: Collection): Promise<string> {
  const known = POD_OWNERS.find(
    (each) => each.apiVersion === apiVersion && each.resource === resource,
  )
  if (known !== undefined) return known.kind
  const path = groupPath(apiVersion)
  const { body } = await client.send({ path })
  const found = listServedResources(body).find(({ name }) => name === resource)
  if (found === undefined) throw unusable(path, `it does not list ${resource}`)
  return found.kind
}
