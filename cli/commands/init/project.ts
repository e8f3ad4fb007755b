import { generateKeyPairSync } from 'node:crypto'
import { lstat, readdir } from 'node:fs/promises'
import path from 'node:path'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { getTokenFile, planToken } from '#cli/common/logins/token-files.ts'
import { print, warnOnStderr } from '#cli/common/output/print.ts'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { describeAssumedRuns } from '#cli/common/sample-policies/identity.ts'
import { renderPolicy, SIGNING_KEY } from '#cli/common/sample-policies/init.ts'
import { isThere } from '#cli/files/folders.ts'
import { SECRET_MODE } from '#cli/files/write.ts'
import {
  CONFIG_FILE,
  DEFAULT_DENY_FILE,
  IGNORE_FILE,
  type NextStep,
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
} from './options.ts'
import { setUpRegistries } from './registries.ts'
import { renderSchemaLine } from './schema-line.ts'
import { readSigner } from './signer.ts'
import { planDeployment } from './steps.ts'
import { STACK_KEYS } from './targets/aws.ts'
import { CERTIFICATE } from './targets/server.ts'
import { type NewFile, writeNew } from './write.ts'

const EXAMPLE_ENDPOINT = 'https://admission.example.com'
const MIN_NODE = 26

export async function createProject(
  io: Io,
  folder: string,
  options: InitOptions,
): Promise<ExitCode> {
  checkOptions(options)
  const { target, defaultDeny: hasDefaultDeny = false } = options
  const signer = await readSigner(options)
  const token = newToken()
  const isLocal = options.localKey || (target !== undefined && !isOnAws(target))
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
    { name: CONFIG_FILE, text: renderSchemaLine(target !== undefined) + renderConfig(project) },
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
  const saved = await planToken(configFile, project.cluster, token)
  await writeNew(folder, files, isAppended ? ignored : undefined, saved)
  const tokenFile = getTokenFile(configFile, project.cluster)
  files.push({ name: path.relative(folder, tokenFile), text: token, mode: SECRET_MODE })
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
  if (signer && 'identity' in signer)
    for (const each of describeAssumedRuns(signer.identity))
      io.err(`note: ${POLICY_FILE} ${each}.\n`)
  const risk = explainRegionRisk(options)
  if (risk !== undefined) warnOnStderr(io, 'init')(risk)
  if (io.nodeVersion !== undefined && Number.parseInt(io.nodeVersion, 10) < MIN_NODE) {
    warnOnStderr(
      io,
      'init',
    )(`Countersign is not tested on Node ${io.nodeVersion}, so use Node ${MIN_NODE} or newer`)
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
