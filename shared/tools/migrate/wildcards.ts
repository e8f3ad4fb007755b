import { compileGlob } from '#shared/policy/glob.ts'
import { escapeRegex } from '#shared/tools/escape-regex.ts'
import { celList, or, quoted } from './expression.ts'

/** In the patterns of this file, `*` is any text and `?` any one character. */
export function hasWildcard(pattern: string): boolean {
  return /[*?]/.test(pattern)
}

/** True if pinning alone can make an image fit, whatever its digest is. */
export function isForAnyDigest(pattern: string): boolean {
  return /@|sha256/.test(pattern) && !/sha256:[0-9a-f]{64}/.test(pattern)
}

/** The text before the first wildcard. */
export function literalStart(pattern: string): string {
  return pattern.split(/[*?]/, 1)[0] ?? ''
}

/** The pattern as a `glob` of `matchImageReferences`, where more characters are special. */
export function asGlob(pattern: string): string {
  return pattern.replaceAll(/[[\]{}\\]/g, '\\$&')
}

export function fits(pattern: string, text: string): boolean {
  return pattern === '' ? text === '' : compileGlob(asGlob(pattern)).matches(text)
}

/** The pattern in RE2, anchored. */
export function asRegex(pattern: string): string {
  const parts = pattern.replaceAll(/\*+/g, '*').split(/([*?])/)
  const body = parts.map((part) => (part === '*' ? '.*' : part === '?' ? '.' : escapeRegex(part)))
  return `^${body.join('')}$`
}

/** The plainest CEL that says that the string `subject` fits one of the patterns. */
export function fitsCel(subject: string, patterns: readonly string[]): string {
  const exact = patterns.filter((pattern) => !hasWildcard(pattern))
  const equal =
    exact.length > 1
      ? [`${subject} in ${celList(exact)}`]
      : exact.map((text) => `${subject} == ${quoted(text)}`)
  const others = patterns.filter(hasWildcard).map((pattern) => {
    if (/^\*+$/.test(pattern)) return 'true'
    if (/^[^*?]+\*+$/.test(pattern))
      return `${subject}.startsWith(${quoted(literalStart(pattern))})`
    // An annotation or a field of an attestation can have several lines.
    return `${subject}.matches(${quoted(`${subject === 'name' ? '' : '(?s)'}${asRegex(pattern)}`)})`
  })
  return or([...equal, ...others])
}

/** A text that fits the pattern. */
export function createMatchingText(pattern: string): string {
  return pattern.replaceAll(/\*+/g, 'app').replaceAll('?', '1')
}
