import { portableHash } from '#functions/adapters/hash-portable.ts'
import type { EnvVars } from '#functions/adapters/ports.ts'
import type { Instance } from '#functions/check/question.ts'
import type { Bindings } from '#functions/middleware/http.ts'
import { equal, utf8 } from '#shared/bytes.ts'
import { CHECK_KEY_VARIABLE, CHECK_PATH } from '#shared/deployment/worker-version.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { textAt } from '#shared/json/fields.ts'
import { isJsonObject, parseJson } from '#shared/json.ts'

/**
 * The least length of a check key. `deploy` makes no shorter one, and a short key could be guessed.
 */
const MIN_KEY_LENGTH = 64

/**
 * Whether the request comes from `deploy`, which proves that with the version's check key.
 * Cloudflare does not authenticate calls to a Worker, but it shows the variable with that key only
 * to those who can log in to the account.
 */
export function isDirectQuestion({ method, url, headers }: Request, env: EnvVars): boolean {
  if (method !== 'POST' || !url.endsWith(CHECK_PATH)) return false
  const key = textAt(env, CHECK_KEY_VARIABLE) ?? ''
  if (key.length < MIN_KEY_LENGTH || new URL(url).pathname !== CHECK_PATH) return false
  const hash = (text: string) => portableHash.sha256(utf8(text))
  return equal(hash(headers.get('authorization') ?? ''), hash(`Bearer ${key}`))
}

/**
 * Answers a request for which `isDirectQuestion` holds. A crash is an answer too, because Cloudflare's
 * error page would not say whether this version has run at all.
 */
export async function answerDirectly(
  request: Request,
  getInstance: () => Instance,
  bindings: Pick<Bindings, 'waitUntil'>,
): Promise<Response> {
  try {
    const question = parseJson(await request.text())
    const { answerQuestion } = await import('#functions/check/question.ts')
    const asked = isJsonObject(question) ? question : {}
    return Response.json(await answerQuestion(getInstance(), asked, bindings))
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'answering the check')
    return Response.json({ error: message }, { status: 500 })
  }
}
