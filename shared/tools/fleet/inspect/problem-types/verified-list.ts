import { about, type ProblemDescription } from './description.ts'

/** The problems of the verified list and the digest map. */
export const LIST_PROBLEMS = {
  'replacements-missing': {
    ...about('list', ['fail'], 'plain'),
    meaning: "The list's role is missing, or its binding is missing or changed",
  },
  'replacements-edited': {
    ...about('list', ['fail'], 'plain'),
    meaning: 'The role has rules that no refresh writes',
  },
  'replacements-end': {
    ...about('list', ['fail', 'note'], 'plain'),
    meaning: 'Every entry has expired, or the list is about to expire',
  },
  'replacements-not-granted': {
    ...about('list', ['fail'], 'plain'),
    meaning: 'The API server ignores the list, because another binding or authorizer answers first',
  },
  'replacements-unread': {
    ...about('list', ['unknown', 'note'], 'plain'),
    meaning: 'Your login may not read the list. It is a note if only a SubjectAccessReview failed.',
  },
  'replacements-empty': {
    ...about('list', ['note'], 'plain'),
    meaning: 'The list has no entry',
  },
  'replacements-none': {
    ...about('list', ['note'], 'gap'),
    meaning: 'The last refresh found that no workload would come back',
  },
  'replacements-unpinned': {
    ...about('list', ['fail'], 'plain'),
    meaning:
      'Under `pin: workloads` without the digest map, the last refresh found templates whose tags are not pinned yet',
  },
  'replacements-outdated': {
    ...about('list', ['note'], 'plain'),
    meaning: 'Entries were made for other policies or settings',
  },
  'replacements-blocked': {
    ...about('list', ['note'], 'plain'),
    meaning:
      'Static webhooks or [the named policies](#policies-that-need-the-functions) stop Pods during an outage',
  },
  'digest-map-unsupported': {
    ...about('list', ['fail'], 'plain'),
    meaning:
      '`replacements.tags` is set, and the cluster does not serve MutatingAdmissionPolicy v1',
  },
  'digest-map-blocked': {
    ...about('list', ['fail'], 'plain'),
    meaning:
      '`replacements.tags` is set, and the policies or their timeouts keep the digest map from working',
  },
  'digest-map-missing': {
    ...about('list', ['fail'], 'plain'),
    meaning: "The digest map's role, policy or binding is missing",
  },
  'digest-map-changed': {
    ...about('list', ['fail'], 'plain'),
    meaning:
      'The policy or its binding differs from your files, or the role has rules that no refresh writes',
  },
  'digest-map-no-twin': {
    ...about('list', ['fail'], 'difference'),
    meaning: 'A webhook that pins lacks its twin for the Pods that the digest map marks',
  },
  'digest-map-full': {
    ...about('list', ['fail'], 'plain'),
    meaning: 'The last refresh has left owners of Pods out, because the digest map is full',
  },
  'digest-map-left-over': {
    ...about('list', ['note'], 'plain'),
    meaning: '`replacements.tags` is not set, and the cluster still has objects of the digest map',
  },
} satisfies Record<string, ProblemDescription>
