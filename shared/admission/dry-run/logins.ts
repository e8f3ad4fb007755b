import type { HashPort } from '../../ports.ts'
import { hashCaller, readFields } from './report.ts'

/** On the dry-run Pod, this annotation asks the functions to try their logins. */
export const TRY_LOGINS_ANNOTATION = 'countersign.dev/try-logins'

/** How long before a login's end it is warned of, milliseconds. */
export const LOGIN_NOTICE_MS = 7 * 24 * 3_600_000

const STATES = ['ok', 'no-credential', 'refused', 'forbidden', 'unreachable'] as const

/**
 * What came of trying one login. Whoever may create a Pod can read it, so it has no message. The
 * format is in docs/reference/formats.md#the-dry-run-pod.
 */
export interface LoginResult {
  /** `api`, `events`, `pullSecrets`, `controller` or `vault`. */
  name: string
  /** `forbidden`: the credential is accepted, and lacks the right that the login is for. */
  state: (typeof STATES)[number]
  /** When the credential ends or has ended, RFC 3339. Only present if that is within a week. */
  ends?: string
}

/** It names no phase, so that the API server passes equal results of both functions on once. */
export function formatLoginResult(
  path: string,
  hash: HashPort,
  { name, state, ends }: LoginResult,
): string {
  return `countersign login ${hashCaller(path, hash)} name=${name} state=${state}${ends ? ` ends=${ends}` : ''}`
}

/** Finds the results in `Warning` headers, or in warnings on lines of their own. */
export function listLoginResults(
  warnings: string,
  isOwn: (hash: string) => boolean,
): LoginResult[] {
  return [...warnings.matchAll(/countersign login ([0-9a-f]+) ([^"\n]*)/g)].flatMap(
    ([, hash = '', text = '']) => {
      const fields = readFields(text)
      const [name, ends] = [fields.get('name'), fields.get('ends')]
      const state = STATES.find((each) => each === fields.get('state'))
      return isOwn(hash) && name && state ? { name, state, ...(ends && { ends }) } : []
    },
  )
}
