// Every type of problem that `status` reports. `npm run generate:docs` writes the tables of
// docs/reference/problems.md from this one, so its texts are Markdown.

/**
 * `fail` means that the cluster is unprotected or out of date, and `unknown` that this could not be
 * determined.
 */
export type ProblemLevel = 'fail' | 'unknown' | 'note'

export type ProblemGroup = 'webhooks' | 'functions' | 'checks' | 'coverage' | 'expiry' | 'list'

/**
 * - `difference`: a failure means only that the cluster or its functions differ from the files.
 * - `gap`: a note says why something goes unchecked, so the audit's page shows it beside failures.
 * - `outage`: a failure means that the functions, or a service that they need, cannot be used.
 * - `plain`: the level says all.
 */
type ProblemRole = 'difference' | 'gap' | 'outage' | 'plain'

export interface ProblemDescription {
  group: ProblemGroup
  levels: readonly ProblemLevel[]
  role: ProblemRole
  /** The state that a failure of this type gives the stored webhooks. */
  webhooks?: 'missing' | 'drifted' | 'failing-open' | 'paused'
  meaning: string
  advice: string
}

function about(group: ProblemGroup, levels: readonly ProblemLevel[], role: ProblemRole) {
  return { group, levels, role }
}

const TABLE = {
  'webhooks-missing': {
    ...about('webhooks', ['fail'], 'plain'),
    webhooks: 'missing',
    meaning: 'A webhook configuration is missing',
    advice: 'Sync, or install the static files',
  },
  'webhooks-drifted': {
    ...about('webhooks', ['fail'], 'difference'),
    webhooks: 'drifted',
    meaning:
      'A configuration differs from your files, or is stored although the config says `flavour: static`',
    advice:
      'Sync, or [delete the stored webhooks](docs/guides/api-server.md#replace-stored-webhooks)',
  },
  'webhooks-flavour': {
    ...about('webhooks', ['note'], 'plain'),
    meaning: 'Static webhooks answer, but the config does not say that the cluster has them',
    advice:
      '[Set `webhooks.flavour: static`](docs/guides/api-server.md#load-the-webhooks-from-static-files)',
  },
  'failing-open': {
    ...about('webhooks', ['fail', 'note'], 'plain'),
    webhooks: 'failing-open',
    meaning: 'A validating webhook fails open. It is a note if your files say so, as in a trial.',
    advice: 'Sync',
  },
  paused: {
    ...about('webhooks', ['fail'], 'difference'),
    webhooks: 'paused',
    meaning: 'The controller is paused',
    advice: '[Resume it](docs/guides/controller.md#pause-the-controller)',
  },
  token: {
    ...about('webhooks', ['fail', 'note'], 'difference'),
    webhooks: 'drifted',
    meaning:
      "The config lacks the webhooks' token. It is a note for the older token of a rotation.",
    advice: 'Sync with the current token',
  },
  'break-glass': {
    ...about('webhooks', ['fail'], 'plain'),
    meaning: 'A namespace has the break-glass label',
    advice: 'Remove the label',
  },
  'cluster-unread': {
    ...about('webhooks', ['unknown'], 'plain'),
    meaning:
      'The cluster is down, refuses your login, or has the webhooks of another cluster or deployment',
    advice: 'Check the context, or raise `--timeout`',
  },
  'other-cluster': {
    ...about('webhooks', ['unknown'], 'plain'),
    meaning: 'Static webhooks call the functions as another cluster',
    advice: 'Correct `clusters[].context`',
  },
  'ca-file': {
    ...about('webhooks', ['unknown'], 'plain'),
    meaning: '`webhooks.caFile` is missing, invalid or expired',
    advice: 'Replace the file',
  },
  'not-tested': {
    ...about('webhooks', ['unknown', 'note'], 'plain'),
    meaning:
      'No dry-run Pod reached the functions. It is a note if only some webhooks were not tested.',
    advice: '[Let the Pod pass](docs/guides/sync.md#when-something-else-refuses-the-pod)',
  },
  'later-webhook': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      "Another webhook runs after Countersign's, and rewrites pinned images or disables the verified list",
    advice: 'Give its configuration a name that sorts earlier',
  },
  platform: {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      'The config does not name the [platform](docs/guides/clusters.md#platforms), or has a setting that cannot work there',
    advice: "Correct the cluster's entry",
  },
  'platform-excludes': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      "The named namespaces are not verified, because they have a platform's label or match an exclusion that it added",
    advice: "Check that they are the platform's own",
  },
  'kubernetes-version': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      'The cluster runs another version than the config says. For an API server with `--emulated-version`, the emulated version counts, although the server keeps the CEL behaviour of its own.',
    advice: 'Run `clusters add` again',
  },
  'functions-down': {
    ...about('functions', ['fail'], 'outage'),
    meaning: "The API server's call failed, or the functions could not run their policies",
    advice: 'Follow the [runbook](docs/guides/operations.md#runbook)',
  },
  'other-policies': {
    ...about('functions', ['fail'], 'difference'),
    meaning: 'The functions have other policies or exceptions than your files',
    advice: 'Deploy, or publish a bundle',
  },
  'other-mode': {
    ...about('functions', ['fail'], 'difference'),
    meaning: 'The functions have another `mode`',
    advice: 'Deploy',
  },
  'other-config': {
    ...about('functions', ['fail', 'note'], 'difference'),
    meaning:
      'The functions have other [settings](#settings). It is a note if they could not be compared, as with another version.',
    advice: 'Deploy',
  },
  'other-build': {
    ...about('functions', ['note'], 'plain'),
    meaning: 'The functions are another [build](#builds) than the command',
    advice: 'Deploy',
  },
  'functions-too-old': {
    ...about('functions', ['unknown'], 'plain'),
    meaning: 'The functions do not report what they run',
    advice: '[Upgrade](docs/guides/upgrading.md)',
  },
  'bundle-not-loaded': {
    ...about('functions', ['note'], 'plain'),
    meaning: 'The functions use their built-in policies in place of the bundle',
    advice: 'Read their log, or publish the bundle',
  },
  'login-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A login to the cluster or to Vault is refused, lacks a right, or has no credential',
    advice: '[Renew the login](docs/guides/logins.md)',
  },
  'login-not-tried': {
    ...about('checks', ['unknown', 'note'], 'plain'),
    meaning: "A login could not be tried. It is a note for the controller's.",
    advice: 'Check that its server can be reached',
  },
  'key-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning:
      "The functions cannot use a policy's key or the sealing key, or have different sealing keys",
    advice: "Check the key and the functions' rights",
  },
  'secret-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning: 'The functions cannot read a stored secret',
    advice: "Check the secret and the functions' rights",
  },
  'registry-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning: 'The functions cannot read a running image or its signatures',
    advice: 'Correct the registry login',
  },
  'policy-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A policy ends in an error for every Pod that was tried',
    advice: 'Correct the policy',
  },
  'policy-rejects': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A policy rejects every Pod that was tried',
    advice: 'Check its keys and identities, and run an audit',
  },
  'rewrite-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A MutatingPolicy gives new Pods an image that is denied',
    advice: 'Correct the rewrite, or copy the images and signatures',
  },
  'policy-not-tried': {
    ...about('checks', ['note'], 'plain'),
    meaning: 'The named policies were not tried',
    advice: 'Let your login list Pods, or try again later',
  },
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
  'replacements-missing': {
    ...about('list', ['fail'], 'plain'),
    meaning: "The list's role is missing, or its binding is missing or changed",
    advice: 'Run `clusters add` with `--with replacements`',
  },
  'replacements-edited': {
    ...about('list', ['fail'], 'plain'),
    meaning: 'The role has rules that no refresh writes',
    advice: 'Refresh, and find out who edited it',
  },
  'replacements-end': {
    ...about('list', ['fail', 'note'], 'plain'),
    meaning: 'Every entry has expired, or the list is about to expire',
    advice: 'Refresh',
  },
  'replacements-not-granted': {
    ...about('list', ['fail'], 'plain'),
    meaning: 'The API server ignores the list, because another binding or authorizer answers first',
    advice: 'Follow the message',
  },
  'replacements-unread': {
    ...about('list', ['unknown', 'note'], 'plain'),
    meaning: 'Your login may not read the list. It is a note if only a SubjectAccessReview failed.',
    advice: 'Grant the right',
  },
  'replacements-empty': {
    ...about('list', ['note'], 'plain'),
    meaning: 'The list has no entry',
    advice: 'Refresh, and run an audit',
  },
  'replacements-none': {
    ...about('list', ['note'], 'gap'),
    meaning: 'The last refresh found that no workload would come back',
    advice: 'Run an audit, change what it names, and refresh',
  },
  'replacements-outdated': {
    ...about('list', ['note'], 'plain'),
    meaning: 'Entries were made for other policies or settings',
    advice: 'Sync and refresh',
  },
  'replacements-blocked': {
    ...about('list', ['note'], 'plain'),
    meaning:
      'Static webhooks or [the named policies](#policies-that-need-the-functions) stop Pods during an outage',
    advice: 'Change the policies',
  },
} satisfies Record<string, ProblemDescription>

export type ProblemType = keyof typeof TABLE

export const PROBLEM_TYPES: Readonly<Record<ProblemType, ProblemDescription>> = TABLE
