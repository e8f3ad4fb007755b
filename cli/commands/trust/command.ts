import path from 'node:path'
import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import {
  diffAuthorities,
  listAuthorities,
  type TrustedAuthority,
} from '#cli/config/trust/authorities.ts'
import {
  metadataFolder,
  parseRoleState,
  type RepositoryState,
  readState,
} from '#cli/config/trust/metadata.ts'
import { type Refreshed, refresh } from '#cli/config/trust/refresh.ts'
import { loadPublicGoodSeed, TRUSTED_ROOT } from '#cli/config/trust/seed.ts'
import { getRootWarnings } from '#cli/config/trust/store.ts'
import { readBytesIfThere } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'
import { equal } from '#shared/bytes.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import { addToConfig, getTargets, isSameFile, type Target, type TargetOptions } from './targets.ts'
import { formatTrustReport, type TrustReport } from './text.ts'

interface TrustOptions extends TargetOptions {
  offline?: true
  output: Format
}

/**
 * `countersign trust`: refreshes trusted roots on disk. No other code contacts TUF repositories.
 */
export function trustCommand(cli: Cli): Command {
  return new Command('trust')
    .description('Refresh Sigstore trusted roots through TUF: those that the project uses, or one.')
    .addOption(configOption('optional', 'the config with the trust list'))
    .option('--mirror <url>', `one TUF repository (default: ${PUBLIC_GOOD})`)
    .option('--root <file>', 'the initial TUF root.json')
    .option(
      '--out <file>',
      `where the trusted root goes (default: as in the config, or ${TRUSTED_ROOT} beside it)`,
    )
    .option('--check', 'write nothing; exit 1 for a file that is outdated or about to expire')
    .option(
      '--offline',
      'make no network calls: report on existing files, or write the bundled copy',
    )
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(cli.action('trust', (options: TrustOptions) => trust(cli.io, options)))
}

async function trust(io: Io, options: TrustOptions): Promise<ExitCode> {
  const now = Date.now()
  const reports: TrustReport[] = []
  for (const target of await getTargets(options)) {
    const work = options.offline ? offline(target, options, now) : online(io, target, options, now)
    reports.push(await putToUse(await work, target, options))
  }
  print(io, options.output, { trust: reports }, () =>
    reports.map((each) => formatTrustReport(io, each, options.config)).join(''),
  )
  return reports.every((report) => isFine(report, options)) ? 0 : 1
}

function isFine({ status, notes }: TrustReport, { check }: TrustOptions): boolean {
  if (check) return status === 'unchanged' && notes.length === 0
  return status === 'unchanged' || status === 'updated'
}

/**
 * Adds a file that was just verified or written to the config's `trust` list, and records in the
 * report whether the project uses it.
 */
async function putToUse(
  report: TrustReport,
  target: Target,
  { config, check, offline }: TrustOptions,
): Promise<TrustReport> {
  const { file, listed, isPackaged } = target
  if (config === undefined) return report
  if (isPackaged) return { ...report, use: 'packaged' }
  if (isSameFile(file, listed)) return { ...report, use: 'listed' }
  // Offline, a file that already existed is not added, because it may be older than the packaged
  // copy.
  const isCurrent = report.status === 'updated' || (report.status === 'unchanged' && !offline)
  const isAdded = isCurrent && !check && listed === undefined && (await addToConfig(config, target))
  return { ...report, use: isAdded ? 'added' : 'unlisted' }
}

/** The trusted root that is being refreshed or checked; undefined if there is no file. */
async function readCurrent({ file, isPackaged }: Target): Promise<Uint8Array | undefined> {
  return isPackaged ? loadPublicGoodSeed().trustedRoot : readBytesIfThere(file)
}

/** The packaged copy comes with the metadata of TUF's root role only, so the state has no other. */
function readPackagedState(): RepositoryState {
  const root = parseRoleState(loadPublicGoodSeed().root, 'root')
  return root === undefined ? {} : { root }
}

async function online(
  io: Io,
  target: Target,
  options: TrustOptions,
  now: number,
): Promise<TrustReport> {
  const { mirror, file } = target
  const root = await readInitialRoot(target)
  const refreshed = await readable(await refresh({ mirror, root, file, signal: io.signal }))
  if (refreshed.status !== 'verified') {
    const metadata = await readState(metadataFolder(file))
    return { mirror, file, ...refreshed, changes: [], metadata, notes: [] }
  }
  const { trustedRoot, state, keep } = refreshed
  const before = await readCurrent(target)
  const isSame = before !== undefined && equal(before, trustedRoot)
  if (!options.check) await keep()
  return {
    mirror,
    file,
    status: isSame ? 'unchanged' : options.check ? 'outdated' : 'updated',
    changes: isSame ? [] : diffAuthorities(authoritiesIn(before), listAuthorities(trustedRoot)),
    metadata: state,
    notes: getRootWarnings(trustedRoot, state, now),
  }
}

/** Refuses a verified trusted root that the functions could not load, so the old file stays. */
async function readable(refreshed: Refreshed): Promise<Refreshed> {
  if (refreshed.status !== 'verified') return refreshed
  try {
    await loadTrustedRoots(new Uint8Array(refreshed.trustedRoot))
    return refreshed
  } catch (thrown) {
    const reason = toAdmissionError(thrown, 'reading it').message
    return { status: 'refused', reason: `the published trusted root cannot be loaded: ${reason}` }
  }
}

/**
 * The initial TUF root: the named file, the packaged copy, or the one an earlier refresh stored.
 */
async function readInitialRoot({ mirror, file, root }: Target): Promise<Uint8Array> {
  if (root !== undefined) {
    const bytes = await readBytesIfThere(root)
    if (bytes !== undefined && parseRoleState(bytes, 'root') !== undefined) return bytes
    const found = bytes === undefined ? 'there is no such file' : 'it is not a TUF root'
    throw new CommandError(`root ${root}: ${found}`)
  }
  if (mirror === PUBLIC_GOOD) return loadPublicGoodSeed().root
  const kept = await readBytesIfThere(path.join(metadataFolder(file), 'root.json'))
  if (kept !== undefined) return kept
  const message = `${mirror}: its first refresh needs --root, its TUF root from a source you trust`
  throw new CommandError(message)
}

async function offline(target: Target, options: TrustOptions, now: number): Promise<TrustReport> {
  const { mirror, file } = target
  const report = await onDisk(target, now)
  if (report.status !== 'missing' || options.check || mirror !== PUBLIC_GOOD) return report
  const { root, trustedRoot } = loadPublicGoodSeed()
  await writeWhole([
    { file, content: trustedRoot },
    // The only metadata from which the trusted root's age can be determined later.
    { file: path.join(metadataFolder(file), 'root.json'), content: root },
  ])
  const metadata = readPackagedState()
  const changes = diffAuthorities([], listAuthorities(trustedRoot))
  return {
    mirror,
    file,
    status: 'updated',
    changes,
    metadata,
    notes: getRootWarnings(trustedRoot, metadata, now),
  }
}

/** Reports on the local file without network access. Throws `CommandError` if it is invalid. */
async function onDisk(target: Target, now: number): Promise<TrustReport> {
  const { mirror, file, isPackaged } = target
  const bytes = await readCurrent(target)
  const metadata = isPackaged ? readPackagedState() : await readState(metadataFolder(file))
  if (bytes === undefined) {
    return {
      mirror,
      file,
      status: 'missing',
      reason: 'there is no such file',
      changes: [],
      metadata,
      notes: [],
    }
  }
  try {
    await loadTrustedRoots(new Uint8Array(bytes))
  } catch (cause) {
    const message = `${file}: ${toAdmissionError(cause, 'reading it').message}`
    throw new CommandError(message, { cause })
  }
  return {
    mirror,
    file,
    status: 'unchanged',
    changes: [],
    metadata,
    notes: getRootWarnings(bytes, metadata, now),
  }
}

/**
 * The previous trusted root's authorities; none if it is missing or invalid, so all show as added.
 */
function authoritiesIn(trustedRoot: Uint8Array | undefined): TrustedAuthority[] {
  if (trustedRoot === undefined) return []
  try {
    return listAuthorities(trustedRoot)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return []
    throw thrown
  }
}

const HELP = `
The functions never contact a TUF repository: \`countersign build\` embeds the trusted roots, so
deploy after a refresh. A new file in the project is added to the trust list of the config. Until
the list has the public-good instance, the functions and --check use the copy in this package.

The TUF metadata of trusted_root.json is stored next to it in trusted_root.tuf; commit both. A later
refresh refuses a repository that is older. Nothing is written unless everything verifies.

Exit codes: 0 unchanged or updated, 1 the repository does not verify, has expired or does not answer
(with --check also: the file is outdated, missing, or expires soon), 2 bad input.

GitHub's repository, which vouches for attestations of private repositories, is not bundled: its
first root.json is in the source of GitHub's own command line, below
pkg/cmd/attestation/verification/embed.

Examples:
  $ countersign trust
  $ countersign trust --out trust/sigstore.json
  $ countersign trust --mirror https://tuf-repo.github.com --root github-root.json --out trust/github.json
  $ countersign trust --check --output json
  $ countersign trust --offline --out trusted_root.json
`
