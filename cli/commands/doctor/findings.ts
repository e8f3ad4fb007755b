import { type Diagnosis, fail, ok, warn } from '#cli/common/webhooks/diagnosis.ts'
import { PLAIN_HTTP_ADVICE } from '#shared/http/address.ts'
import { truncateMiddle } from '#shared/truncate.ts'
import type { Problem, ProblemKind } from './problems.ts'
import type { ProbeTarget } from './types.ts'

const MAX_QUOTED_CHARS = 600
const NAME_AN_IMAGE = 'pass one of your signed images with --image'

type Advice = { status: 'ok' } | { status: 'warn' | 'fail'; fix: string }

const GIVE_ACCESS: Advice = {
  status: 'fail',
  fix: 'give the functions read access (registries.credentials, or the permissions of their role), and deploy',
}

const ADVICE: Readonly<Record<ProblemKind, Advice>> = {
  'not-sealed': {
    status: 'fail',
    fix: 'validate cannot verify the seal from mutate: give both functions the same outcomes.key and policies',
  },
  rejected: {
    status: 'warn',
    fix: 'if this image should pass, run `countersign verify` to see why it fails',
  },
  'failed-open': {
    status: 'warn',
    fix: 'Pods like this one are admitted unchecked: fix the matchConditions of the policy',
  },
  'image-not-found': { status: 'fail', fix: `the image is not in the registry: ${NAME_AN_IMAGE}` },
  'image-refused': { status: 'warn', fix: `the registry blocks this image: ${NAME_AN_IMAGE}` },
  'signature-unsupported': {
    status: 'warn',
    fix: 'if this image should pass, sign it again in a supported form',
  },
  'repository-refused': GIVE_ACCESS,
  'missing-field': {
    status: 'warn',
    fix: 'the test Pod has only a name and an image, and the policy fails on Pods that lack this field: test for it with has()',
  },
  'forbidden-address': {
    status: 'fail',
    fix: `if you trust the host, add it to registries.allow, and deploy; ${PLAIN_HTTP_ADVICE}`,
  },
  'login-refused': GIVE_ACCESS,
  other: {
    status: 'fail',
    fix: 'with Deny, this blocks signed Pods too: check that the functions can reach and access the service in the error',
  },
}

/** The image that doctor generates need not exist, and is not signed. */
const ADVICE_FOR_GENERATED_IMAGE: typeof ADVICE = {
  ...ADVICE,
  rejected: { status: 'ok' },
  'image-not-found': { status: 'ok' },
  'repository-refused': {
    status: 'warn',
    fix: `registries return this both for wrong credentials and for a missing repository: ${NAME_AN_IMAGE}`,
  },
}

/**
 * Reports the worst problem of the test Pod, regardless of the policies' actions and the cluster's
 * mode: an error that Audit admits today will deny valid Pods under Deny. `found` summarizes the
 * response.
 */
export function diagnoseFindings(
  check: string,
  found: string,
  problems: readonly Problem[],
  { isImageNamed }: Pick<ProbeTarget, 'isImageNamed'>,
): Diagnosis {
  const advice = isImageNamed ? ADVICE : ADVICE_FOR_GENERATED_IMAGE
  const advised = problems.map(({ kind, message }) => ({ message, ...advice[kind] }))
  const worst =
    advised.find(({ status }) => status === 'fail') ??
    advised.find(({ status }) => status === 'warn')
  if (worst === undefined || worst.status === 'ok') return ok(check, found)
  const { message } = worst
  // `found` may be truncated, and the cause of an error is at its end.
  const text = found.includes(message)
    ? found
    : `${found.split(/[;:]/, 1)[0]}; ${truncateMiddle(message, MAX_QUOTED_CHARS)}`
  return worst.status === 'fail' ? fail(check, text, worst.fix) : warn(check, text, worst.fix)
}
