/** Detects the encoding. Windows PowerShell writes UTF-16, which has a BOM or a zero byte. */
export function detectEncoding([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xfe || first === 0) return 'utf-16be'
  return first === 0xff || second === 0 ? 'utf-16le' : 'utf-8'
}

/** The text of UTF-8 or UTF-16 bytes, without a byte order mark. Throws for anything else. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(detectEncoding(bytes), { fatal: true }).decode(bytes)
}

/** Like `decodeText`, but bytes that are no such text become U+FFFD. */
export function decodeLeniently(bytes: Uint8Array): string {
  return new TextDecoder(detectEncoding(bytes)).decode(bytes)
}

/** The bytes of a text, with the encoding and the byte order mark of `original`. */
export function encodeLike(original: Uint8Array, text: string): Buffer {
  const encoding = detectEncoding(original)
  const start = new TextDecoder(encoding, { ignoreBOM: true }).decode(original.subarray(0, 4))
  const marked = start.startsWith('\uFEFF') ? `\uFEFF${text}` : text
  if (encoding === 'utf-8') return Buffer.from(marked)
  const bytes = Buffer.from(marked, 'utf16le')
  return encoding === 'utf-16be' ? bytes.swap16() : bytes
}
