import type { Command } from 'commander'
import type { Cli } from './common/io.ts'

type Entry = readonly [summary: string, load: () => Promise<(cli: Cli) => Command>]

/**
 * Every command under its heading in `--help`, everyday ones first. The summaries are kept here
 * because loading all commands takes longer than most of them run.
 */
export const COMMAND_GROUPS: Readonly<Record<string, Readonly<Record<string, Entry>>>> = {
  Start: {
    demo: [
      'Run admission scenarios on this machine',
      async () => (await import('./commands/demo/command.ts')).demoCommand,
    ],
    init: [
      'Start a project with a config and a first policy',
      async () => (await import('./commands/init/command.ts')).initCommand,
    ],
    dev: [
      'Serve the webhooks on this machine while you edit',
      async () => (await import('./commands/dev/command.ts')).devCommand,
    ],
  },
  'Deploy and protect clusters': {
    clusters: [
      'Add clusters from the kubeconfig, and remove them',
      async () => (await import('./commands/clusters/command.ts')).clustersCommand,
    ],
    deploy: [
      'Build and deploy a project, and record its endpoint',
      async () => (await import('./commands/deploy/command.ts')).deployCommand,
    ],
    sync: [
      'Bring the webhooks of all clusters up to date',
      async () => (await import('./commands/sync/command.ts')).syncCommand,
    ],
    status: [
      'Tell whether your clusters are protected',
      async () => (await import('./commands/status/command.ts')).statusCommand,
    ],
    audit: [
      'Check what runs in your clusters',
      async () => (await import('./commands/audit/command.ts')).auditCommand,
    ],
    tokens: [
      "Create, rotate and revoke a cluster's token",
      async () => (await import('./commands/tokens/command.ts')).tokensCommand,
    ],
  },
  'Sign and verify images': {
    sign: ['Sign images', async () => (await import('./commands/sign/command.ts')).signCommand],
    attest: [
      'Sign a statement about images, such as an SBOM',
      async () => (await import('./commands/sign/command.ts')).attestCommand,
    ],
    verify: [
      'Verify an image and explain the result',
      async () => (await import('./commands/verify/command.ts')).verifyCommand,
    ],
    'verify-bundle': [
      'Verify a Sigstore bundle over a file, offline',
      async () => (await import('./commands/verify-bundle.ts')).verifyBundleCommand,
    ],
    trust: [
      'Refresh Sigstore trusted roots',
      async () => (await import('./commands/trust/command.ts')).trustCommand,
    ],
  },
  'Write policies': {
    lint: [
      'Check policies, exceptions and config',
      async () => (await import('./commands/lint/command.ts')).lintCommand,
    ],
    test: [
      "Run Kyverno's policy tests",
      async () => (await import('./commands/test/command.ts')).testCommand,
    ],
    cel: [
      'Evaluate CEL as the API server does',
      async () => (await import('./commands/cel/command.ts')).celCommand,
    ],
    library: [
      'Print a built-in policy library for kubectl apply',
      async () => (await import('./commands/library/command.ts')).libraryCommand,
    ],
    migrate: [
      'Translate the policies of other image verifiers',
      async () => (await import('./commands/migrate/command.ts')).migrateCommand,
    ],
  },
  'Check manifests': {
    scan: [
      'Check manifests against admission policies',
      async () => (await import('./commands/scan/command.ts')).scanCommand,
    ],
    simulate: [
      'Show what the API server would do with a manifest',
      async () => (await import('./commands/simulate/command.ts')).simulateCommand,
    ],
    playground: [
      'Write a page that runs the admission chain in a browser',
      async () => (await import('./commands/playground/command.ts')).playgroundCommand,
    ],
  },
  Troubleshoot: {
    doctor: [
      'Call a deployment as its cluster would',
      async () => (await import('./commands/doctor/command.ts')).doctorCommand,
    ],
    report: [
      'Turn logged decisions into reports',
      async () => (await import('./commands/report/command.ts')).reportCommand,
    ],
  },
  'Build and run the parts yourself': {
    build: [
      'Build the functions for Lambda and Workers',
      async () => (await import('./commands/build/command.ts')).buildCommand,
    ],
    bundle: [
      'Sign policies for running functions to load',
      async () => (await import('./commands/bundle/command.ts')).bundleCommand,
    ],
    serve: [
      'Run the webhooks as a server, for production',
      async () => (await import('./commands/serve/command.ts')).serveCommand,
    ],
    'chart-values': [
      "Print the config and policies as the Helm chart's values",
      async () => (await import('./commands/chart-values.ts')).chartValuesCommand,
    ],
    controller: [
      'Sync and audit clusters on a schedule',
      async () => (await import('./commands/controller/command.ts')).controllerCommand,
    ],
    webhooks: [
      'Generate the webhook configurations of a cluster',
      async () => (await import('./commands/webhooks/command.ts')).webhooksCommand,
    ],
    rbac: [
      'Print the account and rights for a login to a cluster',
      async () => (await import('./commands/rbac.ts')).rbacCommand,
    ],
  },
  Other: {
    completion: [
      'Print the completion script for bash, zsh or fish',
      async () => (await import('./commands/completion/command.ts')).completionCommand,
    ],
  },
}
