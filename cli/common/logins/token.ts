import { sha256, toHex, utf8 } from '#shared/bytes.ts'

const TOKEN_BYTES = 20

/** Matches the tokens of `newToken`, and the base32 tokens of earlier releases. */
const GENERATED_TOKEN = /^(?:[0-9a-f]{40}|[a-z2-7]{32})$/

/**
 * Makes a token of 160 random bits. It is hexadecimal because Cloudflare redacts such ids in the
 * URLs that it traces, and because a URL path and a Service path both take it as it is.
 */
export function newToken(): string {
  return toHex(crypto.getRandomValues(new Uint8Array(TOKEN_BYTES)))
}

/** Tells a generated token from a placeholder such as `TOKEN`. */
export function isGeneratedToken(text: string): boolean {
  return GENERATED_TOKEN.test(text)
}

/** What the config holds in place of a token: its SHA-256, hexadecimal. */
export async function hashToken(token: string): Promise<string> {
  return toHex(await sha256(utf8(token)))
}
