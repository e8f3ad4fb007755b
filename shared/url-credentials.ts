export const HIDDEN = '(hidden)'

/** A token in the path of one of our webhooks, also where the text was cut off in it. */
const TOKEN_IN_PATH =
  /(\/v1\/[^/\s]+\/)(?:[^/\s]+(?=\/n?(?:i?v|m)pol\/|\/image-review)|[a-z0-9]+(?=\u2026))/g

/** Replaces the cluster token in each URL of our webhooks that a text has. */
export function hideTokens(text: string, placeholder = HIDDEN): string {
  return text.replace(TOKEN_IN_PATH, `$1${placeholder}`)
}

/** A URL's login, a parameter that is named like a credential, and the API server's quote of a login. */
const LOGIN_IN_URL =
  /(:\/\/)[^\s/"']+(?=@(?!sha\d+:))|([?&][\w-]{0,40}(?:token|key|secret|password|sig|signature)=)[^\s&"']+|(")[^"]+(?=": user information is not)/gi

/** Replaces cluster tokens and other credentials in the URLs that a message quotes. */
export function hideCredentials(message: string): string {
  if (!/:\/\/|\/v1\/|user information/.test(message)) return message
  return hideTokens(message).replace(LOGIN_IN_URL, `$1$2$3${HIDDEN}`)
}
