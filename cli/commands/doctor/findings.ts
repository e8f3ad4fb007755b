import { AUDIT_FAILED_OPEN, AUDIT_FINDINGS, AUDIT_MODE } from '#shared/policy/decide.ts'
import { type Diagnosis, fail, ok, type ProbeTarget, warn } from './types.ts'

/** Where a policy's sentence starts: in a denial, a warning or an audit annotation. */
const SENTENCE = /(?=\bPolicy \S+ (?:failed|error|not applied): )/
const MAX_QUOTED_CHARS = 600

/** A kind of sentence that is no plain verdict on the test Pod. */
interface Trouble {
  pattern: RegExp
  /** It applies only to the image that doctor made up, which need not exist. */
  isForMadeUpImage?: true
  status: 'ok' | 'warn' | 'fail'
  fix: string
}

const NAME_AN_IMAGE = 'pass one of your signed images with --image'

/** The first that matches a sentence counts. */
const TROUBLES: readonly Trouble[] = [
  {
    pattern: /^Policy \S+ failed: policy not evaluated/,
    status: 'fail',
    fix: 'validate cannot verify the seal from mutate: give both functions the same outcomes.key and policies',
  },
  { pattern: /^Policy \S+ failed: /, isForMadeUpImage: true, status: 'ok', fix: '' },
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
  { pattern: /: no manifest /, isForMadeUpImage: true, status: 'ok', fix: '' },
  {
    pattern: / image .*: answered 40\d/,
    isForMadeUpImage: true,
    status: 'warn',
    fix: `registries return this both for wrong credentials and for a missing repository: ${NAME_AN_IMAGE}`,
  },
  {
    pattern: /: no manifest /,
    status: 'fail',
    fix: `the image is not in the registry: ${NAME_AN_IMAGE}`,
  },
  {
    pattern: /no such key: /,
    status: 'warn',
    fix: 'the test Pod has only a name and an image, and the policy fails on Pods that lack this field: test for it with has()',
  },
  {
    pattern: /not a public host name|would not be spoken to over HTTPS/,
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
 * Judges what the policies said of the test Pod, whatever their actions and the cluster's mode: an
 * error that Audit lets in today denies good Pods after the switch to Deny. `texts` are the parts
 * of the answer that hold their sentences, and `found` describes the answer.
 */
export function diagnoseFindings(
  check: string,
  found: string,
  texts: readonly unknown[],
  { isImageNamed }: Pick<ProbeTarget, 'isImageNamed'>,
): Diagnosis {
  const troubles = texts
    .flatMap((text) => (typeof text === 'string' && text !== '' ? sentencesOf(text) : []))
    .map((sentence) => ({
      sentence,
      ...TROUBLES.find(
        ({ pattern, isForMadeUpImage }) =>
          !(isForMadeUpImage && isImageNamed) && pattern.test(sentence),
      ),
    }))
  const worst =
    troubles.find(({ status }) => status === 'fail') ??
    troubles.find(({ status }) => status === 'warn')
  if (worst === undefined) return ok(check, found)
  const { sentence, status, fix = '' } = worst
  // `found` is cut short, and the cause of an error stands at its end.
  const text = found.includes(sentence)
    ? found
    : `${found.split(/[;:]/, 1)[0]}; ${shortened(sentence)}`
  return status === 'fail' ? fail(check, text, fix) : warn(check, text, fix)
}

/** The audit annotations that say what was admitted in spite of a policy. */
export function findingsIn(annotations: Readonly<Record<string, unknown>>): unknown[] {
  return [AUDIT_FINDINGS, AUDIT_MODE, AUDIT_FAILED_OPEN].map((key) => annotations[key])
}

/** A text without any policy's sentence is an error of the function, and counts as one sentence. */
function sentencesOf(text: string): string[] {
  const sentences = text.split(SENTENCE).filter((each) => each.search(SENTENCE) === 0)
  return sentences.length === 0 ? [text] : sentences.map((each) => each.replace(/; $/, ''))
}

function shortened(text: string): string {
  const half = MAX_QUOTED_CHARS / 2
  return text.length <= MAX_QUOTED_CHARS ? text : `${text.slice(0, half)}…${text.slice(-half)}`
}
