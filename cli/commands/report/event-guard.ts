import type { AppliedReason } from '#shared/engine/types.ts'
import { isRecord, own } from '#shared/policy/document/shape.ts'
import { EVENT_STATUSES, type PolicyEvent } from '#shared/reports/event.ts'

type Guard = (value: unknown) => boolean

const text: Guard = (value) => typeof value === 'string'
const count: Guard = (value) => Number.isSafeInteger(value)
const optional =
  (check: Guard): Guard =>
  (value) =>
    value === undefined || check(value)
const oneOf =
  (...words: readonly unknown[]): Guard =>
  (value) =>
    words.includes(value)
const list =
  (check: Guard): Guard =>
  (value) =>
    Array.isArray(value) && value.every(check)
const record = (fields: Readonly<Record<string, Guard>>): Guard => {
  const checks = Object.entries(fields)
  return (value) => isRecord(value) && checks.every(([name, check]) => check(own(value, name)))
}
const texts: Guard = (value) => isRecord(value) && Object.values(value).every(text)

const REASONS = list(
  record({ image: text, attestor: text, attestation: optional(text), reason: text }),
)

const EVENT: Guard = record({
  event: oneOf('policy'),
  id: text,
  time: (value) => typeof value === 'string' && !Number.isNaN(Date.parse(value)),
  cluster: text,
  phase: oneOf('mutate', 'validate', 'image-review'),
  uid: text,
  operation: optional(oneOf('CREATE', 'UPDATE', 'DELETE', 'CONNECT')),
  resource: record({
    group: text,
    version: text,
    resource: text,
    subresource: optional(text),
    kind: text,
    namespace: optional(text),
    name: optional(text),
    generateName: optional(text),
    uid: optional(text),
  }),
  dryRun: optional(oneOf(true)),
  verdict: oneOf('allow', 'deny'),
  policy: optional(text),
  policyKind: optional(text),
  autogen: optional(text),
  rule: optional(text),
  policyHash: optional(text),
  status: oneOf(...EVENT_STATUSES),
  action: oneOf('deny', 'warn', 'audit', 'allow'),
  message: optional(text),
  properties: optional(texts),
  images: list(record({ image: text, digest: optional(text), verifiedBy: list(text) })),
  reasons: optional(REASONS),
  exceptions: optional(list(text)),
  checks: record({ sealed: count, cached: count, live: count }),
  seal: optional(text),
  ms: (value) => typeof value === 'number',
  deployment: text,
})

/** Checks the presence and type of every member of a PolicyEvent. */
export function isEvent(value: unknown): value is PolicyEvent {
  return EVENT(value)
}

/** Checks the `reasons` of a decision line. */
export function isReasonList(value: unknown): value is AppliedReason[] {
  return REASONS(value)
}
