import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { COMMAND_GROUPS } from '#cli/commands.ts'
import { recorder } from '#test/cli/harness.ts'

function loadCommands(): Promise<Command[]> {
  const cli = { io: recorder().io, action: () => async () => {} }
  const entries = Object.values(COMMAND_GROUPS).flatMap((group) => Object.values(group))
  return Promise.all(entries.map(async ([, load]) => (await load())(cli)))
}

const uses = (await loadCommands()).flatMap((command) =>
  [command, ...command.commands]
    .flatMap(({ options }) => options)
    .filter(({ hidden }) => !hidden)
    .map((option) => ({ command: command.name(), option })),
)
const unique = <T>(values: T[]) => [...new Set(values)].sort()
/** `simulate` has it from kubectl, and `migrate` from the name of Kyverno's rules. */
const TWO_MEANINGS = '--validate'
const names = unique(uses.map(({ option }) => option.long)).filter((flag) => flag !== TWO_MEANINGS)
const flags = names.map((flag) => {
  const same = uses.filter(({ option }) => option.long === flag)
  return {
    flag,
    commands: unique(same.map(({ command }) => command)),
    options: same.map(({ option }) => option),
  }
})

/** Each flag that several commands take, below the meaning that it has in all of them. */
const SHARED_FLAGS = [
  // Act on all of the contexts, objects or tokens, instead of one
  '--all: clusters, simulate, tokens',
  // A key and value in the signature
  '--annotation: sign, verify',
  // A file of scripted webhook answers
  '--answers: playground, simulate',
  // The CA certificates of the endpoint
  '--ca-bundle: doctor, webhooks',
  // The keyless signer's name
  '--certificate-identity: init, verify, verify-bundle',
  // A pattern for the keyless signer's name
  '--certificate-identity-regexp: init, verify',
  // The issuer of the keyless signer's identity
  '--certificate-oidc-issuer: init, verify, verify-bundle',
  // Write nothing, and exit with 1 if something is out of date
  '--check: sync, trust, webhooks',
  // A cluster, by its name in the config
  '--cluster: audit, build, controller, doctor, init, rbac, report, scan, simulate, status, sync, tokens, webhooks',
  // The cluster holds nothing but the given objects
  '--complete: scan, simulate',
  // The config file
  '--config: attest, audit, build, bundle, chart-values, clusters, controller, deploy, dev, doctor, lint, rbac, scan, serve, sign, simulate, status, sync, test, tokens, trust, verify, webhooks',
  // Also write the policy against images without a known signer
  '--default-deny: audit, init',
  // Show the result without storing it
  '--dry-run: clusters, migrate, scan, simulate, sync',
  // The URL that clusters call
  '--endpoint: doctor, init',
  // Objects that the cluster already holds
  '--existing: playground, simulate',
  // The objects to evaluate
  '--filename: audit, playground, simulate',
  // Go on although a check advises against it
  '--force: deploy, sign',
  // A Kubernetes group of users
  '--group: rbac, scan, simulate',
  // Write the result as a web page to this file
  '--html: audit, report, simulate',
  // The image to look at
  '--image: audit, doctor, report',
  // The globs of the images that a new policy covers
  '--images: init, verify',
  // The key to sign or verify with
  '--key: attest, bundle, sign, verify, verify-bundle',
  // The address of a key service
  '--kms-endpoint: attest, sign, verify',
  // The kubeconfig through which clusters are reached
  '--kubeconfig: audit, clusters, doctor, status, sync, tokens',
  // The API server's version
  '--kubernetes: cel, scan, simulate, webhooks',
  // The address to listen on
  '--listen: dev, serve',
  // The address on which metrics are served
  '--metrics-host: controller, serve',
  // The port on which metrics are served
  '--metrics-port: controller, serve',
  // The TUF repository of a Sigstore instance
  '--mirror: attest, sign, trust',
  // The namespace for objects that name none
  '--namespace: migrate, scan, simulate',
  // Do not follow a workload down to its Pod
  '--no-controllers: scan, simulate',
  // Read no config
  '--no-project: scan, simulate',
  // Do not exclude system and break-glass namespaces
  '--no-safe-selectors: library, webhooks',
  // Make no network calls, except to an address given with --forward
  '--offline: simulate, test, trust',
  // The stored versions of the objects
  '--old: playground, scan, simulate',
  // The operation of the request
  '--operation: scan, simulate',
  // Where generated files go
  '--out: build, bundle, migrate, playground, trust, webhooks',
  // The format of what is printed
  '--output: attest, audit, build, bundle, cel, clusters, demo, dev, doctor, init, lint, migrate, report, scan, sign, simulate, status, sync, test, tokens, trust, verify, webhooks',
  // A file for the report or the printed policies
  '--output-file: audit, lint, report, scan, test, verify',
  // Fetch public keys from their key services, and embed them
  '--pin-keys: build, bundle',
  // Registries to reach without TLS
  '--plain-http: attest, sign, test, verify',
  // A file or folder of policies to evaluate
  '--policies: audit, scan, verify',
  // The port to listen on
  '--port: dev, serve',
  // Save the responses of the run, to replay them offline
  '--record: simulate, test',
  // The region of keys in AWS KMS
  '--region: attest, init, sign, verify',
  // A folder of recorded images, in place of registries
  '--registry: scan, simulate, test',
  // The first TUF root to trust
  '--root: attest, sign, trust',
  // The repository that holds the signatures
  '--signature-repository: attest, sign, verify',
  // Leave out this policy
  '--skip: library, scan',
  // Also fail on what is otherwise tolerated
  '--strict: lint, scan, test',
  // The platform that runs the functions
  '--target: build, deploy, init',
  // The namespace of the dry-run Pod that a sync sends
  '--test-namespace: clusters, rbac',
  // The time limit for each object or cluster
  '--timeout: simulate, status',
  // A file with the cluster's token
  '--token-file: doctor, sync, webhooks',
  // A Sigstore trusted root
  '--trusted-root: attest, sign, verify, verify-bundle',
  // An attestation's predicate type
  '--type: attest, verify',
  // The user who sends the request
  '--user: scan, simulate',
  // Print more detail
  '--verbose: audit, demo, lint, scan, simulate',
  // Do not ask for confirmation
  '--yes: attest, clusters, sign, sync, tokens',
]

// Whoever gives a flag to one more command has to add the command beside the flag's meaning.
test('each shared flag is listed with the commands that take it', () => {
  // `sign` and `attest` share one definition of their flags.
  const shared = flags.filter(
    ({ commands }) => commands.length > 1 && commands.join() !== 'attest,sign',
  )
  expect(shared.map(({ flag, commands }) => `${flag}: ${commands.join(', ')}`)).toEqual(
    SHARED_FLAGS,
  )
})

test('a flag takes a value in all commands or in none, and has the same letter in all', () => {
  const mixed = flags.filter(
    ({ options }) =>
      unique(options.map((each) => `${each.short} ${each.required || each.optional}`)).length > 1,
  )
  expect(mixed.map(({ flag }) => flag)).toEqual([])
})

test('a letter stands for one flag', () => {
  const letters = flags.flatMap(({ options }) => options[0]?.short ?? [])
  expect(letters.sort()).toEqual(unique(letters))
})
