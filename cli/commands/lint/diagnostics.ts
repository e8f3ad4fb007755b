import { checkDefaultDeny } from '#cli/common/default-deny/check.ts'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { compileFiles } from '#cli/common/policy-folder/load.ts'
import type { ProjectOrPolicies } from '#cli/common/webhooks/setups.ts'
import { type ConfigFiles, readConfig, readPolicySettings } from '#cli/config/files.ts'
import { toDiagnostic as locatePolicyError, readPolicyFolder } from '#cli/config/policy-files.ts'
import type { PolicySettings } from '#cli/config/policy-settings.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import type { TextFile } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { locateDiagnostic, readYaml } from '#cli/files/yaml.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import {
  ANY_REACH,
  compareTexts,
  type LoadedPolicies,
  type PolicyError,
  policyId,
} from '#shared/policy/types.ts'
import type { RegistryCopy } from '#shared/registry/copies.ts'
import { findExceptionNotes, findNeedlessEntries } from './exceptions.ts'
import { type Finding, toNote } from './finding.ts'
import { type ExaminedFolder, selectLinted } from './folders.ts'
import { findKyvernoNotes } from './kyverno-notes.ts'
import { findMistakes } from './mistakes/find.ts'
import { findHiddenReferrers } from './referrers.ts'
import { findRetiredKeys } from './retired-keys.ts'

export interface LintDiagnostic extends Omit<PolicyError, 'code'> {
  severity: 'error' | 'warning'
  code: PolicyError['code'] | 'CONFIG_INVALID' | 'CONFIG_NOTE'
  policy?: string
  fix?: Finding['fix']
}

export interface LintResult {
  files: readonly TextFile[]
  /** The keys of the valid policies, which autogen variants share. */
  policies: ReadonlySet<string>
  diagnostics: readonly LintDiagnostic[]
  /**
   * These are no findings. A project must pass `--strict` before it has an endpoint, and with the
   * keys that other readers of its config may still need.
   */
  notes: readonly Finding[]
  /** A note for each field that only Kyverno ignores. There is nothing to correct. */
  kyvernoNotes: readonly Finding[]
  /** True if a note refers to a page of the manual. */
  namesManual: boolean
}

/**
 * Lints the config and the policy documents under `paths`, by default the config's policy folder.
 * `walked` has the other folders that they were found in.
 * Throws `CONFIG_INVALID` or `POLICY_INVALID` if the input cannot be read at all.
 */
export async function lintFiles(
  paths: readonly string[],
  named: string | undefined,
  walked: readonly ExaminedFolder[] = [],
): Promise<LintResult> {
  if (named === undefined && paths.length === 0) {
    const message =
      'no countersign.yaml found in this folder or its parents: name files or folders, or use --config'
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const config = named === undefined ? undefined : await lintConfig(named)
  const fallback =
    named !== undefined && config?.read === undefined ? await readPolicySettings(named) : undefined
  const folders = paths.length > 0 ? paths : getFolders(config?.read, fallback)
  const { files: given, unread } = await readFiles(folders, fallback !== undefined)
  const options = config?.read?.policyOptions ?? fallback?.options ?? (await defaultLoadOptions())
  const [ownFolder] = getFolders(config?.read, fallback)
  const { files, differences, variables } = await selectLinted(given, ownFolder, walked, options)
  const loaded = await compileFiles(files, variables, {
    ...options,
    ...config?.read?.exceptionLimit,
  })
  const refusals = [...differences, ...loaded.errors]
  const kyverno = findKyvernoNotes(files)
  const { deployment, errors } =
    paths.length > 0 || named === undefined
      ? { errors: [] }
      : await lintDeployment(named, config?.read, { ...loaded, errors: refusals })
  // Beside an error, the policies or the config are incomplete, and so are the webhooks.
  const isSound = refusals.length + errors.length + (config?.diagnostics.length ?? 0) === 0
  const subject: ProjectOrPolicies = deployment ?? {
    ...loaded,
    config: config?.read?.config,
    isPartial: true,
  }
  const ignored = await lintIgnoredByDefaultDeny(subject, files, isSound)
  const warned = [
    ...ignored.warnings,
    ...(await lintConditions(loaded)),
    ...(await findMistakes(loaded, files)),
    ...(isSound ? await checkDefaultDeny(subject) : []),
    ...(await lintDigestMap(deployment)),
    ...(await lintBudgets(deployment)),
  ]
  const diagnostics = [
    ...warned.map((each) => toDiagnostic(each, 'warning', 'POLICY_NOTE')),
    ...(config?.diagnostics ?? []),
    ...unread,
    ...refusals.map((error): LintDiagnostic => ({ severity: 'error', ...error })),
    ...[...loaded.warnings, ...kyverno.warnings].map(
      (note): LintDiagnostic => ({ severity: 'warning', ...note }),
    ),
    ...(await lintMutations(loaded)),
    ...(await lintAges(deployment)),
    ...(await lintCopies(loaded, config?.read?.config.registries.copies)),
    ...errors,
    ...(isSound ? await lintCalls(subject) : []),
    // Must follow `compileFiles`: the notes concern the trusted roots that the policies used.
    ...(config?.read?.trust.notes() ?? []).map((note) =>
      toDiagnostic(note, 'warning', 'CONFIG_NOTE'),
    ),
  ]
  const policies = new Set(loaded.policies.map(policyId))
  const whole = paths.length === 0 ? config?.read?.config : undefined
  const retired = whole && named ? findRetiredKeys(named, config?.read?.written.retired) : []
  const notes = [
    ...(whole ? [...findPlaceholders(whole), ...findHiddenReferrers(whole)] : []),
    ...retired,
    ...(deployment && named ? findNeedlessEntries(named, deployment.config, loaded) : []),
    ...findExceptionNotes(loaded, files).map(toNote),
    ...[...ignored.notes, ...(await lintSignerAnnotations(loaded))].map(toNote),
  ]
  return {
    files,
    policies,
    diagnostics: inOrder(diagnostics),
    notes,
    kyvernoNotes: kyverno.notes.map(locatePolicyError).map(toNote),
    namesManual: retired.length > 0,
  }
}

/** The code that generates webhooks is loaded only for a project with a match condition. */
async function lintConditions({ policies }: LoadedPolicies): Promise<Diagnostic[]> {
  if (policies.every(({ matchConditions }) => matchConditions.length === 0)) return []
  const { findVersionNotes } = await import('./kubernetes-versions.ts')
  return findVersionNotes(policies)
}

/** This code is loaded only for a project with a default-deny policy. */
async function lintIgnoredByDefaultDeny(
  subject: ProjectOrPolicies,
  files: readonly TextFile[],
  isSound: boolean,
) {
  if (!isSound || !subject.policies.some(isDefaultDeny)) return { warnings: [], notes: [] }
  return (await import('./default-deny.ts')).findIgnoredByDefaultDeny(subject, files)
}

/** The engine and the schemas are loaded only for a project with a MutatingPolicy. */
async function lintMutations({ policies }: LoadedPolicies): Promise<LintDiagnostic[]> {
  if (!policies.some(({ mutations }) => mutations)) return []
  const { findMutationNotes } = await import('./mutations.ts')
  const notes = await findMutationNotes(policies)
  return notes.map((note) =>
    note.isDenied
      ? toDiagnostic(note, 'error', 'POLICY_INVALID')
      : toDiagnostic(note, 'warning', 'POLICY_NOTE'),
  )
}

async function lintCopies(
  { policies }: LoadedPolicies,
  copies: readonly RegistryCopy[] | undefined,
): Promise<LintDiagnostic[]> {
  if (copies === undefined) return []
  const { findOneSidedPolicies } = await import('#cli/common/copies.ts')
  return (await findOneSidedPolicies(policies, copies)).map(({ policy, message }) => {
    const note = { path: `${policy.source}:1`, field: 'spec.matchImageReferences', message }
    return toDiagnostic(note, 'warning', 'POLICY_NOTE')
  })
}

/**
 * Warns if a Pod would cause many webhook calls. Two policies never do, so most projects skip
 * loading the code that generates webhooks.
 */
async function lintCalls(subject: ProjectOrPolicies): Promise<LintDiagnostic[]> {
  if (new Set(subject.policies.map(policyId)).size <= 2) return []
  const { warnAboutManyCalls } = await import('./calls.ts')
  const notes = await warnAboutManyCalls(subject)
  return notes.map((note) => toDiagnostic(note, 'warning', 'POLICY_NOTE'))
}

async function lintAges(deployment: Deployment | undefined): Promise<LintDiagnostic[]> {
  if (!deployment?.config.clusters.some(({ replacements }) => replacements)) return []
  const { warnOfShortAges } = await import('./ages.ts')
  return warnOfShortAges(deployment).map((note) => toDiagnostic(note, 'warning', 'POLICY_NOTE'))
}

/** These are notes, because such an annotation admits nothing. */
async function lintSignerAnnotations({ policies }: LoadedPolicies): Promise<Diagnostic[]> {
  const annotated = policies.filter((each) => each.signerAttestations && !each.autogen)
  if (annotated.length === 0) return []
  const { findSignerAnnotationNotes } = await import('./signer-annotation.ts')
  return findSignerAnnotationNotes(annotated)
}

async function lintDigestMap(deployment: Deployment | undefined): Promise<Diagnostic[]> {
  if (!deployment?.config.clusters.some(({ replacements }) => replacements?.tags)) return []
  const { warnOfBlockedMap } = await import('./digest-map.ts')
  return warnOfBlockedMap(deployment)
}

async function lintBudgets(deployment: Deployment | undefined): Promise<Diagnostic[]> {
  if (!deployment?.config.clusters.some(({ replacements }) => replacements)) return []
  const { warnOfBudgets } = await import('./budgets.ts')
  return warnOfBudgets(deployment)
}

/** Reads the policy files. A read error is thrown, or with `hasOtherErrors` made a diagnostic. */
async function readFiles(
  folders: readonly string[],
  hasOtherErrors: boolean,
): Promise<{ files: readonly TextFile[]; unread: readonly LintDiagnostic[] }> {
  try {
    const read = await Promise.all(folders.map(readPolicyFolder))
    const notes = read.flatMap((each) => each.notes)
    return {
      files: read.flatMap((each) => each.files),
      unread: notes.map((note) => ({ severity: 'warning', ...note })),
    }
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || !hasOtherErrors) throw thrown
    const { message, errors } = thrown
    const all = errors.length === 0 ? [{ path: folders[0] ?? '', message }] : errors
    return { files: [], unread: all.map((error) => toDiagnostic(error, 'error', 'POLICY_INVALID')) }
  }
}

function getFolders(read: ConfigFiles | undefined, fallback: PolicySettings | undefined): string[] {
  if (read !== undefined) return [resolveFrom(read.folder, read.config.policies)]
  return fallback === undefined ? [] : [fallback.policies]
}

async function defaultLoadOptions(): Promise<LoadOptions> {
  const now = Date.now()
  return { ...(await loadTrust([], '', now)).options, exceptions: ANY_REACH, now }
}

export async function lintConfig(
  file: string,
): Promise<{ read: ConfigFiles | undefined; diagnostics: LintDiagnostic[] }> {
  try {
    return { read: await readConfig(file), diagnostics: [] }
  } catch (thrown) {
    // An error without diagnostics means that the file was unreadable.
    if (!(thrown instanceof AdmissionError) || thrown.errors.length === 0) throw thrown
    const diagnostics = thrown.errors.map((error) => toDiagnostic(error, 'error', 'CONFIG_INVALID'))
    return { read: undefined, diagnostics }
  }
}

/** Checks the references between a config and its policy folder, whichever files are linted. */
export async function lintReferences(file: string): Promise<LintDiagnostic[]> {
  try {
    return (await lintFiles([], file)).diagnostics.filter(
      (each) => each.file === file && each.severity === 'error',
    )
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    const place = (await readYaml(file)).locate('policies')
    const error = { path: place, field: 'policies', message: thrown.message }
    return [toDiagnostic(error, 'error', 'CONFIG_INVALID')]
  }
}

async function lintDeployment(
  file: string,
  read: ConfigFiles | undefined,
  { policies, background, errors }: LoadedPolicies,
): Promise<{ deployment?: Deployment; errors: LintDiagnostic[] }> {
  // A policy that failed to load must not be reported again as missing.
  if (read === undefined || errors.length > 0) return { errors: [] }
  const yaml = await readYaml(file)
  const error = (where: string, message: string) =>
    toDiagnostic(locateDiagnostic(yaml, { path: where, message }), 'error', 'CONFIG_INVALID')
  if (policies.length === 0) {
    const message = 'contains no policy; a deployment without policies would admit everything'
    return { errors: [error('policies', message)] }
  }
  try {
    return { deployment: await createDeployment(read.config, policies, background), errors: [] }
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    return { errors: thrown.errors.map((problem) => error(problem.path, problem.message)) }
  }
}

/** Converts an error whose `path` is `file:line:column`. */
export function toDiagnostic(
  { path: place, field = '', message, policy, fix }: Finding,
  severity: LintDiagnostic['severity'],
  code: LintDiagnostic['code'],
): LintDiagnostic {
  const [, file = place, line = '0', column = '0'] = /^(.*):(\d+):(\d+)$/s.exec(place) ?? []
  const at = { file, line: Number(line), column: Number(column) }
  return {
    severity,
    code,
    ...at,
    path: field,
    message,
    ...(policy && { policy }),
    ...(fix && { fix }),
  }
}

export function inOrder(diagnostics: readonly LintDiagnostic[]): LintDiagnostic[] {
  const texts = new Map(diagnostics.map((diagnostic) => [JSON.stringify(diagnostic), diagnostic]))
  return [...texts.values()].sort(
    (a, b) => compareTexts(a.file, b.file) || a.line - b.line || a.column - b.column,
  )
}
