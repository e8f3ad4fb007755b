import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { writeOutput } from '#cli/common/output/file.ts'
import { escapePlain } from '#cli/common/output/terminal.ts'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { findConfig } from '#cli/config/default-path.ts'
import { readConfig } from '#cli/config/files.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import { counted } from '#shared/numbers.ts'
import { adviseAccepting } from '#shared/policy/compile/exception-advice.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { printable } from '#shared/text.ts'
import { describeUnlisted } from '#shared/tools/fleet/audit/blind-spots.ts'
import type { AuditTarget } from '#shared/tools/fleet/audit/fleet.ts'
import { isCustomManifest } from '#shared/tools/fleet/audit/manifests.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { type InputOptions, loadInputs } from '../inputs.ts'
import { checkPrintFlags, type PrintFlags } from '../print-flags.ts'
import { Drafts } from './drafts.ts'
import { parseExpiry } from './flags.ts'
import { type DraftException, renderExceptions } from './render.ts'
import { createSelector, type Stranger, type Withheld } from './select.ts'
import { describeSigned } from './signed.ts'

/**
 * How often the clusters are audited at most. One finding can hide another, and a moved tag shows
 * only once the tag itself is exempt. The names of templates come after those of Pods. The last
 * audit adds nothing, and shows what is left.
 */
const MAX_AUDITS = 6

interface ExceptionFlags extends InputOptions, PrintFlags {
  expires?: string
}

/** `countersign audit --print-exceptions`. */
export async function printExceptions(io: Io, options: ExceptionFlags): Promise<ExitCode> {
  checkPrintFlags('--print-exceptions', options)
  const { exceptionLimit } = await readConfig(options.config)
  const expiresAt = parseExpiry(options.expires, Date.now(), exceptionLimit.maxExceptionDays)
  const inputs = await loadInputs(io, options)
  const { deployment, targets, notes, ignoredExceptions, skipped: _, ...ports } = inputs
  refuseWithoutDefaultDeny(deployment, targets)
  const say = (line: string) => io.err(escapePlain(`countersign audit: ${printable(line)}\n`))
  for (const note of notes) say(note)
  const select = await createSelector([...deployment.policies, ...(deployment.background ?? [])])
  const configs = targets.map(({ cluster }) => cluster)
  // A restart may be excused, but an upgrade is evaluated with all images, as a creation is.
  const auditOptions = { ...ports, recreatesWorkloads: true }
  const drafts = new Drafts(deployment, ignoredExceptions)
  for (let audits = 1; ; audits++) {
    io.status?.(
      `auditing: ${counted(targets.length, 'cluster')}, with ${counted(drafts.all.length, 'new exception')}`,
    )
    const policies = await withExceptions(deployment, drafts.all, expiresAt)
    const enabled = targets.map((each) => enable(each, drafts.all))
    const report = await auditClusters({ ...deployment, policies }, enabled, auditOptions).finally(
      () => io.status?.(''),
    )
    refuseInterrupted(io.signal)
    const { strangers, withheld } = select(report, configs)
    if (audits < MAX_AUDITS && drafts.add(strangers)) continue
    const left = [...withheld, ...strangers.map(toStillFailing)]
    const exitCode = targets.some(hasCustomManifest) ? 2 : getExitCode(report, left)
    io.status?.('auditing: looking for signatures of the exempted images')
    const remarks = await describeSigned(
      drafts.all,
      { policies: deployment.policies, clusters: configs, config: nameConfig(options.config, io) },
      { live: deduplicateCalls(ports.live), now: Date.now, signal: io.signal },
    ).finally(() => io.status?.(''))
    refuseInterrupted(io.signal)
    if (drafts.all.length > 0)
      await writeOutput(
        io,
        options.outputFile ?? '-',
        () => [renderExceptions(drafts.all, expiresAt, remarks)],
        { isNew: true },
      )
    say(summarize(drafts.all, exitCode))
    for (const line of remarks.values()) say(line)
    for (const line of describeResult(drafts.all, left, report, targets)) say(line)
    // This is not cut short, because its list is for pasting. It has only valid names.
    for (const line of adviseOnNamespaces(drafts.all, deployment, ignoredExceptions))
      io.err(`countersign audit: ${line}\n`)
    return exitCode
  }
}

/** Returns the config's file, unless a command without `--config` would use it too. */
function nameConfig(file: string, { env }: Io): string | undefined {
  const found = env.COUNTERSIGN_CONFIG || findConfig(env.HOME ?? env.USERPROFILE)?.file
  return found === file ? undefined : file
}

function refuseWithoutDefaultDeny({ policies }: Deployment, targets: readonly AuditTarget[]): void {
  const keys = policies.filter(isDefaultDeny).map(policyKey)
  if (targets.some(({ cluster }) => keys.some((key) => cluster.policies?.includes(key) ?? true)))
    return
  throw badInput(
    'no audited cluster has a default-deny policy to make exceptions to: add one with `countersign audit --print-policies --default-deny`',
  )
}

const getKey = ({ metadata }: DraftException) => `${metadata.namespace}/${metadata.name}`

/** Loads the text that would be printed, so that the next audit tries exactly that. */
async function withExceptions(
  { policies, config }: Deployment,
  drafts: readonly DraftException[],
  expiresAt: string,
): Promise<readonly CompiledPolicy[]> {
  if (drafts.length === 0) return policies
  const names = new Set(drafts.flatMap((each) => [...each.policies]))
  const text = [
    ...[...names].map((name) => renderDefaultDeny(name)),
    renderExceptions(drafts, expiresAt),
  ].join('---\n')
  // Where `exceptions.namespaces` lacks a printed namespace, the user is told to add it.
  const exceptions = { ...config.exceptions, namespaces: ['*'] }
  const loaded = await loadPolicies([{ name: 'the printed exceptions', text }], { exceptions })
  const [error] = loaded.errors
  if (error !== undefined)
    throw badInput(`${error.file} would not load: ${error.path}: ${error.message}`)
  return policies.map((policy) => {
    const added = isDefaultDeny(policy) && loaded.policies.find(({ name }) => name === policy.name)
    return added ? { ...policy, exceptions: [...policy.exceptions, ...added.exceptions] } : policy
  })
}

function enable(target: AuditTarget, drafts: readonly DraftException[]): AuditTarget {
  const { cluster } = target
  if (cluster.exceptions === undefined) return target
  return {
    ...target,
    cluster: { ...cluster, exceptions: [...cluster.exceptions, ...drafts.map(getKey)] },
  }
}

function toStillFailing({ namespace, workload, image, policy }: Stranger): Withheld {
  const reason = `policy ${policy} does not pass it even with an exception; run countersign audit to see why`
  return { namespace, workload, images: [image], reason, isUnknown: true }
}

const hasCustomManifest = (target: AuditTarget) =>
  'objects' in target && target.objects.some(isCustomManifest)

function getExitCode({ clusters }: AuditReport, left: readonly Withheld[]): ExitCode {
  const isIncomplete = clusters.some(
    ({ error, unlisted = [] }) =>
      error !== undefined || unlisted.some(({ type }) => type === 'unknown'),
  )
  if (isIncomplete || left.some(({ isUnknown }) => isUnknown)) return 2
  return left.length > 0 ? 1 : 0
}

function summarize(drafts: readonly DraftException[], exitCode: ExitCode): string {
  const images = drafts.reduce((sum, each) => sum + each.images.size, 0)
  if (images > 0) return `${counted(drafts.length, 'exception')} for ${counted(images, 'image')}`
  if (exitCode !== 0) return 'no exception is printed'
  return 'no exception is printed: the audited images are verified, exempt already, or left out by the webhooks. To renew an exception, change its expiresAt'
}

function describeResult(
  drafts: readonly DraftException[],
  left: readonly Withheld[],
  report: AuditReport,
  targets: readonly AuditTarget[],
): string[] {
  const listing = drafts.length > 0 ? targets.filter(({ cluster }) => cluster.exceptions) : []
  const withheld = left.map(
    ({ namespace, workload, images, reason }) =>
      `no exception for ${images.join(', ')} of ${workload} in namespace ${namespace}: ${reason}`,
  )
  return [
    ...new Set(withheld),
    ...report.clusters.flatMap(({ name, error }) =>
      error ? `cluster ${name} was not audited: ${error}` : [],
    ),
    ...describeUnlisted(report),
    ...listing.map(
      ({ cluster }) =>
        `cluster ${cluster.name} lists its exceptions: add ${drafts.map(getKey).join(', ')} to that list in the config`,
    ),
  ]
}

function adviseOnNamespaces(
  drafts: readonly DraftException[],
  { config }: Deployment,
  ignored: readonly string[],
): string[] {
  const holders = [...new Set(drafts.map(({ metadata }) => metadata.namespace))]
  const advice = adviseAccepting(holders, { ...config, ignored })
  if (advice === undefined) return []
  return [`the config ignores a printed exception unless it lists its namespace: ${advice}`]
}
