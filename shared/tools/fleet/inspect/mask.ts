/** The token segment of any webhook URL. */
const IN_URL = /(\/v1\/[^/\s]+\/)([^/\s]+)(?=\/n?(?:i?v|m)pol\/)/g

/** Shorter texts are no generated tokens, and replacing them everywhere would garble a message. */
const MIN_TOKEN_CHARS = 16

/** Stands for a token that a comparison can do without. */
export const UNKNOWN_TOKEN = '0'.repeat(40)

/** Hides the tokens in URLs, for a caller that cannot tell the current one from older ones. */
export function hideUrlTokens(text: string): string {
  return text.replace(IN_URL, '$1<token>')
}

/** Hides tokens in diffs and messages: API servers quote URLs in theirs. */
export class TokenMask {
  readonly #tokens = new Set<string>()
  /** The token that the webhooks are to have. Any other is shown as old, so a diff has a rotation. */
  #current: string | undefined

  add(token: string): void {
    if (token.length >= MIN_TOKEN_CHARS) this.#tokens.add(token)
  }

  /** Returns the token to generate the webhooks with, and makes it the current one. */
  use(known: string | undefined): string {
    if (known !== undefined) this.add(known)
    this.#current = known ?? UNKNOWN_TOKEN
    return this.#current
  }

  readonly apply = (text: string): string => {
    const label = (token: string) =>
      token === this.#current || token === '<token>' ? '<token>' : '<old-token>'
    let masked = text.replace(IN_URL, (_, start: string, token: string) => start + label(token))
    for (const token of this.#tokens) masked = masked.replaceAll(token, label(token))
    return masked
  }
}
