import type { GroupVersionKind } from '../../admission/types.ts'
import { CONTROLLERS, CRON_JOB_TEMPLATE_PATH, TEMPLATE_PATH } from '../../admission/workloads.ts'
import type { MacroTable } from '../../cel/compile/parse/parse.ts'
import { parse } from '../../cel/compile/parse/parse.ts'
import { rewritePrefix } from '../../cel/compile/rewrite.ts'
import { isRecord } from '../../json.ts'
import { remember } from '../../remember.ts'
import { listExpressions } from '../document/expressions.ts'
import { own, type Path } from '../document/shape.ts'
import { type AutogenConfig, compareTexts } from '../types.ts'

/** A Pod controller kind with its resource name. */
export interface AutogenTarget extends GroupVersionKind {
  resource: string
}

/** A Pod policy rewritten for one group of Pod controllers. */
export interface AutogenVariant {
  config: AutogenConfig
  /** Sorted by group, version and resource. */
  targets: readonly AutogenTarget[]
  /** The rewritten spec. */
  spec: Record<string, unknown>
}

/** The groups of Kubernetes' own controllers, whose templates are at a known path. */
type BuiltInConfig = Exclude<AutogenConfig, 'extract'>

/** The path of the Pod template in a controller. */
export const AUTOGEN_TEMPLATES: Readonly<Record<BuiltInConfig, readonly string[]>> = {
  defaults: TEMPLATE_PATH,
  cronjobs: CRON_JOB_TEMPLATE_PATH,
}

/** Kyverno generates nothing for a ReplicationController. */
function listBuiltInTargets(config: BuiltInConfig): AutogenTarget[] {
  return CONTROLLERS.filter(
    ({ kind, template }) =>
      kind !== 'ReplicationController' && template === AUTOGEN_TEMPLATES[config],
  ).map(({ group, kind, resource }) => ({ group, version: 'v1', kind, resource }))
}

/** The resources that `autogen.podControllers.controllers` can list by name alone. */
export const POD_CONTROLLERS: readonly string[] = (['defaults', 'cronjobs'] as const)
  .flatMap(listBuiltInTargets)
  .map(({ resource }) => resource)

/**
 * The policy's variants for Pod controllers, following Kyverno's autogen, with `defaults` first.
 * Empty if the policy matches more than Pods or disables `autogen`. `spec` is unvalidated.
 *
 * `object.spec` and `object.metadata` (also under `oldObject` and `request`) are rewritten using
 * the syntax tree. String literals, comments, other variables, `metadata.namespace` and paths that
 * already address a controller are left unchanged.
 */
export function autogenVariants(spec: unknown, macros: MacroTable): readonly AutogenVariant[] {
  const operations = podOperations(spec)
  if (operations === undefined || !isRecord(spec)) return []
  const listed = listControllers(spec)
  return (['defaults', 'cronjobs', 'extract'] as const).flatMap((config) => {
    const targets =
      config === 'extract'
        ? listCustomTargets(listed)
        : listBuiltInTargets(config).filter(({ resource }) => listed.includes(resource))
    if (targets.length === 0) return []
    return [{ config, targets, spec: specFor(spec, { config, targets, operations }, macros) }]
  })
}

/** True if a policy with these rules applies to Pod controllers too, unless it says otherwise. */
export function getsAutogen(resourceRules: readonly object[]): boolean {
  return podOperations({ matchConstraints: { resourceRules } }) !== undefined
}

/**
 * The operations of a policy whose only rule is about Pods, with or without their ephemeral
 * containers. Undefined for any other policy.
 */
function podOperations(spec: unknown): unknown {
  const constraints = isRecord(spec) ? own(spec, 'matchConstraints') : undefined
  if (!isRecord(constraints)) return undefined
  const selector = own(constraints, 'objectSelector')
  if (isRecord(selector) && Object.values(selector).some(isFilled)) return undefined
  if (isFilled(own(constraints, 'excludeResourceRules'))) return undefined
  const rules = own(constraints, 'resourceRules')
  const [rule, ...others] = Array.isArray(rules) ? rules : []
  if (!isRecord(rule) || others.length > 0 || isFilled(own(rule, 'resourceNames'))) return undefined
  const resources = own(rule, 'resources')
  const isPods =
    isOnly(own(rule, 'apiGroups'), '') &&
    isOnly(own(rule, 'apiVersions'), 'v1') &&
    Array.isArray(resources) &&
    resources.includes('pods') &&
    resources.every((each) => each === 'pods' || each === 'pods/ephemeralcontainers')
  return isPods ? (own(rule, 'operations') ?? undefined) : undefined
}

function isFilled(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0
  return isRecord(value) && Object.keys(value).length > 0
}

function isOnly(list: unknown, value: string): boolean {
  return Array.isArray(list) && list.length === 1 && list[0] === value
}

/** An absent list selects all controllers and an empty one none. Unknown names are ignored. */
function listControllers(spec: Record<string, unknown>): readonly unknown[] {
  const autogen = own(spec, 'autogen')
  const pods = isRecord(autogen) ? own(autogen, 'podControllers') : undefined
  const listed = isRecord(pods) ? own(pods, 'controllers') : undefined
  return Array.isArray(listed) ? listed : POD_CONTROLLERS
}

/** Wildcards and subresources are not taken: they would name objects that are no workloads. */
const CUSTOM_CONTROLLER = /^([a-z][a-z0-9-]*)\.([a-z][a-z0-9-]*)\.([a-z0-9][a-z0-9.-]*)$/

/**
 * Reads `resource.version.group`. The kind is the guess of Kyverno's CLI. It only appears in
 * `status.autogen`, because requests are matched by resource.
 */
export function parseCustomController(name: unknown): AutogenTarget | undefined {
  const match = typeof name === 'string' ? CUSTOM_CONTROLLER.exec(name) : null
  if (match === null) return undefined
  const [, resource = '', version = '', group = ''] = match
  const kind = resource.replace(/s$/, '').replace(/^./, (first) => first.toUpperCase())
  return { group, version, kind, resource }
}

function listCustomTargets(names: readonly unknown[]): AutogenTarget[] {
  const order = ({ group, version, resource }: AutogenTarget) => `${group} ${version} ${resource}`
  return [...new Set(names)]
    .flatMap((name) => parseCustomController(name) ?? [])
    .sort((a, b) => compareTexts(order(a), order(b)))
}

function specFor(
  spec: Record<string, unknown>,
  { config, targets, operations }: Omit<AutogenVariant, 'spec'> & { operations: unknown },
  macros: MacroTable,
): Record<string, unknown> {
  const copy = structuredClone(spec)
  const constraints = own(spec, 'matchConstraints')
  const selector = isRecord(constraints) ? own(constraints, 'namespaceSelector') : undefined
  copy.matchConstraints = {
    ...(selector === undefined ? {} : { namespaceSelector: structuredClone(selector) }),
    resourceRules: rulesFor(targets, operations),
  }
  for (const { path, source } of listExpressions(spec, [])) {
    setAt(copy, path, rewriteOnce(source, config, macros))
  }
  return copy
}

const rewriteOnce = remember(rewriteForPods, (source, config, macros) => [source, config, macros])

/** Replaces the string at a path. */
function setAt(value: unknown, [step, ...rest]: Path, text: string): void {
  const parent = isRecord(value) || Array.isArray(value) ? Object.entries(value) : []
  const [, child] = parent.find(([key]) => key === String(step)) ?? []
  if (rest.length > 0) setAt(child, rest, text)
  else if (isRecord(value) && step !== undefined) value[step] = text
}

/** One rule for each group and version. */
function rulesFor(targets: readonly AutogenTarget[], operations: unknown): unknown[] {
  const isBeside = (a: AutogenTarget) => (b: AutogenTarget) =>
    a.group === b.group && a.version === b.version
  const firsts = targets.filter((each) => targets.find(isBeside(each)) === each)
  return firsts.map((first) => ({
    apiGroups: [first.group],
    apiVersions: [first.version],
    operations: structuredClone(operations),
    resources: targets.filter(isBeside(first)).map(({ resource }) => resource),
  }))
}

/**
 * Rewrites an expression to read a controller's Pod template. An unparsable expression is returned
 * unchanged, as its error has already been reported.
 */
export function rewriteForPods(source: string, config: AutogenConfig, macros: MacroTable): string {
  if (config === 'extract') return source
  const template = AUTOGEN_TEMPLATES[config]
  let text = source
  for (const root of ROOTS) {
    for (const part of ['spec', 'metadata'] as const) {
      const parsed = parse(text, macros)
      // If rewriting made the expression too deep, compiling the variant reports it.
      if (!parsed.ok) return text
      const [first, ...rest] = root
      text = rewritePrefix(
        text,
        parsed.ast,
        [first, ...rest, part],
        [first, ...rest, ...template, part],
        (next) => (part === 'spec' ? CONTROLLER_FIELDS.has(next) : next === 'namespace'),
      )
    }
  }
  return text
}

const ROOTS: readonly [string, ...string[]][] = [
  ['object'],
  ['oldObject'],
  ['request', 'object'],
  ['request', 'oldObject'],
]

/**
 * Fields of `spec` that no Pod has, so the author means the controller. Kyverno also skips
 * `spec.namespace`, although no kind has it.
 */
const CONTROLLER_FIELDS: ReadonlySet<string | undefined> = new Set([
  'template',
  'jobTemplate',
  'namespace',
])
