import { AUDIT_FAILED_OPEN, AUDIT_FINDINGS, AUDIT_MODE } from '#shared/policy/decide.ts'
import { truncateMiddle } from '#shared/truncate.ts'
import { type Diagnosis, fail, ok, type ProbeTarget, warn } from './types.ts'

/** Functions of earlier releases say "no manifest". */
const IMAGE_NOT_FOUND = /: (?:(?:tag|digest) \S+ not found|no manifest )/

/** Matches the start of a policy's message in a denial, a warning or an audit annotation. */
const MESSAGE_START = /(?=\bPolicy \S+ (?:failed|error|not applied): )/
const MAX_QUOTED_CHARS = 600

/** A known kind of policy message, and how to report it. */
interface MessageRule {
  pattern: RegExp
  /** The rule applies only to the image that doctor generated, which need not exist. */
  isForGeneratedImage?: true
  status: 'ok' | 'warn' | 'fail'
  fix: string
}

const NAME_AN_IMAGE = 'pass one of your signed images with --image'

/** The first matching rule wins. */
const MESSAGE_RULES: readonly MessageRule[] = [
  {
    pattern: /^Policy \S+ failed: policy not evaluated/,
    status: 'fail',
    fix: 'validate cannot verify the seal from mutate: give both functions the same outcomes.key and policies',
  },
  { pattern: /^Policy \S+ failed: /, isForGeneratedImage: true, status: 'ok', fix: '' },
  {
    pattern: /^Policy \S+ failed: /,
    status: 'warn',
    fix: 'if this image should pass, run `countersign verify` to see why it fails',
  },
  {
    pattern: /^Policy \S+ not applied: /,
    status: 'warn',
    fix: 'Pods like this one are admitted unchecked: fix the matchConditions of the policy',
  },
  { pattern: IMAGE_NOT_FOUND, isForGeneratedImage: true, status: 'ok', fix: '' },
  {
    pattern: / image .*: answered 40\d/,
    isForGeneratedImage: true,
    status: 'warn',
    fix: `registries return this both for wrong credentials and for a missing repository: ${NAME_AN_IMAGE}`,
  },
  {
    pattern: IMAGE_NOT_FOUND,
    status: 'fail',
    fix: `the image is not in the registry: ${NAME_AN_IMAGE}`,
  },
  {
    pattern: /no such key: /,
    status: 'warn',
    fix: 'the test Pod has only a name and an image, and the policy fails on Pods that lack this field: test for it with has()',
  },
  {
    pattern: /not a public host name|does not use HTTPS|would not be spoken to over HTTPS/,
    status: 'fail',
    fix: 'add the host to registries.allow, or to registries.plainHttp, and deploy',
  },
  {
    pattern: /credential|: answered 40[13]/,
    status: 'fail',
    fix: 'give the functions read access (registries.credentials, or the permissions of their role), and deploy',
  },
  {
    pattern: /^/,
    status: 'fail',
    fix: 'with Deny, this blocks signed Pods too: check that the functions can reach and access the service in the error',
  },
]

/**
 * Classifies the policies' messages about the test Pod, regardless of their actions and the
 * cluster's mode: an error that Audit admits today will deny valid Pods under Deny. `texts` are the
 * parts of the response that hold the messages, and `found` summarizes the response.
 */
export function diagnoseFindings(
  check: string,
  found: string,
  texts: readonly unknown[],
  { isImageNamed }: Pick<ProbeTarget, 'isImageNamed'>,
): Diagnosis {
  const matches = texts
    .flatMap((text) => (typeof text === 'string' && text !== '' ? splitMessages(text) : []))
    .map((sentence) => ({
      sentence,
      ...MESSAGE_RULES.find(
        ({ pattern, isForGeneratedImage }) =>
          !(isForGeneratedImage && isImageNamed) && pattern.test(sentence),
      ),
    }))
  const worst =
    matches.find(({ status }) => status === 'fail') ??
    matches.find(({ status }) => status === 'warn')
  if (worst === undefined) return ok(check, found)
  const { sentence, status, fix = '' } = worst
  // `found` may be truncated, and the cause of an error is at its end.
  const text = found.includes(sentence)
    ? found
    : `${found.split(/[;:]/, 1)[0]}; ${truncateMiddle(sentence, MAX_QUOTED_CHARS)}`
  return status === 'fail' ? fail(check, text, fix) : warn(check, text, fix)
}

/** The audit annotations that say what was admitted in spite of a policy. */
export function getFindings(annotations: Readonly<Record<string, unknown>>): unknown[] {
  return [AUDIT_FINDINGS, AUDIT_MODE, AUDIT_FAILED_OPEN].map((key) => annotations[key])
}

/** Splits a text into policy messages. A text without any is an error of the function itself. */
function splitMessages(text: string): string[] {
  const sentences = text.split(MESSAGE_START).filter((each) => each.search(MESSAGE_START) === 0)
  return sentences.length === 0 ? [text] : sentences.map((each) => each.replace(/; $/, ''))
}
