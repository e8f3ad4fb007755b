import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { Command, Option } from 'commander'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { formatOption, print } from '#cli/common/output.ts'
import { hashOf, newToken } from '#cli/common/token.ts'
import { isThere } from '#cli/files/write.ts'
import {
  CONFIG_FILE,
  configText,
  GUIDE_FILE,
  guideText,
  IGNORE_FILE,
  IGNORE_TEXT,
  POLICY_FILE,
  type Project,
  policyText,
  SEALING_KEY,
  SIGNING_KEY,
} from './files.ts'
import { keyFiles, newKeyPair } from './keys.ts'
import { checkOptions, type InitOptions, regionOf, TARGET_NAMES } from './options.ts'
import { STACK_KEYS } from './targets/aws.ts'
import { deploymentParts, STEPS_FILE } from './targets/parts.ts'
import type { NextStep } from './targets/types.ts'
import { type NewFile, SECRET_MODE, writeNew } from './write.ts'

/** `countersign init`: a new project that `dev` and `build` take as it is. */
export function initCommand(cli: Cli): Command {
  return new Command('init')
    .description('Write a config, a first policy and the next steps for a new project.')
    .argument('[folder]', 'the project folder; created if missing', '.')
    .addOption(
      new Option('--target <target>', 'also write what deploys it there').choices(TARGET_NAMES),
    )
    .option('--cluster <name>', 'the first cluster', 'my-cluster')
    .option('--endpoint <url>', 'where clusters will reach the functions (default: a placeholder)')
    .option('--region <region>', 'region of the keys in AWS KMS (default: eu-central-1)')
    .option('--certificate-arn <arn>', 'ACM certificate of the endpoint, for --target aws')
    .option('--key', 'make a local key pair in place of keys in AWS KMS, to try things out')
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('init', (folder: string, options: InitOptions) => run(cli.io, folder, options)),
    )
}

const EXAMPLE_ENDPOINT = 'https://admission.example.com'

async function run(io: Io, folder: string, options: InitOptions): Promise<ExitCode> {
  checkOptions(options)
  const { target } = options
  const token = newToken()
  const isLocal = options.key || (target !== undefined && target !== 'aws')
  const keys = isLocal ? await newKeyPair() : undefined
  const project: Project = {
    cluster: options.cluster,
    tokenHash: await hashOf(token),
    endpoint: options.endpoint ?? EXAMPLE_ENDPOINT,
    region: regionOf(options),
    kms:
      target === 'aws'
        ? STACK_KEYS
        : { signing: SIGNING_KEY, ...(!isLocal && { sealing: SEALING_KEY }) },
    ...(keys && { publicKey: keys.publicKey }),
  }
  const parts = target && (await deploymentParts(target, { project, token, options }))
  const guide = (await hasReadme(folder)) ? STEPS_FILE : GUIDE_FILE
  const files: NewFile[] = [
    { name: CONFIG_FILE, text: configText(project) },
    { name: POLICY_FILE, text: policyText(project) },
    ...(parts?.files ?? [{ name: guide, text: guideText(project) }]),
    ...(keys ? keyFiles(keys) : []),
  ]
  const ignores = path.join(folder, IGNORE_FILE)
  const ignoresThere = await isThere(ignores)
  if (!ignoresThere) files.push({ name: IGNORE_FILE, text: parts?.ignored ?? IGNORE_TEXT })
  // Only a target adds to a .gitignore: its steps need secrets in files, which must not be committed.
  await writeNew(folder, files, ignoresThere ? parts?.ignored : undefined)
  const written = files.map(({ name }) => path.join(folder, name))
  const steps = parts && [...stepInto(folder), ...parts.steps]
  const data = { cluster: project.cluster, token, files: written, ...(steps && { steps }) }
  print(io, options.output, data, () =>
    steps
      ? targetText(io, { folder, files, steps })
      : text(io, { folder, guide, token, written, project }),
  )
  if (ignoresThere) {
    io.err(
      parts
        ? `added the project's secrets and build output to ${ignores}\n`
        : `${ignores} is left as it is; have in it:\n${IGNORE_TEXT}`,
    )
  }
  return 0
}

/** Of any spelling: code hosts would show a new README.md in place of a README.rst. */
async function hasReadme(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch(() => [])
  return names.some((name) => /^readme(\.|$)/i.test(name))
}

function stepInto(folder: string): NextStep[] {
  if (path.relative('', folder) === '') return []
  const name = folder.startsWith('-') ? `./${folder}` : folder
  const quoted = /^[\w./-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`
  return [{ text: 'Go to the project.', commands: [`cd ${quoted}`] }]
}

const AUDIT_NOTE = [
  'The policy only audits: nothing is denied before its validationActions say Deny.',
  'While the functions are down its webhooks block Pods and workloads all the same, unless `webhooks --force-ignore` wrote them.',
  '',
]

function text(
  io: Io,
  {
    folder,
    guide,
    token,
    written,
    project,
  }: { folder: string; guide: string; token: string; written: readonly string[]; project: Project },
): string {
  const { bold, dim } = io.colors
  const config = path.join(folder, CONFIG_FILE)
  return [
    ...written.map((file) => `wrote ${file}`),
    `${bold('token')} of ${project.cluster}: ${token}  ${dim('shown once; the config holds its hash')}`,
    `Next: countersign dev --config ${config}, and the steps in ${path.join(folder, guide)}.`,
    ...AUDIT_NOTE,
  ].join('\n')
}

function targetText(
  io: Io,
  {
    folder,
    files,
    steps,
  }: { folder: string; files: readonly NewFile[]; steps: readonly NextStep[] },
): string {
  const { bold, dim } = io.colors
  // The templates below infra/ are many, and are named by their folder.
  const written = files.map(({ name, mode }) => {
    const shown = path.join(folder, name.replace(/^(infra\/[^/]+\/).*/, '$1'))
    return `wrote ${shown}${mode === SECRET_MODE ? `  ${dim('secret; git ignores it')}` : ''}`
  })
  return [
    ...new Set(written),
    '',
    `Next, as in ${path.join(folder, STEPS_FILE)}:`,
    ...steps.flatMap(({ text: what, commands }) => [
      `- ${what}`,
      ...commands.map((command) => `    ${bold(command)}`),
    ]),
    '',
    ...AUDIT_NOTE,
  ].join('\n')
}

const HELP = `
Nothing is overwritten: if one of the files exists, none is written. The next steps go to
${GUIDE_FILE}, or to ${STEPS_FILE} if the folder has a README.

With --target the project can be deployed as it is, and fits into a repository that you have: the
steps go to ${STEPS_FILE}, the token to a file, and what is secret is added to .gitignore.

  aws          Lambda and keys in KMS. Function URLs, or with --endpoint an HTTP API at that host
  cloudflare   a Worker and a local key pair. On workers.dev, or with --endpoint at that host
  server       \`countersign serve\` at --endpoint, and a local key pair

Examples:
  $ countersign init
  $ countersign init --target aws --cluster prod-eu --region eu-west-1
  $ countersign init admission --target cloudflare --endpoint https://admission.example.com
  $ countersign init /tmp/try --key
`
