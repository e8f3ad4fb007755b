import type { CachedRun } from './apply-policies.ts'
import type { Evaluation } from './evaluate-with-evidence.ts'
import { isSignedFor } from './required.ts'

/** Adds to each finding the images whose signer its policy has verified. Only commands ask for that. */
export function withSigned(evaluation: Evaluation, { callCache }: CachedRun): Evaluation {
  const scope = { view: evaluation.view, callCache }
  const findings = evaluation.findings.map((finding) => {
    const { prepared, images, learned = [] } = finding
    // A finding that is an error lists no images, so they are taken from its verifications too.
    const asked = new Set([...images, ...learned.map(({ query }) => query.image)])
    return {
      ...finding,
      signed: [...asked].filter((each) => isSignedFor(prepared, each, scope)),
    }
  })
  return { ...evaluation, findings }
}
