import { about, type ProblemDescription } from './description.ts'

/** What the files leave unverified, and what expires. */
export const FILE_PROBLEMS = {
  'audit-only': {
    ...about('coverage', ['note'], 'plain'),
    meaning: 'The cluster has `mode: audit`, or some policies do not deny',
    advice: '[Go to Deny](docs/guides/deny.md)',
  },
  'unused-policy': {
    ...about('coverage', ['note'], 'plain'),
    meaning: 'A policy covers no running Pod, or rewrites images to a place that no workload uses',
    advice: 'Check its globs and selectors',
  },
  'unused-selector': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'A selector under `webhooks` matches no running Pod',
    advice: 'Correct it, and sync',
  },
  'excluded-images': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'Images that a policy matches run where the webhooks do not look',
    advice:
      'Narrow the exclusion, or, if the gap is meant, write an exception for those images and namespaces',
  },
  'missing-policy': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'The cluster lacks an image policy for its Pods',
    advice: 'Check `clusters[].policies`',
  },
  'skipped-policy': {
    ...about('coverage', ['note'], 'gap'),
    meaning: '`ignoreOtherKinds` leaves the named policies of the folder out',
    advice:
      '[Turn their kinds on](docs/reference/policies.md#other-kinds), or keep the engine that runs them',
  },
  'exception-too-wide': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'An exception exempts everything',
    advice: 'Give it conditions',
  },
  'rewrite-not-verified': {
    ...about('coverage', ['note'], 'plain'),
    meaning: 'A MutatingPolicy renames images so that their image policy no longer matches',
    advice: 'Match the new names too',
  },
  'access-ends': {
    ...about('expiry', ['fail', 'note'], 'plain'),
    meaning: "The cluster's `notAfter` has passed, or passes within 14 days",
    advice: 'Extend it, and deploy',
  },
  'login-ends': {
    ...about('expiry', ['note'], 'plain'),
    meaning: "A login's token expires within 7 days",
    advice: '[Rotate it](docs/guides/logins.md#rotate-a-stored-token)',
  },
  'bundle-ends': {
    ...about('expiry', ['note'], 'plain'),
    meaning: 'The policy bundle expires within 14 days',
    advice: 'Publish a new bundle',
  },
  'exception-ends': {
    ...about('expiry', ['note'], 'plain'),
    meaning: 'An exception expires within 14 days',
    advice: 'Fix its workloads, or extend it',
  },
  'exception-ended': {
    ...about('expiry', ['note'], 'plain'),
    meaning: 'An exception has expired, and a running Pod may need it',
    advice: 'Run an audit',
  },
  'trusted-root': {
    ...about('expiry', ['note'], 'plain'),
    meaning: 'A trusted root is old, or an authority in it expires within 30 days',
    advice: '[Refresh it](docs/reference/signatures.md#refreshing-trusted-roots)',
  },
  certificate: {
    ...about('expiry', ['note'], 'plain'),
    meaning:
      "The endpoint's certificate expires within 14 days, or your machine cannot see or trust it",
    advice: 'Check the certificate',
  },
} satisfies Record<string, ProblemDescription>
