import { fail, type Problem } from '../problems.ts'

// The functions never answer with HTTP 429 or 403, so both come from the gateway or platform in
// front of them.

const RUNBOOK = 'docs/guides/operations.md#the-functions-are-down-or-refuse-the-caller'

const REFUSALS: Readonly<Record<number, { what: string; fix: string }>> = {
  429: {
    what: 'throttles calls (HTTP 429)',
    fix: `raise the functions' reserved concurrency and the account's Lambda quota, or the gateway's rate limit, and check whether a slow registry keeps the instances busy (${RUNBOOK})`,
  },
  403: {
    what: 'forbids the call before it reaches the functions (HTTP 403)',
    fix: `check that the Function URL may be invoked by anybody, and that no firewall, bot protection or demand for a client certificate stops this caller (${RUNBOOK})`,
  },
}

/**
 * Explains an HTTP status with which the platform turns calls away. Returns undefined for any other
 * status.
 */
export function explainRefusal(
  status: number | undefined,
  endpoint = 'the endpoint',
): (Problem & { fix: string }) | undefined {
  const found = status === undefined ? undefined : REFUSALS[status]
  return found && { ...fail('functions-down', `${endpoint} ${found.what}`), fix: found.fix }
}

/**
 * Infers the HTTP status from the API server's message about a failed call, which never has the
 * number. For a 403, the message has the response's body if that is text, and otherwise the word
 * `unknown`.
 */
export function readRefusedStatus(message: string): 403 | 429 | undefined {
  const cause = message.split('failed to call webhook: ')[1] ?? ''
  if (cause.startsWith('the server has received too many requests')) return 429
  return /^(unknown\b|(403 )?forbidden|<!doctype|<html|error code: 10\d\d)/i.test(cause)
    ? 403
    : undefined
}
