/** Matches the token in the URL of any webhook. */
const IN_URL = /(\/v1\/[^/\s]+\/)([^/\s]+)(?=\/n?(?:i?v|m)pol\/)/g

/** A shorter text is not a generated token, and replacing it everywhere would garble a message. */
const MIN_TOKEN_CHARS = 16

/**
 * The webhooks are generated with this token if the real one is unknown. They can still be
 * compared.
 */
export const UNKNOWN_TOKEN = '0'.repeat(40)

/** Hides the tokens in URLs, for a caller that cannot tell the current one from older ones. */
export function hideUrlTokens(text: string): string {
  return text.replace(IN_URL, '$1<token>')
}

/** Hides tokens in diffs and messages, because API servers quote webhook URLs in their errors. */
export class TokenMask {
  readonly #tokens = new Set<string>()
  /**
   * The token that the webhooks should have. Any other token is shown as old, so that a diff shows
   * a rotation.
   */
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
