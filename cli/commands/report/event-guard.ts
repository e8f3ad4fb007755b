import * as z from 'zod'
import type { AppliedReason } from '#shared/engine/types.ts'
import { EVENT_STATUSES, type PolicyEvent } from '#shared/events/event.ts'
import { isRecord } from '#shared/json.ts'

const text = z.string()
const optionalText = text.optional()
const texts = z.array(text)

const IMAGE = z.object({ image: text, digest: optionalText })

/** `z.record` is not used, because it skips a member named `__proto__`. */
const PROPERTIES = z.custom(
  (value) => isRecord(value) && Object.values(value).every((each) => typeof each === 'string'),
)

const REASONS = z.array(
  z.object({ image: text, attestor: text, attestation: optionalText, reason: text }),
)

const EVENT = z.object({
  event: z.literal('policy'),
  id: text,
  time: text.refine((time) => !Number.isNaN(Date.parse(time))),
  cluster: text,
  phase: z.enum(['mutate', 'validate', 'image-review']),
  uid: text,
  operation: z.enum(['CREATE', 'UPDATE', 'DELETE', 'CONNECT']).optional(),
  resource: z.object({
    group: text,
    version: text,
    resource: text,
    subresource: optionalText,
    kind: text,
    namespace: optionalText,
    name: optionalText,
    generateName: optionalText,
    uid: optionalText,
  }),
  dryRun: z.literal(true).optional(),
  verdict: z.enum(['allow', 'deny']),
  policy: optionalText,
  policyKind: optionalText,
  autogen: optionalText,
  rule: optionalText,
  policyHash: optionalText,
  category: optionalText,
  severity: optionalText,
  status: z.enum(EVENT_STATUSES),
  action: z.enum(['deny', 'warn', 'audit', 'allow']),
  message: optionalText,
  validationIndex: z.int().optional(),
  properties: PROPERTIES.optional(),
  images: z.array(IMAGE.extend({ verifiedBy: texts, identities: texts.optional() })),
  exempt: z.array(IMAGE.extend({ exception: optionalText })).optional(),
  reasons: REASONS.optional(),
  exceptions: texts.optional(),
  checks: z.object({ sealed: z.int(), cached: z.int(), live: z.int() }),
  seal: optionalText,
  ms: z.number(),
  deployment: text,
})

/** Checks the presence and type of every member of a PolicyEvent. */
export function isEvent(value: unknown): value is PolicyEvent {
  return EVENT.safeParse(value).success
}

/** Checks the `reasons` of a decision line. */
export function isReasonList(value: unknown): value is AppliedReason[] {
  return REASONS.safeParse(value).success
}
