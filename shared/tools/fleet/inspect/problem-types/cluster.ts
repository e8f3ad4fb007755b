import { about, type ProblemDescription } from './description.ts'

/** The problems of a cluster and its webhooks. */
export const CLUSTER_PROBLEMS = {
  'webhooks-missing': {
    ...about('webhooks', ['fail'], 'plain'),
    webhooks: 'missing',
    meaning: 'A webhook configuration is missing',
  },
  'webhooks-drifted': {
    ...about('webhooks', ['fail'], 'difference'),
    webhooks: 'drifted',
    meaning:
      'A configuration differs from your files, or [is stored](docs/guides/api-server.md#replace-stored-webhooks) although the config says `flavour: static`',
  },
  'webhooks-stuck': {
    ...about('webhooks', ['fail'], 'difference'),
    webhooks: 'drifted',
    meaning:
      'The cluster has an entry that your files lack, and that Flux or Argo CD cannot remove because somebody else wrote it',
  },
  'webhooks-shared': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      'Both `sync` and a GitOps tool [manage the webhooks](docs/guides/gitops.md#hand-the-webhooks-over-to-git)',
  },
  'webhooks-flavour': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      '[Static webhooks](docs/guides/api-server.md#load-the-webhooks-from-static-files) answer, but the config does not say that the cluster has them',
  },
  'failing-open': {
    ...about('webhooks', ['fail', 'note'], 'plain'),
    webhooks: 'failing-open',
    meaning: 'A validating webhook fails open. It is a note if your files say so, as in a trial.',
  },
  paused: {
    ...about('webhooks', ['fail'], 'difference'),
    webhooks: 'paused',
    meaning: 'The controller is [paused](docs/guides/controller.md#pause-the-controller)',
  },
  token: {
    ...about('webhooks', ['fail', 'note'], 'difference'),
    webhooks: 'drifted',
    meaning:
      "The config lacks the webhooks' token. It is a note for the older token of a rotation.",
  },
  'break-glass': {
    ...about('webhooks', ['fail'], 'plain'),
    meaning: 'A namespace has the break-glass label',
  },
  'break-glass-unguarded': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      'A policy that limits [who may add the break-glass label](docs/guides/operations.md#grant-break-glass), or records its use, is missing or was changed',
  },
  'gitops-blocked': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      '[Workloads of Argo CD or Flux](docs/reference/verified-list.md#keep-argo-cd-and-flux-running) would get no new Pods while the functions are down',
  },
  'gitops-unread': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      'It is unknown whether the cluster has such workloads, or whether they would come back',
  },
  'cluster-unread': {
    ...about('webhooks', ['unknown'], 'plain'),
    meaning:
      'The cluster is down, refuses your login, or has the webhooks of another cluster or deployment',
  },
  'other-cluster': {
    ...about('webhooks', ['unknown'], 'plain'),
    meaning: 'Static webhooks call the functions as another cluster, so check `clusters[].context`',
  },
  'ca-file': {
    ...about('webhooks', ['unknown'], 'plain'),
    meaning: '`webhooks.caFile` is missing, invalid or expired',
  },
  'not-tested': {
    ...about('webhooks', ['unknown', 'note'], 'plain'),
    meaning:
      'No [dry-run Pod](docs/guides/sync.md#when-something-else-refuses-the-pod) reached the functions. It is a note if only some webhooks were not tested.',
  },
  'later-webhook': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      "Another webhook runs after Countersign's, and rewrites pinned images or disables the verified list",
  },
  platform: {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      'The config does not name the [platform](docs/guides/clusters.md#platforms), or has a setting that cannot work there',
  },
  'platform-excludes': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      "The named namespaces are not verified, because they have a platform's label or match an exclusion that it added",
  },
  'kubernetes-version': {
    ...about('webhooks', ['note'], 'plain'),
    meaning:
      'The cluster does not run the version that the config names. For an API server with `--emulated-version`, the emulated version counts, although the server keeps the CEL behaviour of its own.',
  },
} satisfies Record<string, ProblemDescription>
