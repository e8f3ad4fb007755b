import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { createTestClients, NO_FETCH, readKmsSettings } from '#cli/common/local/clients.ts'
import { createLayoutFetch } from '#cli/common/local/layouts.ts'
import { outputFileOption, writeOutput } from '#cli/common/output/file.ts'
import { formatOption, listErrors } from '#cli/common/output/print.ts'
import { getSafeIo } from '#cli/common/output/terminal.ts'
import type { FolderOptions } from '#cli/common/policy-folder/select.ts'
import { findTests, TEST_FILE, type TestDocument } from '#cli/common/test-file.ts'
import { type ConfigFiles, readConfig } from '#cli/config/files.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import type { Inputs } from './inputs.ts'
import { createRecordingFetch } from './record.ts'
import { countTotals, formatTests, toJunit } from './report.ts'
import { getCluster } from './requests.ts'
import { runTest, type TestRun } from './run.ts'

const FORMATS = ['text', 'json', 'junit'] as const

interface TestOptions {
  config?: string
  fileName: string
  registry?: string
  record?: string
  offline?: true
  pin?: true
  strict?: true
  plainHttp?: string[]
  output: (typeof FORMATS)[number]
  outputFile?: string
}

export function testCommand(cli: Cli): Command {
  return new Command('test')
    .description('Run Kyverno policy tests (kyverno-test.yaml).')
    .argument('[path...]', 'folders with tests, or test files (default: .)')
    .addOption(configOption('optional'))
    .option('--file-name <name>', 'the name of test files', TEST_FILE)
    .option(
      '--registry <folder>',
      'OCI layouts in place of registries: <folder>/<host>/<repository>',
    )
    .option(
      '--record <folder>',
      'save the images that the tests read to this folder, as OCI layouts',
    )
    .option('--offline', 'make no network calls; an image without a layout is inconclusive')
    .option('--pin', 'pin images first, as the mutating webhook does in a cluster')
    .option('--strict', 'fail an expected pass or skip if the policy does not match the resource')
    .option('--plain-http <host...>', 'registries to reach without TLS')
    .addOption(formatOption(FORMATS))
    .addOption(outputFileOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('test', (paths: string[], options: TestOptions) => test(cli.io, paths, options)),
    )
}

async function test(io: Io, paths: readonly string[], options: TestOptions): Promise<ExitCode> {
  const files = await findTests(paths.length > 0 ? paths : ['.'], options.fileName)
  const read = options.config === undefined ? undefined : await readConfig(options.config)
  const load = read?.policyOptions ?? (await defaultLoadOptions(io.env))
  const { pin = false, strict = false } = options
  const pinning = pin ? { pin: read?.config.clusters[0]?.pin } : undefined
  const tests: TestRun[] = []
  const notes = new Set<string>()
  const warn = (note: string) => notes.add(note)
  for (const file of files) {
    const engine = createEngineFactory(io, options, read, notes)
    const how = { load, engine, pinning, strict, signal: io.signal, warn }
    tests.push(await runTest(file, how))
  }
  for (const note of notes) io.err(`countersign test: ${note}\n`)
  io.err(listErrors(read?.trust.notes() ?? []))
  await writeOutput(getSafeIo(io, tests), options.outputFile, (to) => [
    render(to, options.output, tests),
  ])
  const { passed, failed, errors } = countTotals(tests)
  return failed === 0 && errors === 0 && passed > 0 ? 0 : 1
}

/** Without a config, keys and trusted roots are those that `countersign verify` would use. */
async function defaultLoadOptions(env: Io['env']): Promise<FolderOptions> {
  const trust = await loadTrust([], '', Date.now())
  const { region, vault } = readKmsSettings(env)
  return {
    ...trust.options,
    exceptions: ANY_REACH,
    isOutsideProject: true,
    ...(region !== undefined && { kmsRegion: region }),
    ...(vault !== undefined && { kmsVault: vault }),
  }
}

function createEngineFactory(
  io: Io,
  options: TestOptions,
  read: ConfigFiles | undefined,
  notes: Set<string>,
) {
  return async (document: TestDocument, { existing }: Inputs) => {
    const { at } = document
    const now = at === undefined ? Date.now : () => at
    const {
      live,
      http,
      notes: clientNotes,
    } = await createTestClients({
      ...createFetch(options, document),
      env: io.env,
      config: read?.config,
      plainHttp: options.plainHttp ?? [],
      offline: options.offline === true,
      now,
    })
    for (const note of clientNotes) notes.add(note)
    const cluster = getCluster(existing)
    const context = { cluster: () => cluster, ...(http !== undefined && { http }) }
    return { live: async () => live, context: async () => context, now }
  }
}

function createFetch({ offline, record, registry }: TestOptions, document: TestDocument) {
  const world = offline ? NO_FETCH : nodeFetch
  if (record !== undefined) return { fetch: createRecordingFetch(record, world) }
  const layouts = registry ?? document.registry
  return { fetch: layouts === undefined ? world : createLayoutFetch(layouts, world), layouts }
}

function render(io: Io, output: TestOptions['output'], tests: readonly TestRun[]): string {
  switch (output) {
    case 'json':
      return `${JSON.stringify({ ...countTotals(tests), tests }, null, 2)}\n`
    case 'junit':
      return toJunit(tests)
    case 'text':
      return formatTests(io, tests)
  }
}

const HELP = `
Every folder below the paths that holds a kyverno-test.yaml is one test: its policies and exceptions
are evaluated on its resources as the validating webhook would, and each of its results is compared
with the actual one. Image, validating and mutating policies are run; other results are left out.

Tags are not pinned without --pin, so a policy with verifyDigest denies them. A result also fails if
it names a policy or resource that the test lacks, and a test fails if it has no result for its
policies. A resource that the policy does not match passes, as in Kyverno, except with --strict.

Beside kyverno-test.yaml, which Kyverno has to read as well, there may be a countersign-test.yaml:
  apiVersion: countersign.dev/v1
  kind: TestSettings
  registry: images                # a folder as for --registry, relative to this file
  now: 2026-11-30T12:00:00Z       # the time at which certificates and exceptions are checked

Put an image with its signatures and attestations into a layout with --record, cosign save, or oras
copy -r --to-oci-layout. A repository that has a layout is never fetched from its registry.

Exit codes: 0 all tests passed, 1 a test failed or could not run, or nothing was tested, 2 bad
input.

Examples:
  $ countersign test policies/tests
  $ countersign test . --record tests/images
  $ countersign test . --registry tests/images --offline -o junit --output-file results.xml
  $ countersign test tests/signed/kyverno-test.yaml --config infra/countersign.yaml --pin
`
