import { utf8 } from '#shared/bytes.ts'
import { type KubeClient, KubeStatusError } from '#shared/fleet/client.ts'
import { hashTexts } from '#shared/fleet/reports/report.ts'
import { printable } from '#shared/reports/escape.ts'
import type { PolicyEvent } from '#shared/reports/event.ts'
import type { Subject } from './subject.ts'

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

/**
 * The Event for a finding, in Kyverno's words. A new object of a controller is one of many, so its
 * Event regards the controller. The name is the same on every instance, so repeats are refused.
 */
export function toKubeEvent(event: PolicyEvent, subject: Subject) {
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

function toNote({ policy, status, message, reasons = [] }: PolicyEvent, subject: Subject): string {
  const result = `${policy === undefined ? '' : `policy ${policy} `}${status}`
  const parts = [
    `${subject.object.kind}: ${result}${subject.isDenied ? ' (blocked)' : ''}: ${message ?? ''}`,
    ...reasons.map(({ image, attestor, reason }) => `${image}: attestor ${attestor}: ${reason}`),
  ]
  for (let chars = MAX_NOTE_BYTES; ; chars = Math.floor(chars * 0.8)) {
    const note = printable(parts.join('; '), chars)
    if (utf8(note).length <= MAX_NOTE_BYTES) return note
  }
}

export async function createEvent(client: KubeClient, event: KubeEvent): Promise<void> {
  const { apiVersion, metadata } = event
  try {
    await client.create({ apiVersion, resource: 'events', namespace: metadata.namespace }, event)
  } catch (thrown) {
    if (!(thrown instanceof KubeStatusError && thrown.status === 409)) throw thrown
  }
}
