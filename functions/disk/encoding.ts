/** Windows PowerShell redirects to UTF-16. Without a byte order mark, a zero byte gives it away. */
function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xfe || first === 0) return 'utf-16be'
  return first === 0xff || second === 0 ? 'utf-16le' : 'utf-8'
}

/** The text of UTF-8 or UTF-16 bytes, without a byte order mark. Throws for anything else. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes)
}
