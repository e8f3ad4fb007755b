import { CST } from 'yaml'

/** A backslash at the end of a line, and the empty lines after it. */
export const ESCAPED_GAP = /\\\r?\n[ \t]*\r?\n/

/** Decodes a double-quoted scalar. The library alone loses a line feed in an `ESCAPED_GAP`. */
export function doubleQuoted(written: string, onError: () => void): string {
  const source = ESCAPED_GAP.test(written) ? withGapsEscaped(written) : written
  const token = { type: 'double-quoted-scalar' as const, offset: 0, indent: 0, source }
  return CST.resolveAsScalar(token, true, onError).value
}

function withGapsEscaped(written: string): string {
  return written.replaceAll(/\\(?:\r?\n([ \t\r\n]*)|\\)/g, (all, gap?: string) =>
    gap === undefined ? all : `${'\\n'.repeat(gap.split('\n').length - 1)}\\\n`,
  )
}

/** True for `\/` and for surrogates, which JSON has and Go's YAML does not. */
export function hasJsonOnlyEscape(written: string): boolean {
  return /\\(?:\/|(?:u|U0000)[dD][89a-fA-F])/.test(written.replaceAll('\\\\', ''))
}
