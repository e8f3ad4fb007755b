import { about, type ProblemDescription } from './description.ts'

/** What the files leave unverified, and what expires. */
export const FILE_PROBLEMS = {
  'audit-only': {
    ...about('coverage', ['note'], 'plain'),
    meaning: 'The cluster has `mode: audit`, or some policies do not [deny](docs/guides/deny.md)',
  },
  'unused-policy': {
    ...about('coverage', ['note'], 'plain'),
    meaning: 'A policy covers no running Pod, or rewrites images to a place that no workload uses',
  },
  'unused-selector': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'A selector under `webhooks` matches no running Pod',
  },
  'excluded-images': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'Images that a policy matches run in Pods that the webhooks leave out',
  },
  'missing-policy': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'The cluster lacks an image policy for its Pods',
  },
  'skipped-policy': {
    ...about('coverage', ['note'], 'gap'),
    meaning:
      '[`ignoreOtherKinds`](docs/reference/policies.md#other-kinds) leaves the named policies of the folder out',
  },
  'exception-too-wide': {
    ...about('coverage', ['note'], 'gap'),
    meaning: 'An exception exempts everything',
  },
  'rewrite-not-verified': {
    ...about('coverage', ['note'], 'plain'),
    meaning: 'A MutatingPolicy renames images so that their image policy no longer matches',
  },
  'access-ends': {
    ...about('expiry', ['fail', 'note'], 'plain'),
    meaning: "The cluster's `notAfter` has passed, or passes within 14 days",
  },
  'login-ca': {
    ...about('expiry', ['note'], 'plain'),
    meaning:
      "The kubeconfig has a [CA of the cluster](docs/guides/rotating.md#a-clusters-ca) that a login's `caFile` lacks",
  },
  'login-ends': {
    ...about('expiry', ['note'], 'plain'),
    meaning: "A [login's token](docs/guides/logins.md#rotate-a-stored-token) expires within 7 days",
  },
  'bundle-ends': {
    ...about('expiry', ['note'], 'plain'),
    meaning: 'The policy bundle expires within 14 days',
  },
  'exception-ends': {
    ...about('expiry', ['note'], 'plain'),
    meaning: 'An exception expires within 14 days',
  },
  'exception-ended': {
    ...about('expiry', ['note'], 'plain'),
    meaning: 'An exception has expired, and a running Pod may need it',
  },
  'time-runs-out': {
    ...about('expiry', ['note'], 'plain'),
    meaning:
      'The replacement of a Pod that was tried will soon fail a policy, as when [its scan runs out](docs/guides/built-and-scanned.md#get-a-warning-before-a-scan-runs-out)',
  },
  'trusted-root': {
    ...about('expiry', ['note'], 'plain'),
    meaning:
      'A [trusted root](docs/reference/signatures.md#refreshing-trusted-roots) is old, or an authority in it expires within 30 days',
  },
  certificate: {
    ...about('expiry', ['note'], 'plain'),
    meaning:
      "The endpoint's certificate expires within 14 days, or your machine cannot see or trust it",
  },
} satisfies Record<string, ProblemDescription>
