import path from 'node:path'
import { FLUX_GROUP, findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import { NAMES_POLICY } from '#cli/common/gitops/mentions.ts'
import { listTargets, maySelect } from '#cli/common/gitops/patch-targets.ts'
import { findRepository, toPathFromTop } from '#cli/common/gitops/repository.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { statIfThere, toDiskPath, withSlashes } from '#cli/files/paths.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import { migratableKind } from '#shared/policy/document/foreign.ts'
import type { Origin } from '#shared/tools/migrate/notes.ts'
import { formatPipe } from '../pipes.ts'

/** The fields of Flux's Kustomization, and of `kustomize` in Argo CD's source, that can change a policy. */
const PATCHING_FIELDS = ['patches', 'patchesJson6902', 'patchesStrategicMerge', 'components']
const RENAMING_FIELDS = [
  'targetNamespace',
  'namespace',
  'namePrefix',
  'nameSuffix',
  'commonMetadata',
  'commonAnnotations',
]

const POLICY_KIND = /^((Cluster(Image)?)?Policy|PolicyException|TrustRoot)$/

/** The name that `flux bootstrap` gives to the cluster's own repository. */
const BOOTSTRAP_SOURCE = 'flux-system'

const FROM_CLUSTER = 'export the policies from the cluster'

/** The policies of the input, and the absolute paths of their files. */
interface Policies {
  objects: readonly unknown[]
  files: readonly string[]
}

/** Reports the objects of Flux and Argo CD that install policies, or change those of the input. */
export function reportControllers(origins: readonly Origin[], flags: readonly string[]): void {
  const withPolicies = origins.filter(({ object }) => migratableKind(object.value))
  const files = [...new Set(withPolicies.map(({ file }) => withSlashes(path.resolve(file))))]
  const policies = { objects: withPolicies.map(({ object }) => object.value), files }
  for (const origin of origins) {
    const { kind, spec } = origin.object.value
    const apiVersion = textAt(origin.object.value, 'apiVersion') ?? ''
    const at = origin.at('spec')
    if (kind === 'HelmRelease' || (kind === 'HelmChart' && apiVersion.startsWith('helm.'))) {
      reportChart(spec, at)
    } else if (kind === 'Kustomization' && apiVersion.startsWith(FLUX_GROUP)) {
      reportChanges(spec, textAt(spec, 'path') ?? '', at, policies, adviseOnFlux(origin, flags))
    } else if (apiVersion.startsWith('argoproj.io/')) {
      for (const { source, at } of listArgoSources(origin)) {
        const kustomize = valueAt(source, 'kustomize')
        reportChart(source, at)
        const folder = textAt(source, 'path') ?? ''
        reportChanges(kustomize, folder, at.at('kustomize'), policies, FROM_CLUSTER)
      }
    }
  }
}

function listArgoSources(origin: Origin): { source: unknown; at: Origin }[] {
  const { value } = origin.object
  const steps = value.kind === 'ApplicationSet' ? ['spec', 'template', 'spec'] : ['spec']
  const several = valueAt(value, ...steps, 'sources')
  return Array.isArray(several)
    ? several.map((source, index) => ({ source, at: origin.at(...steps, 'sources', index) }))
    : [{ source: valueAt(value, ...steps, 'source'), at: origin.at(...steps, 'source') }]
}

/**
 * Whether any string in the value mentions a policy. Strings are searched as text, because patches
 * and Helm values may be embedded YAML.
 */
function namesPolicy(value: unknown): boolean {
  if (typeof value === 'string') return NAMES_POLICY.test(value)
  return Object.entries(typeof value === 'object' ? (value ?? {}) : {}).some(([key, each]) =>
    namesPolicy(
      typeof each === 'string' && /^(kind|apiVersion)$/.test(key) ? `${key}: ${each}` : each,
    ),
  )
}

function reportChart(release: unknown, at: Origin): void {
  const parts = ['chart', 'chartRef', 'helm', 'values'].flatMap(
    (key) => valueAt(release, key) ?? [],
  )
  const name = textAt(at.object.value, 'metadata', 'name')
  if (parts.length === 0 || !namesPolicy([parts, name, textAt(release, 'repoURL')])) return
  at.report(
    'omitted',
    `the policies that this chart installs are not in the input: ${FROM_CLUSTER}`,
  )
}

function reportChanges(
  settings: unknown,
  folder: string,
  at: Origin,
  policies: Policies,
  advice: string,
): void {
  const below = path.posix.join('/', toPathFromTop(folder), '/')
  const hasPolicies = policies.files.some((file) => file.includes(below))
  const selectsPolicy = (entry: unknown) =>
    listTargets(entry).some((target) => policies.objects.some((each) => maySelect(target, each)))
  for (const field of [...PATCHING_FIELDS, ...RENAMING_FIELDS]) {
    const value = valueAt(settings, field)
    const isPatching = PATCHING_FIELDS.includes(field)
    const entries = [value ?? []]
      .flat()
      .filter((each) => mayChangePolicy(each) || selectsPolicy(each))
    if (entries.length === 0) continue
    const isNamed = namesPolicy(entries) || selectsPolicy(entries)
    if (!isNamed && !isPatching && (!hasPolicies || isForOtherSource(at, policies))) continue
    const message = `this is not applied, so the policies that it changes are migrated without it: ${advice}`
    at.at(field).report(isPatching && (isNamed || hasPolicies) ? 'omitted' : 'note', message)
  }
}

/**
 * True if a Flux Kustomization for the root of its source must mean another repository than the one
 * that holds it and the policies. This repository has no kustomization at its root, so building it
 * would include the Flux Kustomization itself.
 */
function isForOtherSource({ file, object: { value } }: Origin, { files }: Policies): boolean {
  const source = textAt(value, 'spec', 'sourceRef', 'name')
  const isTop = toPathFromTop(textAt(value, 'spec', 'path') ?? '') === ''
  if (!isTop || !source || source === BOOTSTRAP_SOURCE || !statIfThere(file)?.isFile()) return false
  const top = findRepository(path.resolve(file))
  return (
    findKustomizationFiles(top).length === 0 && files.every((each) => findRepository(each) === top)
  )
}

/** False for a patch of some other kind. Flux patches its children, which may patch policies. */
function mayChangePolicy(entry: unknown): boolean {
  const own = /^kind: *["']?(\w+)/m.exec(textAt(entry, 'patch') ?? '')?.[1]
  const kind = textAt(entry, 'target', 'kind') ?? (valueAt(entry, 'target') ? undefined : own)
  // The kind of a target is a regular expression.
  return kind === undefined || POLICY_KIND.test(kind) || /\W/.test(kind) || namesPolicy(entry)
}

/** The command builds the folder as Flux does. Only the cluster has the values of `substituteFrom`. */
function adviseOnFlux({ file, object: { value } }: Origin, flags: readonly string[]): string {
  if (!statIfThere(file)?.isFile()) return FROM_CLUSTER
  const top = findRepository(path.resolve(file))
  const folder = path.join(top, toPathFromTop(textAt(value, 'spec', 'path') ?? ''))
  if (!statIfThere(folder)?.isDirectory()) return FROM_CLUSTER
  const namespace = textAt(value, 'metadata', 'namespace')
  const words = [
    textAt(value, 'metadata', 'name') ?? '',
    ...(namespace ? ['--namespace', namespace] : []),
    ...['--path', toDiskPath(folder).name, '--kustomization-file', file],
    ...(valueAt(value, 'spec', 'postBuild', 'substituteFrom') ? [] : ['--dry-run']),
  ]
  const build = `flux build kustomization ${words.map(quoteForShell).join(' ')}`
  return `${FROM_CLUSTER}, or run: ${formatPipe([build], [], flags)}`
}
