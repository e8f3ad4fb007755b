import { withMetadata } from '#shared/json/fields.ts'
import { isJsonEqual, parseJson, stringifyJson } from '#shared/json.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { filledIn, type Recorded } from './chain-play.ts'

// Brings a recording and a result of the chain into one form, which is then compared exactly.

/** What a recorded case says about admission. */
export function expectedOf({ request, expect }: Recorded) {
  const { allowed, code, reason, message, details = {}, warnings, calls, seconds } = expect
  // The recording had no node, so an admitted connection failed afterwards.
  const isConnected = allowed && request.operation === 'CONNECT'
  return comparable({
    allowed,
    status: isConnected ? { code: 200, reason: '', message: '' } : { code, reason, message },
    details: allowed ? {} : details,
    object: filledIn(finalObject(request, expect) ?? null),
    warnings,
    calls,
    auditAnnotations: expect.auditAnnotations,
    failedOpen: expect.failedOpen?.toSorted() ?? null,
    seconds: seconds ?? null,
  })
}

/** Undefined where the API server's answer does not show the object. */
function finalObject({ operation, name }: Recorded, { object, storedAfter, allowed }: Recorded) {
  if (operation !== 'DELETE' || !allowed) return object ?? undefined
  return !name || storedAfter === null ? null : object
}

export function observedOf(result: ChainResult, { request, expect }: Recorded) {
  const { details = {}, ...status } = result.status
  const annotations = Object.entries(result.auditAnnotations).filter(
    ([key]) => !key.startsWith('pod-security.'),
  )
  const failedOpen = annotations.filter(([key]) => key.startsWith('failed-open.'))
  return comparable({
    allowed: result.verdict === 'admitted',
    status,
    details,
    object: finalObject(request, expect) === undefined ? null : stable(result.object),
    warnings: result.warnings,
    calls: callsOf(result, expect.calls),
    auditAnnotations: expect.auditAnnotations && Object.fromEntries(annotations),
    failedOpen: expect.failedOpen && failedOpen.map(([, name]) => name).sort(),
    seconds: expect.seconds === undefined ? null : Math.round(result.ms / 1000),
  })
}

function stable(object: Recorded) {
  const unstable = { uid: undefined, resourceVersion: undefined, creationTimestamp: undefined }
  return object?.metadata ? withMetadata(object, unstable) : object
}

/** The calls in the recording's order, each with the optional members that its counterpart has. */
function callsOf({ steps }: ChainResult, expected: Recorded) {
  const sent: Recorded[] = steps
    .flatMap(({ call, startMs }) => {
      const deadline = startMs + (call?.exchanges[0]?.call.timeoutMs ?? 0)
      return (call?.exchanges ?? []).map((each) => ({
        ...each,
        at: deadline - each.call.timeoutMs,
      }))
    })
    .filter(({ call, reply }) => call.review !== undefined && reply.by !== 'network')
  const order = ({ call }: Recorded) =>
    call.phase === 'mutate' ? '' : `${call.configuration} ${call.webhook}`
  sent.sort((a, b) => Number(order(a) > order(b)) - Number(order(a) < order(b)))
  const uids = [...new Set(sent.map(({ call }) => call.review.request.uid))]
  const calls: Recorded[] = []
  let previous: Recorded
  for (const { call, at } of sent) {
    const summary = summaryOf(call)
    if (expected[calls.length - 1]?.times && isJsonEqual(summary, previous)) {
      calls.at(-1).times = '2 or more'
      continue
    }
    const { request } = call.review
    const seen = { object: stable(request.object), oldObject: stable(request.oldObject) }
    const optional = Object.entries({
      objectSeen: seen.object,
      oldObjectSeen: seen.oldObject,
      reviewSeen: { ...call.review, request: { ...request, ...seen } },
      uid: uids.indexOf(request.uid) + 1,
      startedAfterSeconds: Math.round(at / 1000),
      path: new URL(call.url).pathname,
    }).filter(([key]) => key in (expected[calls.length] ?? {}))
    calls.push({ ...summary, ...Object.fromEntries(optional) })
    previous = summary
  }
  return calls
}

function summaryOf({ webhook, configuration, phase, round, url, review: { request } }: Recorded) {
  const { operation, resource, requestResource, requestKind, kind, dryRun } = request
  const { subResource = '', name = '', namespace = '', object, oldObject } = request
  return {
    ...{ webhook, configuration, round, phase: phase === 'mutate' ? 'mutating' : 'validating' },
    ...{ operation, resource, subResource, requestResource, requestKind, kind, name, namespace },
    labels: object?.metadata?.labels ?? null,
    ...(oldObject && { oldLabels: oldObject.metadata?.labels ?? null }),
    timeoutQuery: new URL(url).searchParams.get('timeout'),
    dryRun,
  }
}

/** Masks what is new in every run, and the wording of JSON and CEL syntax errors. */
function comparable(value: Recorded) {
  const text = stringifyJson(value)
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uid>')
    .replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, '<time>')
    .replace(/-[bcdfghjklmnpqrstvwxz2456789]{5}\b/g, '-xxxxx')
    .replace(
      /((?:json parse error|in webhook response|Syntax error): )(?!json: )(\\.|[^"\\])*/g,
      '$1…',
    )
  return parseJson(text)
}
