import { generateKeyPairSync } from 'node:crypto'
import { lstat, readdir } from 'node:fs/promises'
import path from 'node:path'
import { Option } from 'commander'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { getTokenLink, linkToken, saveToken } from '#cli/common/logins/token-files.ts'
import { formatOption, print, warnOnStderr } from '#cli/common/output/print.ts'
import { RenamedOption } from '#cli/common/renamed-option.ts'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderPolicy, SIGNING_KEY } from '#cli/common/sample-policies/init.ts'
import { isThere } from '#cli/files/write.ts'
import { copyExample, EXAMPLES } from './example.ts'
import {
  CONFIG_FILE,
  DEFAULT_DENY_FILE,
  IGNORE_FILE,
  type NextStep,
  PLACEHOLDER_CLUSTER,
  POLICY_FILE,
  PRIVATE_KEY_FILE,
  type Project,
  PUBLIC_KEY_FILE,
  README_FILE,
  renderConfig,
  renderGuide,
  renderIgnored,
  SEALING_KEY,
  STEPS_FILE,
} from './files.ts'
import {
  checkOptions,
  explainRegionRisk,
  type InitOptions,
  isOnAws,
  resolveRegion,
  TARGET_NAMES,
} from './options.ts'
import { setUpRegistries } from './registries.ts'
import { readSigner } from './signer.ts'
import { InitCommand, SIGNER_OPTIONS } from './signer-options.ts'
import { planDeployment } from './steps.ts'
import { STACK_KEYS } from './targets/aws.ts'
import { CERTIFICATE } from './targets/server.ts'
import { type NewFile, SECRET_MODE, writeNew } from './write.ts'

/** `countersign init` creates a project that is ready for `dev` and `build`. */
export function initCommand(cli: Cli): InitCommand {
  return new InitCommand('init')
    .description('Create a project with a config, a starter policy and next steps.')
    .argument('[folder]', 'the project folder; created if missing', '.')
    .addOption(
      new Option('--target <target>', 'also write deployment files for this platform').choices(
        TARGET_NAMES,
      ),
    )
    .option('--images <glob...>', 'the images that must be signed (default: all)')
    .option('--default-deny', 'also write a policy against images without a known signer')
    .addSignerOptions()
    .option('--registry-login <host...>', 'registries that need a user name and a password')
    .option('--cluster <name>', 'name of the first cluster', PLACEHOLDER_CLUSTER)
    .option('--endpoint <url>', 'URL that clusters will call (default: a placeholder)')
    .option(
      '--region <region>',
      'region of the keys in AWS KMS (default: that of ECR in --images, of --public-key, or eu-central-1)',
    )
    .option('--certificate-arn <arn>', 'ACM certificate of the endpoint, for aws and terraform')
    .option(
      '--package <spec>',
      'the Countersign to install in the project: git+URL#COMMIT or a .tgz (default: this one)',
    )
    .addOption(
      new RenamedOption('--local-key', 'generate a local test key pair instead of using AWS KMS', {
        from: '--key',
      }).conflicts(SIGNER_OPTIONS),
    )
    .addOption(
      new Option('--example <name>', 'copy an example with signed images, which works offline')
        .choices(EXAMPLES)
        .conflicts([
          'target',
          'images',
          'defaultDeny',
          'cluster',
          'endpoint',
          'region',
          'certificateArn',
          'package',
          'key',
          'registryLogin',
          ...SIGNER_OPTIONS,
        ]),
    )
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('init', (folder: string, options: InitOptions) =>
        options.example === undefined
          ? run(cli.io, folder, options)
          : copyExample(cli.io, folder, options.example, options.output),
      ),
    )
}

const EXAMPLE_ENDPOINT = 'https://admission.example.com'
const OLDEST_MAINTAINED_NODE = 22

async function run(io: Io, folder: string, options: InitOptions): Promise<ExitCode> {
  checkOptions(options)
  const { target, defaultDeny: hasDefaultDeny = false } = options
  const signer = await readSigner(options)
  const token = newToken()
  const isLocal = options.key || (target !== undefined && !isOnAws(target))
  const keys = isLocal && signer === undefined ? generateKeys() : undefined
  const project: Project = {
    cluster: options.cluster,
    tokenHash: await hashToken(token),
    endpoint: options.endpoint ?? EXAMPLE_ENDPOINT,
    region: resolveRegion(options),
    registries: setUpRegistries(options, signer && 'kmsKey' in signer ? signer.kmsKey : undefined),
    kms: isOnAws(target)
      ? STACK_KEYS
      : { signing: SIGNING_KEY, ...(!isLocal && { sealing: SEALING_KEY }) },
    ...(keys && { publicKey: keys.publicKey }),
    ...(signer && { signer }),
    ...(target === 'server' && { caFile: CERTIFICATE }),
    hasDefaultDeny,
  }
  const plan = target && (await planDeployment(target, project, options))
  const guide = (await hasReadme(folder)) ? STEPS_FILE : README_FILE
  const files: NewFile[] = [
    { name: CONFIG_FILE, text: renderConfig(project) },
    {
      name: POLICY_FILE,
      text: renderPolicy({
        publicKey: keys?.publicKey,
        kmsKey: project.kms.signing,
        images: options.images,
        hasDefaultDeny,
        ...signer,
      }),
    },
    ...(hasDefaultDeny ? [{ name: DEFAULT_DENY_FILE, text: renderDefaultDeny() }] : []),
    ...(plan?.files ?? [{ name: guide, text: renderGuide(project) }]),
  ]
  if (keys) {
    files.push({ name: PRIVATE_KEY_FILE, text: keys.privateKey, mode: SECRET_MODE })
    files.push({ name: PUBLIC_KEY_FILE, text: keys.publicKey })
  }
  const ignoreFile = path.join(folder, IGNORE_FILE)
  const hasIgnoreFile = await isThere(ignoreFile)
  const ignored = plan?.ignored ?? renderIgnored()
  if (!hasIgnoreFile) files.push({ name: IGNORE_FILE, text: ignored })
  // Git follows no link here. A target refuses one, because its steps keep secrets in files.
  const isAppended = hasIgnoreFile && (plan !== undefined || (await lstat(ignoreFile)).isFile())
  const configFile = path.join(folder, CONFIG_FILE)
  await writeNew(folder, files, isAppended ? ignored : undefined, async () => {
    for (const file of await saveFirstToken(io, configFile, token, options))
      files.push({ name: path.relative(folder, file), text: token, mode: SECRET_MODE })
  })
  const written = files.map(({ name }) => path.join(folder, name))
  const steps = plan && [...changeDirectory(folder), ...plan.steps]
  const data = { cluster: project.cluster, token, files: written, ...(steps && { steps }) }
  const { bold, dim } = io.colors
  const next = steps
    ? formatSteps(io, folder, steps)
    : [
        `${bold('token')} of ${project.cluster}: ${token}  ${dim('the config stores only its hash')}`,
        `Next: run countersign dev --config ${configFile}, then follow the steps in ${path.join(folder, guide)}.`,
      ]
  print(io, options.output, data, () =>
    [
      ...formatFiles(io, folder, files),
      ...next,
      ...(options.images || options.registryLogin || target ? project.registries.notes : []),
      hasDefaultDeny ? DEFAULT_DENY_NOTE : AUDIT_NOTE,
    ].join('\n'),
  )
  const risk = explainRegionRisk(options)
  if (risk !== undefined) warnOnStderr(io, 'init')(risk)
  if (
    io.nodeVersion !== undefined &&
    Number.parseInt(io.nodeVersion, 10) < OLDEST_MAINTAINED_NODE
  ) {
    warnOnStderr(
      io,
      'init',
    )(
      `Node ${io.nodeVersion} gets no more security fixes. Countersign still runs on it, but use Node 22 or 24`,
    )
  }
  if (hasIgnoreFile) {
    io.err(
      isAppended
        ? `added the project's secrets and build output to ${ignoreFile}\n`
        : `${ignoreFile} is not a regular file, so Git does not read it; replace it with one that has these lines:\n${ignored}`,
    )
  }
  return 0
}

/** Returns the files that have the token. With a target, scripts for version 0.3.0 read `NAME.token`. */
async function saveFirstToken(
  io: Io,
  configFile: string,
  token: string,
  { cluster, target }: InitOptions,
): Promise<string[]> {
  const file = await saveToken(configFile, cluster, token)
  if (target === undefined) return [file]
  const link = getTokenLink(configFile, cluster)
  if (await linkToken(configFile, cluster)) return [file, link]
  warnOnStderr(
    io,
    'init',
  )(`${link} already exists and was left as it is: take the new token from ${file}`)
  return [file]
}

function generateKeys() {
  return generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
}

/** Any extension counts, because code hosts would show a new README.md instead of a README.rst. */
async function hasReadme(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch(() => [])
  return names.some((name) => /^readme(\.|$)/i.test(name))
}

function changeDirectory(folder: string): NextStep[] {
  if (path.relative('', folder) === '') return []
  const name = folder.startsWith('-') ? `./${folder}` : folder
  const quoted = /^[\w./-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`
  return [{ text: 'Change to the project folder.', commands: [`cd ${quoted}`] }]
}

const AUDIT_NOTE = `The policy starts with the action Audit. Set its validationActions to [Deny] to deny unsigned images.
Until then it only warns, and Pods are admitted even while the functions are down.
`

const DEFAULT_DENY_NOTE = `Both policies start with the action Audit: they only warn, and Pods are admitted even while the functions are down.
Set validationActions to [Deny] in ${POLICY_FILE} to deny your own images if they are unsigned,
and then in ${DEFAULT_DENY_FILE} to deny every image that has no known signer and no exception.
`

function formatFiles(io: Io, folder: string, files: readonly NewFile[]): string[] {
  return files.map(({ name, mode }) => {
    const note = mode === SECRET_MODE ? `  ${io.colors.dim('secret; do not commit')}` : ''
    return `wrote ${path.join(folder, name)}${note}`
  })
}

function formatSteps(io: Io, folder: string, steps: readonly NextStep[]): string[] {
  const lines = steps.flatMap(({ text, commands }) => [
    `- ${text}`,
    ...commands.map((command) => `    ${io.colors.bold(command)}`),
  ])
  return ['', `Next steps, also in ${path.join(folder, STEPS_FILE)}:`, ...lines, '']
}

const HELP = `
If any of the files already exists, nothing is written. The next steps are saved to ${README_FILE},
or to ${STEPS_FILE} if the folder has a README. The project's secrets are added to .gitignore.
The first cluster's token is saved to tokens/NAME.token. With --target, NAME.token links to it.

--images limits the policy to these globs, in which * also matches a slash. For ECR, Google's
registries, ACR and GHCR it adds the provider to the config, and a step for any login to save. A
registry that is not a public host is added to registries.allow. For any other private registry,
--registry-login adds a login to the config, and a step that saves its user name and password.

--default-deny needs --images. It adds ${DEFAULT_DENY_FILE}, which fails every image that no
other policy verifies and no exception exempts. Like the first policy, it starts with Audit.

If your images are signed already, name the signer, and no signing key is created. A signature by
--public-key passes with or without an entry in a transparency log. A keyless signature needs an
entry in Sigstore's public log. For GitHub Actions, the identity is
https://github.com/OWNER/REPOSITORY/.github/workflows/FILE@refs/heads/BRANCH, and the issuer is
https://token.actions.githubusercontent.com.

With --target, the project is ready to deploy and can live in an existing repository: the steps are
saved to ${STEPS_FILE}. Its package.json pins this Countersign: by the URL it was installed from,
or as a packed file.

  aws          Lambda and KMS keys. Uses Function URLs, or an HTTP API at --endpoint
  terraform    the same, with Terraform or OpenTofu
  cloudflare   a Worker and a local key pair. Uses workers.dev, or the host of --endpoint
  server       \`countersign serve\` at --endpoint, and a local key pair

Examples:
  $ countersign init
  $ countersign init admission --target terraform --images 'registry.example.com/shop/*'
  $ countersign init admission --target terraform --images 'registry.example.com/shop/*' \\
      --public-key cosign.pub --registry-login registry.example.com
  $ countersign init admission --images 'registry.example.com/shop/*' --default-deny
  $ countersign init --target aws --cluster prod-eu --region eu-west-1
  $ countersign init admission --target cloudflare --endpoint https://admission.example.com
  $ countersign init quick-start --example key
  $ countersign init /tmp/try --local-key
`
