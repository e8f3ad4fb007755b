import { AdmissionError } from '../errors.ts'
import type { GuardedRequest, GuardedResponse } from '../http/fetch.ts'
import { getOwn } from '../json.ts'
import type { RegistryCredential } from '../ports.ts'
import { quote } from '../truncate.ts'
import { describeErrorCode, readError } from './errors.ts'
import { type Repository, toSubject } from './types.ts'

// A registry may withhold one image and serve all others, as Harbor does with one that its project
// policy blocks. That is no outage, and no evidence of what is published either.

/**
 * These statuses are always deliberate: we send no preconditions that could cause a 412, and a
 * failing proxy does not answer 451 (Unavailable For Legal Reasons).
 */
const ALWAYS_DELIBERATE: readonly number[] = [412, 451]

/** These statuses mean a failed login, a missing resource, a connection problem or overload. */
const NEVER_DELIBERATE: readonly number[] = [401, 404, 407, 408, 421, 425, 429, 499]

const PASSING_CODE = /^(?:TOOMANYREQUESTS|UNAVAILABLE)$/

/** Only the response's text distinguishes a 403 for a blocked image from a missing permission. */
const BLOCKED = /quarantin|vulnerab|malware|malicious|blocking policy|policy_?violation/i

/** The maximum length of the registry's reason in a message. Harbor's first sentence fits. */
const MAX_REASON_CHARS = 200

/** A word that may be a token or a signed URL. */
const OPAQUE_WORD = /\S{40,}|\S*:\/\/\S*[?@]\S*/g

/** True if the response says that the registry will not serve this content. */
export function isDeliberate(response: GuardedResponse, { repository }: Repository): boolean {
  const { status } = response
  if (ALWAYS_DELIBERATE.includes(status)) return true
  if (status < 400 || status >= 500 || NEVER_DELIBERATE.includes(status)) return false
  const error = readError(response)
  if (status !== 403)
    return error !== undefined && !PASSING_CODE.test(String(getOwn(error, 'code')))
  // A refused login is often told the name of the repository, which may have any word in it.
  const text = new TextDecoder().decode(response.body).replaceAll(repository, '')
  return (error === undefined ? /quarantined/i : BLOCKED).test(text)
}

/** What a request was sent with, which a careless registry may repeat in its answer. */
export interface Login {
  credential: RegistryCredential | undefined
  authorization: string | undefined
}

export function toRefusal(
  repository: Repository,
  request: GuardedRequest,
  response: GuardedResponse,
  login: Login,
): AdmissionError {
  const { status, url } = response
  // A host that the registry redirects to does not speak for it.
  const reason = url.origin === request.url.origin ? readReason(response, login) : undefined
  const said = `${status}${describeErrorCode(response)}${reason ? `: ${reason}` : ''}`
  return AdmissionError.answered(toSubject(repository), 'REGISTRY_REFUSED', said, {
    host: request.url.host,
    status,
  })
}

/** The message of the registry's error document, quoted, unless it has a part of the login in it. */
function readReason(response: GuardedResponse, login: Login): string | undefined {
  const message = getOwn(readError(response) ?? {}, 'message')
  if (typeof message !== 'string') return undefined
  if (listSecrets(login).some((secret) => message.includes(secret))) return undefined
  const text = message
    .replace(/[^ -~]+/g, ' ')
    .replace(OPAQUE_WORD, '…')
    .replaceAll('"', "'")
    .trim()
  return text === '' ? undefined : quote(text, MAX_REASON_CHARS)
}

function listSecrets({ credential, authorization }: Login): string[] {
  const own =
    credential?.kind === 'basic' ? [credential.username, credential.password] : [credential?.token]
  return [...own, authorization?.split(' ').at(-1)].flatMap((each) => each || [])
}
