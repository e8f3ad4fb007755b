import { AUDIT_FAILED_OPEN, AUDIT_FINDINGS, AUDIT_MODE } from '#shared/policy/decide.ts'
import type { Problem, ProblemKind } from './problems.ts'

// Functions before 0.4.0 explain nothing, so their messages are read. Those no longer change.

/** The first pattern that matches decides. */
const KINDS: readonly [RegExp, ProblemKind][] = [
  [/^Policy \S+ failed: policy not evaluated/, 'not-sealed'],
  [/^Policy \S+ failed: /, 'rejected'],
  [/^Policy \S+ not applied: /, 'failed-open'],
  [/: (?:(?:tag|digest) \S+ not found|no manifest )/, 'image-not-found'],
  [/ image .*: answered 40\d/, 'repository-refused'],
  [/no such key: /, 'missing-field'],
  [
    /not a public host name|does not use HTTPS|would not be spoken to over HTTPS/,
    'forbidden-address',
  ],
  [/credential|: answered 40[13]/, 'login-refused'],
]

/** Matches the start of a policy's message in a denial, a warning or an audit annotation. */
const MESSAGE_START = /(?=\bPolicy \S+ (?:failed|error|not applied): )/

/** The problems in a denial's message, and in the audit annotations of what was admitted. */
export function readOlderFindings(
  denial: unknown,
  annotations: Readonly<Record<string, unknown>>,
): Problem[] {
  const admitted = [AUDIT_FINDINGS, AUDIT_MODE, AUDIT_FAILED_OPEN].map((key) => annotations[key])
  return readOlderProblems([denial, ...admitted])
}

/** The problems in the warnings that report an error. */
export function readOlderWarnings(warnings: readonly string[]): Problem[] {
  return readOlderProblems(
    warnings.filter((each) => /^(Policy \S+ error|images were not pinned): /.test(each)),
  )
}

export function readOlderProblems(texts: readonly unknown[]): Problem[] {
  return texts
    .flatMap((text) => (typeof text === 'string' && text !== '' ? splitMessages(text) : []))
    .map((message) => ({
      kind: KINDS.find(([pattern]) => pattern.test(message))?.[1] ?? 'other',
      message,
    }))
}

/** Splits a text into policy messages. A text without any is an error of the function itself. */
function splitMessages(text: string): string[] {
  const sentences = text.split(MESSAGE_START).filter((each) => each.search(MESSAGE_START) === 0)
  return sentences.length === 0 ? [text] : sentences.map((each) => each.replace(/; $/, ''))
}
