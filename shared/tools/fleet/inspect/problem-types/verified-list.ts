import { about, type ProblemDescription } from './description.ts'

/** The problems of the verified list and the digest map. */
export const LIST_PROBLEMS = {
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
    advice: 'Grant the permission',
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
  'digest-map-unsupported': {
    ...about('list', ['fail'], 'plain'),
    meaning:
      '`replacements.tags` is set, and the cluster does not serve MutatingAdmissionPolicy v1',
    advice: 'Remove the key, or upgrade to Kubernetes 1.36',
  },
  'digest-map-blocked': {
    ...about('list', ['fail'], 'plain'),
    meaning:
      '`replacements.tags` is set, and the policies or their timeouts keep the digest map from working. `lint`, a what-if, `deploy` and `sync` say so too.',
    advice: 'Change the policy or the timeout that the problem names',
  },
  'digest-map-missing': {
    ...about('list', ['fail'], 'plain'),
    meaning: "The digest map's role, policy or binding is missing",
    advice: 'Run `clusters add` with `--with replacements`, and refresh',
  },
  'digest-map-changed': {
    ...about('list', ['fail'], 'plain'),
    meaning:
      'The policy or its binding differs from your files, or the role has rules that no refresh writes',
    advice: 'Run the command that the problem names, and find out who changed it',
  },
  'digest-map-no-twin': {
    ...about('list', ['fail'], 'difference'),
    meaning: 'A webhook that pins lacks its twin for the Pods that the digest map marks',
    advice: 'Sync, or apply the webhooks again',
  },
  'digest-map-full': {
    ...about('list', ['note'], 'gap'),
    meaning: 'The last refresh has left owners of Pods out, because the digest map is full',
    advice: 'Put digests into the manifests of some workloads',
  },
  'digest-map-outdated': {
    ...about('list', ['note'], 'plain'),
    meaning: "The digest map's policy is that of 0.7.0, which reads no fallbacks",
    advice: 'Run `clusters add` with `--with replacements`, and refresh',
  },
  'digest-map-left-over': {
    ...about('list', ['note'], 'plain'),
    meaning: '`replacements.tags` is not set, and the cluster still has objects of the digest map',
    advice: 'Delete them',
  },
} satisfies Record<string, ProblemDescription>
