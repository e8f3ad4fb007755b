import type { Io } from '#cli/common/io.ts'
import { type Change, dayOf } from '#cli/config/trust/authorities.ts'
import { type RepositoryState, ROLES } from '#cli/config/trust/metadata.ts'
import { unreachable } from '#shared/errors.ts'

/** The result for one trusted root, serialised as JSON in this member order. */
export interface TrustReport {
  mirror: string
  file: string
  /**
   * `outdated` and `missing`: the file was only inspected. `refused`: the repository failed
   * verification. `unreachable`: it could not be fetched.
   */
  status: 'unchanged' | 'updated' | 'outdated' | 'missing' | 'refused' | 'unreachable'
  reason?: string
  changes: readonly Change[]
  /** Versions and expiry times of the TUF metadata. */
  metadata: RepositoryState
  /** Warnings that need action soon. */
  notes: readonly string[]
  /**
   * Whether the config lists the file: it did, does now, or does not. `packaged`: it does not, and
   * the copy in this package was checked instead. Absent without a config.
   */
  use?: 'listed' | 'added' | 'unlisted' | 'packaged'
}

export function formatTrustReport(io: Io, report: TrustReport, config: string | undefined): string {
  const { bold, dim, green, red, yellow } = io.colors
  const { mirror, file, status, reason, changes, metadata, notes, use } = report
  const paint = {
    unchanged: green,
    updated: green,
    outdated: yellow,
    missing: red,
    refused: red,
    unreachable: red,
  }
  const versions = ROLES.flatMap((role) => {
    const state = metadata[role]
    return state ? [`${role} ${state.version} until ${dayOf(Date.parse(state.expires))}`] : []
  })
  const lines = [
    `${bold(use === 'packaged' ? 'the trusted root in this package' : file)}: ${paint[status](status)}${reason === undefined ? '' : `: ${reason}`}`,
    dim(`  ${mirror}`),
    ...changes.map((change) => `  ${changeText(change)}`),
    ...(versions.length > 0 ? [dim(`  ${versions.join(', ')}`)] : []),
    ...notes.map((note) => yellow(`  note: ${note}`)),
    ...listNextSteps(report, config).map((step) => `  ${step}`),
  ]
  return `${lines.join('\n')}\n`
}

/** What remains to be done before the functions have this trusted root. */
function listNextSteps({ status, use, notes }: TrustReport, config: string | undefined): string[] {
  const isThere = status === 'updated' || status === 'unchanged'
  if (use === undefined || use === 'unlisted') {
    const why = config === undefined ? 'no config was found' : `${config} does not list it`
    const fix = "make it the mirror's trustedRoot in the config's trust list"
    return isThere ? [`no policy uses this file, since ${why}: to use it, ${fix}`] : []
  }
  if (use === 'added')
    return [`added to the trust list of ${config}: commit the changes, and deploy`]
  if (status === 'updated') return ['commit the changes, and deploy']
  const isDue = status === 'outdated' || (use === 'packaged' && notes.length > 0)
  return isDue ? ['run countersign trust, commit the changes, and deploy'] : []
}

function changeText(change: Change): string {
  const what = `${change.kind} ${change.name} (${change.id})`
  switch (change.change) {
    case 'added':
      return `+ ${what}: ${span(change)}`
    case 'removed':
      return `- ${what}: ${span(change)}`
    case 'validity':
      return `~ ${what}: ${span(change)}, was ${span(change.was)}`
    default:
      return unreachable(change)
  }
}

function span({ from, until }: { from: string; until?: string }): string {
  const end = until === undefined ? 'open' : dayOf(Date.parse(until))
  return `${dayOf(Date.parse(from))} to ${end}`
}
