import * as z from 'zod'
import { pinnedDigest, withoutDigest } from '#shared/image/pin.ts'
import { isRecord } from '#shared/json.ts'
import { BREAK_GLASS_RECORDERS } from '#shared/tools/webhook/selectors.ts'
import { LABEL_CHANGES, type LabelChange, type Sighting } from './types.ts'

// Reads what the break-glass policies have written into an API server's audit log.

/** The API server cuts an annotation of an admission policy at this many bytes, and does not say so. */
const MAX_ANNOTATION_BYTES = 10 * 1024

/**
 * Only a refusal proves that nothing was stored. Other errors can follow the write: a timeout, a
 * fault of etcd, or a client that asks for its answer in a form that does not exist.
 */
const REFUSAL_CODES = [401, 403, 404, 409, 413, 422, 429]
/** A webhook's refusal can have any code. */
const WEBHOOK_REFUSAL = /^(admission|Internal error occurred: failed calling) webhook "/

const CHANGE = `${BREAK_GLASS_RECORDERS.label}/change`
const NAMESPACE = `${BREAK_GLASS_RECORDERS.label}/namespace`
const POD = `${BREAK_GLASS_RECORDERS.pods}/pod`
const IMAGES = `${BREAK_GLASS_RECORDERS.pods}/images`

const text = z.string()
const user = z.object({ username: text })

const ANNOTATED = z.object({
  user,
  impersonatedUser: user.optional(),
  objectRef: z.object({ namespace: text.optional() }),
  responseStatus: z.object({ code: z.int(), message: text.optional() }),
  annotations: z.record(text, text),
})

/** One event of an audit log. Most have only their time. */
export interface AuditEvent {
  /** RFC 3339. */
  time: string
  label?: Omit<LabelChange, 'cluster' | 'time'>
  pod?: AuditedPod
}

interface AuditedPod {
  namespace: string
  name: string
  user: string
  /** Those that the request has brought in. */
  images: string[]
  isIncomplete: boolean
}

/** Undefined if the event is damaged. */
export function parseAuditEvent(record: Record<string, unknown>): AuditEvent | undefined {
  const received = Date.parse(String(record.requestReceivedTimestamp))
  if (Number.isNaN(received)) return undefined
  const time = new Date(received).toISOString()
  const given = record.annotations
  if (!isRecord(given) || !(CHANGE in given || POD in given)) return { time }
  const event = ANNOTATED.safeParse(record).data
  if (event === undefined) return undefined
  const { objectRef, responseStatus, annotations } = event
  const { code, message = '' } = responseStatus
  // A request keeps its annotations if another policy, a webhook or a quota denies it.
  if (REFUSAL_CODES.includes(code) || WEBHOOK_REFUSAL.test(message)) return { time }
  const names = [event.user, event.impersonatedUser].flatMap((each) => each?.username ?? [])
  const user = names.join(' as ')
  const name = annotations[POD]
  if (name !== undefined) {
    const { namespace = '' } = objectRef
    return { time, pod: { namespace, name, user, ...readImages(annotations[IMAGES]) } }
  }
  const change = LABEL_CHANGES.find((each) => each === annotations[CHANGE])
  const namespace = annotations[NAMESPACE]
  return change && namespace ? { time, label: { namespace, change, user } } : undefined
}

function readImages(listed = ''): Pick<AuditedPod, 'images' | 'isIncomplete'> {
  const isCut = Buffer.byteLength(listed) >= MAX_ANNOTATION_BYTES
  const images = listed
    .split(' ')
    .slice(0, isCut ? -1 : undefined)
    .filter(Boolean)
  return { images, isIncomplete: isCut || images.length === 0 }
}

export function toBreakGlassSightings(
  cluster: string,
  { namespace, name, user, images }: AuditedPod,
): Sighting[] {
  return images.map((image) => {
    const digest = pinnedDigest(image)
    return {
      source: 'audit-log',
      cluster,
      namespace,
      kind: 'Pod',
      name,
      image: digest ? withoutDigest(image) : image,
      digest,
      state: 'excluded',
      policies: [],
      exclusion: 'break-glass',
      user,
    }
  })
}
